using System.Globalization;
using System.Text.Json;
using Pryvd.Guard.Containers;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Network;

namespace Pryvd.Agent.Networking;

/// <summary>A running container of an instance.</summary>
/// <param name="Address">Null if the container has no network of its own.</param>
/// <param name="HostsPath">The path of the container's hosts file on the machine, or an empty string.</param>
/// <param name="SharesNetwork">Whether the container uses the network and the hosts file of another container.</param>
internal sealed record RunningContainer(
    string Id,
    InstanceId Instance,
    int Pid,
    Ipv4? Address,
    string HostsPath,
    bool SharesNetwork
)
{
    /// <summary>Null if the container has no network of its own.</summary>
    public ContainerEndpoint? Endpoint { get; init; }

    public string WorkingFolder { get; init; } = "";

    /// <summary>USER or USER:GROUP, by name or number; empty for root.</summary>
    public string User { get; init; } = "";
}

/// <summary>Asks the container engine for the containers of this node's instances.</summary>
internal static class RunningContainers
{
    private static readonly string ListTarget =
        "/containers/json?filters=" + Uri.EscapeDataString($$"""{"label":["{{ContainerRequests.Instance}}"]}""");

    /// <summary>Lists the containers on a thread of its own, because the engine may hang.</summary>
    public static Task<List<RunningContainer>> ListAsync(Engine engine, IReadOnlyList<RunningContainer> known) =>
        Task.Factory.StartNew(
            () => List(engine, known),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    /// <summary>Blocks until the container engine has answered.</summary>
    /// <param name="known">The previous result. These containers are not inspected again while their processes live.</param>
    /// <exception cref="Guard.GuardException">The engine rejected a request or did not answer.</exception>
    public static List<RunningContainer> List(Engine engine, IReadOnlyList<RunningContainer> known)
    {
        var byId = known
            .Where(container => Directory.Exists($"/proc/{container.Pid}"))
            .ToDictionary(container => container.Id, StringComparer.Ordinal);
        var ids = engine.Find(ListTarget)?.EnumerateArray().Select(item => Text(item, "Id")) ?? [];
        return
        [
            .. ids.Order(StringComparer.Ordinal)
                .Select(id => byId.GetValueOrDefault(id) ?? Inspect(engine, id))
                .OfType<RunningContainer>(),
        ];
    }

    /// <summary>Returns the container of a process, or null. Blocks until the container engine has answered.</summary>
    public static RunningContainer? Find(Engine engine, InstanceId instance, int pid) =>
        ItemsOf(engine.Find(ListTarget))
            .Where(item =>
                Text(item, "Labels", ContainerRequests.Instance).StartsWith($"{instance.Parent}", StringComparison.Ordinal)
            )
            .Select(item => Inspect(engine, Text(item, "Id")))
            .FirstOrDefault(container => container?.Pid == pid);

    private static RunningContainer? Inspect(Engine engine, string id)
    {
        if (
            engine.Find($"/containers/{id}/json") is not { } found
            || !InstanceId.TryParseWithPart(Text(found, "Config", "Labels", ContainerRequests.Instance), out var instance)
            || found.GetProperty("State").GetProperty("Pid").GetInt32() is not (> 0 and var pid)
        )
        {
            return null;
        }

        var isShared = Text(found, "HostConfig", "NetworkMode").StartsWith("container:", StringComparison.Ordinal);
        var networks = Find(found, "NetworkSettings", "Networks");
        var network = MembersOf(isShared ? null : networks).Select(item => item.Value).FirstOrDefault();
        var address = Ipv4.Parse(Text(network, "IPAddress"));
        return new RunningContainer(id, instance, pid, address, Text(found, "HostsPath"), isShared)
        {
            WorkingFolder = Text(found, "Config", "WorkingDir"),
            User = Text(found, "Config", "User"),
            Endpoint = address is { } own ? EndpointOf(found, own, network) : null,
        };
    }

    private static ContainerEndpoint EndpointOf(JsonElement container, Ipv4 address, JsonElement network)
    {
        var prefixBits = network.GetProperty("IPPrefixLen").GetInt32();
        var hosts =
            from entry in ItemsOf(Find(container, "HostConfig", "ExtraHosts"))
            let fields = Text(entry).Split(':', 2)
            let target = Ipv4.Parse(fields[^1])
            where target?.SharesPrefix(address, prefixBits) == true
            select (Name: fields[0], Address: target!.Value);
        var ports =
            from port in MembersOf(Find(container, "HostConfig", "PortBindings"))
            let fields = port.Name.Split('/')
            from binding in ItemsOf(port.Value)
            select new PortBinding(fields[^1], Text(binding, "HostIp"), Number(Text(binding, "HostPort")), Number(fields[0]));
        return new ContainerEndpoint(address, prefixBits, hosts.ToLookup(host => host.Name, host => host.Address), [.. ports])
        {
            Gateway = Ipv4.Parse(Text(network, "Gateway")),
            Mac = Text(network, "MacAddress"),
        };
    }

    private static int Number(string text) => int.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private static List<JsonElement> ItemsOf(JsonElement? list) =>
        list is { ValueKind: JsonValueKind.Array } array ? [.. array.EnumerateArray()] : [];

    private static List<JsonProperty> MembersOf(JsonElement? map) =>
        map is { ValueKind: JsonValueKind.Object } all ? [.. all.EnumerateObject()] : [];

    private static string Text(JsonElement element, params string[] path) =>
        Find(element, path) is { ValueKind: JsonValueKind.String } text ? text.GetString()! : "";

    private static JsonElement? Find(JsonElement element, params string[] path)
    {
        foreach (var name in path)
        {
            if (element.ValueKind != JsonValueKind.Object || !element.TryGetProperty(name, out element))
            {
                return null;
            }
        }

        return element;
    }
}
