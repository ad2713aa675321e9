using System.Text.Json;
using Pryvd.Guard.Containers;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;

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
);

/// <summary>Asks the container engine for the containers of this node's instances.</summary>
internal static class RunningContainers
{
    private static readonly string ListTarget =
        "/containers/json?filters=" + Uri.EscapeDataString($$"""{"label":["{{ContainerRequests.Instance}}"]}""");

    /// <summary>Blocks until the container engine has answered.</summary>
    /// <param name="known">The previous result. These containers are not inspected again.</param>
    /// <exception cref="Guard.GuardException">The engine rejected a request or did not answer.</exception>
    public static List<RunningContainer> List(Engine engine, IReadOnlyList<RunningContainer> known)
    {
        var byId = known.ToDictionary(container => container.Id, StringComparer.Ordinal);
        var ids = engine.Find(ListTarget)?.EnumerateArray().Select(item => Text(item, "Id")) ?? [];
        return
        [
            .. ids.Order(StringComparer.Ordinal)
                .Select(id => byId.GetValueOrDefault(id) ?? Inspect(engine, id))
                .OfType<RunningContainer>(),
        ];
    }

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
        var address =
            !isShared && networks is { ValueKind: JsonValueKind.Object } all
                ? all.EnumerateObject().Select(item => Ipv4.Parse(Text(item.Value, "IPAddress"))).FirstOrDefault()
                : null;
        return new RunningContainer(id, instance, pid, address, Text(found, "HostsPath"), isShared);
    }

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
