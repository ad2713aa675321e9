using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>A port on which a service listens.</summary>
/// <param name="Name">The port's name in the component file.</param>
/// <param name="Number">
/// The port that the service listens on. In pryvd, the service listens on this port directly on the node.
/// </param>
/// <param name="Published">The host port in compose; null if only other services can reach the port.</param>
/// <param name="Address">The address on which the port is published; empty for all.</param>
internal sealed record ServicePort(string Name, int Number, int? Published, string Address, SourcePosition At)
{
    private const string Tcp = "tcp";

    public string Protocol { get; private init; } = Tcp;

    public bool IsTcp => Protocol == Tcp;

    /// <summary>Whether the compose file specifies a name for the port.</summary>
    public bool IsNamed { get; private init; }

    /// <summary>Whether compose publishes the port on any free host port.</summary>
    public bool IsEphemeral { get; private init; }

    /// <summary>The value of 'public' in the port's own x-pryvd, or null.</summary>
    public string? Public { get; private init; }

    /// <summary>Whether the port is published only on the loopback interface.</summary>
    public bool IsLocal => Address is "localhost" or "::1" || Address.StartsWith("127.", StringComparison.Ordinal);

    public static IReadOnlyList<ServicePort> ReadAll(ComposeSection service, ComposeInterpolator interpolator) =>
        [
            .. service
                .Items("ports")
                .SelectMany(item =>
                    item is YamlMap map
                        ? ParseLongSyntax(service.Wrap(map), map)
                        : ParseShortSyntax(service, interpolator.Interpolate(item), item.At, isPublished: true)
                )
                .Concat(
                    service
                        .Items("expose")
                        .SelectMany(item =>
                            ParseShortSyntax(service, interpolator.Interpolate(item), item.At, isPublished: false)
                        )
                )
                .DistinctBy(port => (port.Number, port.Protocol, port.Published, port.Address))
                // Take at most one port more than the limit allows, which is enough to trigger the validation error.
                .Take(SpecLimits.Ports + 1),
        ];

    /// <summary>Creates a port that the service does not declare, but that other services connect to.</summary>
    public static ServicePort Inferred(int number, SourcePosition at) => new(NameOf(number), number, null, "", at);

    private static IEnumerable<ServicePort> ParseLongSyntax(ComposeSection port, YamlMap map)
    {
        var ports = Read(
            port,
            port.Text("target") ?? "",
            port.Text("published") ?? "",
            port.Text("host_ip") ?? "",
            port.Text("protocol") ?? Tcp,
            map.At,
            isPublished: true
        );
        var extension = port.Child("x-pryvd");
        var exposure = extension.Text("public");
        extension.NoteUnusedKeys("ports.x-pryvd.");
        ports = ports.Select(known => known with { Public = exposure });
        var name = port.Text("name");
        return name is { Length: <= 32 } && char.IsAsciiLetter(name[0]) && name.All(c => char.IsAsciiLetterOrDigit(c) || c == '-')
            ? ports.Select(known => known with { Name = name, IsNamed = true })
            : ports;
    }

    /// <summary>Parses [[ADDRESS:]PUBLISHED:]PORT[/PROTOCOL], where ports may be ranges.</summary>
    private static IEnumerable<ServicePort> ParseShortSyntax(
        ComposeSection service,
        string text,
        SourcePosition at,
        bool isPublished
    )
    {
        var (ports, protocol) = SplitAtLast(text, '/') is ({ } before, var after) ? (before, after) : (text, Tcp);
        var (outside, own) = SplitAtLast(ports, ':');
        var (address, published) = SplitAtLast(outside ?? "", ':');
        return Read(service, own, published, address ?? "", protocol, at, isPublished);
    }

    private static IEnumerable<ServicePort> Read(
        ComposeSection service,
        string own,
        string published,
        string address,
        string protocol,
        SourcePosition at,
        bool isPublished
    )
    {
        var numbers = Range(own);
        var outside = Range(published);
        if (numbers.Count == 0)
        {
            service.AddNote(at, "ports", $"'{Model.Clip.To(own, 64)}' is not a valid port, and was skipped");
            return [];
        }

        if (numbers.Count > SpecLimits.Ports)
        {
            service.AddNote(
                at,
                "ports",
                $"'{own}' covers {numbers.Count} ports, but a component can have at most {SpecLimits.Ports}, so they "
                    + "were left out. List only the ports that clients use, or run the component on the node's network"
            );
            return [];
        }

        // If a container port maps to a range of host ports, container engines use the first free host port.
        return Enumerable
            .Range(numbers.First, numbers.Count)
            .Select(
                (number, i) =>
                {
                    var hostPort = outside.Count > i ? outside.First + i : number;
                    return new ServicePort(NameOf(number), number, isPublished ? hostPort : null, address.Trim('[', ']'), at)
                    {
                        Protocol = protocol.ToLowerInvariant(),
                        IsEphemeral = isPublished && outside.Count <= i,
                    };
                }
            );
    }

    private static (string? Before, string After) SplitAtLast(string text, char separator) =>
        text.LastIndexOf(separator) is >= 0 and var at ? (text[..at], text[(at + 1)..]) : (null, text);

    /// <summary>Parses a port or port range. The count is 0 if the text is invalid.</summary>
    private static (int First, int Count) Range(string text)
    {
        var ends = text.Split('-')
            .Select(end =>
                int.TryParse(end, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port is > 0 and <= 65_535
                    ? port
                    : 0
            )
            .ToList();
        return ends.Contains(0) || ends.Count > 2 || ends[^1] < ends[0] ? (0, 0) : (ends[0], ends[^1] - ends[0] + 1);
    }

    private static string NameOf(int number) =>
        number switch
        {
            80 => "http",
            443 => "https",
            _ => string.Create(CultureInfo.InvariantCulture, $"tcp-{number}"),
        };
}
