using System.Net;
using System.Text.Json;

namespace Pryvd.Guard.Containers;

/// <summary>A network as the container engine describes it.</summary>
/// <param name="Subnets">The IPv4 subnets. For an internal network, podman may report no gateway.</param>
internal sealed record EngineNetwork(
    string Name,
    bool IsInternal,
    IReadOnlyDictionary<string, string> Labels,
    IReadOnlyList<(IPNetwork Range, IPAddress? Gateway)> Subnets
)
{
    /// <summary>Returns null if the network does not exist.</summary>
    /// <exception cref="GuardException">The engine rejected the request or did not answer.</exception>
    public static EngineNetwork? Find(Engine engine, string name)
    {
        if (ListFromPodman(engine) is { } networks)
        {
            return networks.Find(network => network.Name == name);
        }

        return engine.Find($"/networks/{name}") is { } found ? ParseDocker(found) : null;
    }

    /// <exception cref="GuardException">The engine rejected the request or did not answer.</exception>
    public static List<EngineNetwork> List(Engine engine) =>
        ListFromPodman(engine) ?? [.. Items(engine.Find("/networks")).Select(ParseDocker)];

    /// <summary>Returns the names of the containers in this network.</summary>
    public IEnumerable<string> ListContainers(Engine engine) =>
        Entries(Field(engine.Find($"/networks/{Name}"), "Containers")).Select(item => $"{Field(item.Value, "Name")}");

    /// <summary>
    /// For an answer in docker's format, podman inspects all containers, and waits for each one that is busy. Returns null for
    /// other engines, and for the different format of podman 3.
    /// </summary>
    private static List<EngineNetwork>? ListFromPodman(Engine engine) =>
        engine.IsPodman()
        && engine.Find("/v4.0.0/libpod/networks/json") is { } networks
        && Items(networks).All(network => Field(network, "driver") is not null)
            ? [.. Items(networks).Select(ParsePodman)]
            : null;

    private static EngineNetwork ParsePodman(JsonElement network) =>
        new(
            $"{Field(network, "name")}",
            Field(network, "internal")?.ValueKind == JsonValueKind.True,
            ParseLabels(Field(network, "labels")),
            [.. ParseSubnets(Field(network, "subnets"), "subnet", "gateway")]
        );

    private static EngineNetwork ParseDocker(JsonElement network) =>
        new(
            $"{Field(network, "Name")}",
            Field(network, "Internal")?.ValueKind == JsonValueKind.True,
            ParseLabels(Field(network, "Labels")),
            [.. ParseSubnets(Field(Field(network, "IPAM"), "Config"), "Subnet", "Gateway")]
        );

    private static Dictionary<string, string> ParseLabels(JsonElement? labels) =>
        Entries(labels).ToDictionary(label => label.Name, label => $"{label.Value}");

    private static IEnumerable<(IPNetwork, IPAddress?)> ParseSubnets(JsonElement? subnets, string rangeKey, string gatewayKey)
    {
        foreach (var subnet in Items(subnets))
        {
            var text = $"{Field(subnet, rangeKey)}";
            if (!text.Contains(':', StringComparison.Ordinal) && IPNetwork.TryParse(text, out var range))
            {
                yield return (range, IPAddress.TryParse($"{Field(subnet, gatewayKey)}", out var gateway) ? gateway : null);
            }
        }
    }

    private static JsonElement? Field(JsonElement? json, string name) =>
        json is { ValueKind: JsonValueKind.Object } parent && parent.TryGetProperty(name, out var value) ? value : null;

    private static List<JsonElement> Items(JsonElement? json) =>
        json is { ValueKind: JsonValueKind.Array } array ? [.. array.EnumerateArray()] : [];

    private static List<JsonProperty> Entries(JsonElement? json) =>
        json is { ValueKind: JsonValueKind.Object } parent ? [.. parent.EnumerateObject()] : [];
}
