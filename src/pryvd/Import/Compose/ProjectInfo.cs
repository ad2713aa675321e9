using System.Text.RegularExpressions;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>Information shared by all services of a compose file: its networks and its reverse proxy.</summary>
/// <param name="InternalNetworks">Names of the internal networks, which have no outside access.</param>
/// <param name="Middlewares">Maps the name of each Traefik middleware to its type.</param>
/// <param name="BoundEntryPoints">The entry points of Traefik that the project binds to a single address.</param>
internal sealed partial record ProjectInfo(
    IReadOnlySet<string> InternalNetworks,
    IReadOnlyDictionary<string, string> Middlewares,
    IReadOnlySet<string> BoundEntryPoints
)
{
    private const string DefaultNetwork = "default";

    /// <summary>
    /// Whether the project includes a reverse proxy that discovers services by reading container labels and variables.
    /// </summary>
    public bool HasOwnProxy { get; init; }

    /// <summary>The definitions of the named volumes.</summary>
    public required NamedVolumes Volumes { get; init; }

    /// <summary>The services, by name.</summary>
    public required IReadOnlyDictionary<string, ComposeSection> Services { get; init; }

    /// <summary>Whether the service is a reverse proxy that mounts the Docker socket.</summary>
    public static bool IsProxy(ComposeSection service) =>
        service.Peek("volumes") is YamlList volumes
        && volumes.Items.Any(item =>
            (item as YamlText ?? (item as YamlMap)?.Find("source")) is YamlText { Value: var text }
            && text.Contains("docker.sock", StringComparison.Ordinal)
        )
        && Proxy().IsMatch(((service.Peek("image") ?? service.Peek("build")) as YamlText)?.Value ?? "");

    /// <summary>Collects the project-wide facts from a compose project.</summary>
    /// <param name="yaml">The text of all files of the project.</param>
    /// <param name="services">The services, by name.</param>
    public static ProjectInfo Create(
        string yaml,
        ComposeSection document,
        IReadOnlyDictionary<string, ComposeSection> services,
        ComposeInterpolator interpolator
    ) =>
        new(
            ((document.Peek("networks") as YamlMap)?.Entries ?? [])
                .Where(network => network.Value is YamlMap map && document.Wrap(map).IsTrue("internal"))
                .Select(network => network.Key.Value)
                .ToHashSet(StringComparer.Ordinal),
            services
                .Values.SelectMany(service => service.Labels())
                .Select(label => Middleware().Match(label))
                .Where(match => match.Success)
                .DistinctBy(match => match.Groups["name"].Value)
                .ToDictionary(
                    match => match.Groups["name"].Value,
                    match => match.Groups["kind"].Value.ToLowerInvariant(),
                    StringComparer.Ordinal
                ),
            BoundEntryPoint()
                .Matches(yaml)
                .Select(match => match.Groups["name"].Value)
                .ToHashSet(StringComparer.OrdinalIgnoreCase)
        )
        {
            Volumes = new NamedVolumes(document.Child("volumes"), interpolator),
            Services = services,
        };

    /// <summary>
    /// Describes how the service's network was isolated in compose, for a message to the user. Empty if the service was not
    /// isolated.
    /// </summary>
    public string IsolationOf(ComposeSection service)
    {
        if (
            service.Peek("network_mode") is { } modeNode
            && service.Fill(modeNode) is var mode
            && (
                mode == "none"
                || mode.StartsWith("service:", StringComparison.Ordinal)
                || mode.StartsWith("container:", StringComparison.Ordinal)
            )
        )
        {
            service.Take("network_mode");
            return mode == "none"
                ? "had no network"
                : $"reached others only through '{mode[(mode.IndexOf(':', StringComparison.Ordinal) + 1)..]}'";
        }

        var networks = service.Peek("networks") switch
        {
            YamlMap map => [.. map.Entries.Select(entry => entry.Key.Value)],
            YamlList list => list.Items.Select(service.Fill).ToList(),
            _ => [],
        };
        if (!(networks.Count == 0 ? [DefaultNetwork] : networks).All(InternalNetworks.Contains))
        {
            return "";
        }

        service.Take("networks");
        return "had only internal networks ('internal: true')";
    }

    [GeneratedRegex(
        @"^traefik\.http\.middlewares\.(?<name>[^.=]+)\.(?<kind>[A-Za-z]+)",
        RegexOptions.CultureInvariant | RegexOptions.IgnoreCase
    )]
    private static partial Regex Middleware();

    [GeneratedRegex("proxy|traefik|caddy", RegexOptions.CultureInvariant | RegexOptions.IgnoreCase)]
    private static partial Regex Proxy();

    // Matches an option or a variable such as --entrypoints.web.address=10.0.0.1:80, unless it means all addresses.
    [GeneratedRegex(
        @"entrypoints[._](?<name>[\w-]+?)[._]address[=:] *[""']?(?!:|0\.0\.0\.0:|\[::\]:)[^\s""']",
        RegexOptions.CultureInvariant | RegexOptions.IgnoreCase
    )]
    private static partial Regex BoundEntryPoint();
}
