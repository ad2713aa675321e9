using System.Text.Json.Nodes;
using Pryvd.Model;
using Pryvd.Model.Networking;

namespace Pryvd.Agent.Files;

/// <summary>The delegated name as the templates of the built-in component public-dns see it.</summary>
internal static class TemplateZone
{
    public const string Name = "public_dns";

    /// <summary>Returns the value as JSON, which also tells whether it has changed. Empty if there is no zone.</summary>
    public static string Build(ClusterState state, NodeId self)
    {
        if (PublicZone.Find(state) is not { } zone)
        {
            return "";
        }

        var own = PublicZone.Servers(state).Find(server => server.Node.Id == self);
        var proxies = ServingNodes.Proxies(state);
        return new JsonObject
        {
            ["name"] = zone.Name,
            ["zone"] = zone.Render(state),
            ["listen"] = string.Join(' ', own?.Addresses ?? []),
            ["ipv4"] = Join(proxies.Select(proxy => proxy.Ipv4)),
            ["ipv6"] = Join(proxies.Select(proxy => proxy.Ipv6)),
            ["probes"] = string.Concat(
                from proxy in proxies
                where !proxy.IsWithdrawn
                from address in proxy.Addresses
                select $"{address} {ServingNodes.AliveUrl(state, proxy.Node)}\n"
            ),
        }.ToJsonString();
    }

    private static string Join(IEnumerable<string> addresses) =>
        string.Join(", ", addresses.Where(address => address.Length > 0).Distinct());
}
