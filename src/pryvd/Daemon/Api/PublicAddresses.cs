using System.Net.Sockets;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Networking;

namespace Pryvd.Api;

/// <summary>Describes the nodes to which visitors are sent, and checks that they can become name servers.</summary>
internal static class PublicAddresses
{
    private const int DnsPort = 53;

    /// <summary>Limits the reply, and the connections of the check. The proxies and name servers in use are always listed.</summary>
    private const int MaxNodes = 64;

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1);

    public static GetPublicAddressesReply Describe(ClusterState state)
    {
        var zone = PublicZone.Find(state);
        var (proxies, serving) = (ServingNodes.Proxies(state), ServingNodes.Of(state, ServingNodes.Proxy));
        var servers = zone is null ? [] : PublicZone.Servers(state);
        string StateOf(PublicNode node) =>
            proxies.Find(proxy => proxy.Node.Id == node.Node.Id) switch
            {
                null => node.Node.Role == NodeRole.Witness ? "witness" : "",
                _ when serving.Count == 0 => "unchecked",
                _ when serving.Exists(proxy => proxy.Node.Id == node.Node.Id) => "serving",
                { IsWithdrawn: true } => "withdrawn",
                _ => "down",
            };

        var others = state.Nodes.Active.OrderBy(node => node.Role != NodeRole.Witness).Take(MaxNodes).Select(PublicNode.Of);
        return new GetPublicAddressesReply
        {
            Zone = zone?.Name ?? "",
            Problem = zone is null ? "" : ServingNodes.TextOf(state, PublicZone.ProblemKey) ?? "",
            Checked = serving.Count > 0,
            ProjectNames = { zone is null ? [] : PublicZone.OwnProxies(state).Keys.Select(label => $"{label}.{zone.Name}") },
            Nodes =
            {
                servers
                    .Concat(proxies)
                    .Concat(others)
                    .DistinctBy(node => node.Node.Id)
                    .Select(node => new NodeAddresses
                    {
                        Node = node.Node.Name,
                        Addresses = { node.Addresses },
                        Proxy = StateOf(node),
                        ParentRecords = { servers.Contains(node) ? zone!.ParentRecords(node) : [] },
                    }),
            },
        };
    }

    /// <exception cref="RpcException">No node has an address, or port 53 is taken.</exception>
    public static async Task RequireEnableAsync(ClusterState state, CancellationToken cancel)
    {
        var nodes = state
            .Nodes.Active.Where(node => node.Role != NodeRole.Witness)
            .Select(PublicNode.Of)
            .Where(node => node.Addresses.Any())
            .Take(MaxNodes)
            .ToList();
        if (nodes.Count == 0)
        {
            throw Refusal(
                $"No node has a public address. Set one for each with 'pryvd node tag NAME {PublicNode.Ipv4Tag}=ADDRESS'."
            );
        }

        if (state.Running.Components.ContainsKey(PublicZone.Component))
        {
            return;
        }

        var answers = await Task.WhenAll(nodes.Select(node => HasDnsServerAsync(node, cancel)));
        if (nodes.Where((_, index) => answers[index]).Select(node => node.Node.Name).ToList() is [_, ..] taken)
        {
            throw Refusal(
                $"Another program listens on port {DnsPort} of {string.Join(", ", taken)}. If that is the setting 'dns' in /etc/pryvd/pryvd.yaml, "
                    + "remove it or change its port, and run 'systemctl restart pryvd'. Then enable the name, and replace the NS records "
                    + "of _acme-challenge with the CNAME record that is printed."
            );
        }
    }

    private static RpcException Refusal(string text) => new(new Status(StatusCode.FailedPrecondition, text));

    private static async Task<bool> HasDnsServerAsync(PublicNode node, CancellationToken cancel)
    {
        foreach (var host in node.Addresses.Append(node.Node.Host).Distinct())
        {
            if (await TcpProbe.ConnectAsync(host, DnsPort, ConnectTimeout, cancel) == SocketError.Success)
            {
                return true;
            }
        }

        return false;
    }
}
