using System.Text.Json.Nodes;
using Pryv.V1;

namespace Pryvd.Cli.Formatting;

/// <summary>Formats the replies about the private network.</summary>
internal static class NetworkText
{
    public static string Describe(NetworkSettings settings) => $"{settings.Range}, UDP port {settings.Port}, MTU {settings.Mtu}";

    public static string NumberOf(NetworkPort port) =>
        port.Protocol == "both" ? $"{port.Number}" : $"{port.Number}/{port.Protocol}";

    /// <summary>Returns one line for each node and each connection that does not work.</summary>
    public static IEnumerable<string> Problems(GetNetworkReply reply) =>
        reply.Nodes.SelectMany(node =>
            node.Links.Where(link => link.Advice.Length > 0)
                .Select(link => $"{node.Name} to {link.Peer}: {link.Advice}")
                .Concat(node.Problem.Length > 0 ? [$"{node.Name}: {node.Problem}"] : [])
        );

    public static JsonObject ToJson(TestNetworkReply plan) =>
        new()
        {
            ["changed"] = plan.Changes,
            ["settings"] = ToJson(plan.Settings),
            ["ports"] = JsonText.Array(plan.Ports, ToJson),
            ["restarts"] = JsonText.Array(plan.Restarts, instance => JsonValue.Create(instance)),
        };

    public static JsonObject ToJson(GetNetworkReply reply) =>
        new()
        {
            ["enabled"] = reply.Enabled,
            ["settings"] = ToJson(reply.Settings),
            ["nodes"] = JsonText.Array(reply.Nodes, ToJson),
            ["names"] = JsonText.Array(reply.Names, ToJson),
            ["public_ports"] = JsonText.Array(reply.PublicPorts, ToJson),
            ["exposed_ports"] = JsonText.Array(reply.ExposedPorts, ToJson),
        };

    private static JsonObject? ToJson(NetworkSettings? settings) =>
        settings is null
            ? null
            : new JsonObject
            {
                ["range"] = settings.Range,
                ["port"] = settings.Port,
                ["mtu"] = settings.Mtu,
            };

    private static JsonObject ToJson(NetworkNode node) =>
        new()
        {
            ["name"] = node.Name,
            ["address"] = node.Address,
            ["problem"] = JsonText.OrNull(node.Problem),
            ["links"] = JsonText.Array(node.Links, ToJson),
        };

    private static JsonObject ToJson(NetworkLink link) =>
        new()
        {
            ["peer"] = link.Peer,
            ["state"] = link.State,
            ["handshake_age_ms"] = JsonText.OrNull(link.HandshakeAgeMs),
            ["round_trip_us"] = JsonText.OrNull(link.RoundTripUs),
            ["advice"] = JsonText.OrNull(link.Advice),
        };

    private static JsonObject ToJson(NetworkName name) =>
        new()
        {
            ["name"] = name.Name,
            ["address"] = name.Address,
            ["all_ports"] = name.AllPorts,
            ["ports"] = JsonText.Array(name.Ports, port => JsonValue.Create(port)),
        };

    private static JsonObject ToJson(NetworkPort port) =>
        new()
        {
            ["instance"] = port.Instance,
            ["name"] = port.Name,
            ["node"] = port.Node,
            ["number"] = port.Number,
            ["protocol"] = port.Protocol,
        };
}
