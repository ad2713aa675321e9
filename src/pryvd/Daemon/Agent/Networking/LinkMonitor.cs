using System.Collections.Immutable;
using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Networking;
using Pryvd.Network;
using Node = Pryvd.Model.Node;

namespace Pryvd.Agent.Networking;

/// <summary>Monitors the WireGuard tunnels to the other nodes, and diagnoses tunnels that do not work.</summary>
internal sealed class LinkMonitor(Tunnel tunnel, NodeId self, TimeProvider clock)
{
    /// <summary>Maximum number of peers that are probed at one time. In a larger cluster, the peers take turns.</summary>
    private const int MaxPeers = 100;

    private const int FailuresForAlert = 3;
    private const int MaxReportedPeers = 10;
    private const int SmallPacketBytes = 100;
    private const int LargePacketAttempts = 2;

    /// <summary>
    /// Maximum lifetime of a WireGuard session. WireGuard renews an active session after two minutes and discards it after three.
    /// </summary>
    private static readonly TimeSpan SessionLifetime = TimeSpan.FromMinutes(3);

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1.5);

    private volatile ImmutableSortedDictionary<string, int> _failures = ImmutableSortedDictionary<string, int>.Empty;
    private int _round;

    /// <summary>
    /// The names of the nodes that are up, but that this node has repeatedly failed to reach through the tunnel.
    /// </summary>
    public IEnumerable<string> Broken =>
        _failures.Where(item => item.Value >= FailuresForAlert).Select(item => item.Key).Take(MaxReportedPeers);

    /// <summary>
    /// Returns the nodes that neither report to the leader nor answer network probes. A node whose daemon is merely stopped still
    /// answers probes. It is not returned, so its connections stay open.
    /// </summary>
    public async Task<HashSet<NodeId>> FindDownAsync(ClusterState state, CancellationToken cancel)
    {
        var unresponsivePeers = Peers(state)
            .Where(node => node.IsUnresponsive)
            .OrderBy(node => !state.Running.Assignments.On(node.Id).Any())
            .ToList();
        var answers = await Task.WhenAll(unresponsivePeers.Take(MaxPeers).Select(node => RoundTripAsync(state, node, cancel)));
        return
        [
            .. unresponsivePeers.Where((_, position) => answers.ElementAtOrDefault(position) is null).Select(node => node.Id),
        ];
    }

    /// <summary>Probes the tunnels once. Tunnels that failed before are always included.</summary>
    public async Task WatchAsync(ClusterState state, CancellationToken cancel)
    {
        var peers = Peers(state).Where(node => !node.IsUnresponsive && node.NetworkKey.Length > 0).ToList();
        var batches = peers.Chunk(MaxPeers).ToList();
        var batch = batches.Count == 0 ? [] : batches[_round++ % batches.Count];
        var due = peers.Where(node => _failures.ContainsKey(node.Name)).Take(MaxPeers).Union(batch).ToList();
        var results = await Task.WhenAll(
            due.Select(async node =>
                await RoundTripAsync(state, node, cancel) is not null && await FitsAsync(state, node, cancel)
            )
        );
        _failures = due.Where((_, position) => !results[position])
            .ToImmutableSortedDictionary(node => node.Name, node => _failures.GetValueOrDefault(node.Name) + 1);
    }

    /// <summary>Measures the links to the other nodes now.</summary>
    public async Task<NetworkLink[]> MeasureAsync(ClusterState state, CancellationToken cancel)
    {
        var peers = Peers(state).OrderBy(node => !_failures.ContainsKey(node.Name)).Take(MaxPeers).ToList();
        var links = await Task.WhenAll(peers.Select(node => MeasureAsync(state, node, cancel)));
        var handshakes = await tunnel.ReadHandshakesAsync(cancel);
        foreach (var (node, link) in peers.Zip(links))
        {
            var age = handshakes.TryGetValue(node.NetworkKey, out var last) ? clock.GetUtcNow() - last : (TimeSpan?)null;
            link.HandshakeAgeMs = age is { } known ? Math.Max(0, (long)known.TotalMilliseconds) : -1;
            if (link.RoundTripUs < 0)
            {
                (link.State, link.Advice) = Diagnose(state, node, age < SessionLifetime);
            }
        }

        return links;
    }

    private (string State, string Advice) Diagnose(ClusterState state, Node peer, bool hasSession)
    {
        var network = state.Cluster!.Network!;
        var udp =
            $"a firewall probably drops UDP port {network.Port} between the two nodes ('ufw allow {network.Port}/udp', "
            + $"'firewall-cmd --permanent --add-port={network.Port}/udp && firewall-cmd --reload', "
            + "or the provider's firewall)";
        if (peer.NetworkKey.Length == 0)
        {
            return ("no_key", $"{peer.Name} has not joined the network yet");
        }

        if (peer.IsUnresponsive)
        {
            return ("no_handshake", $"{peer.Name} is {peer.State.Word()}");
        }

        if (!hasSession && state.Nodes.Find(self) is { } own && !HiddenNodes.AreConnected(own, peer))
        {
            return (
                "no_handshake",
                $"neither node accepts connections from the other; forward TCP and UDP port {network.Port} to one of them and set "
                    + "its 'advertise', or put both into one VPN"
            );
        }

        return hasSession
            ? (
                "blocked",
                $"the tunnel was established, so a firewall on {peer.Name} probably drops packets from "
                    + $"{Ruleset.Tunnel}. Allow them with '{HostFirewall.UfwCommands}', or with "
                    + $"'{HostFirewall.FirewalldCommands}'. Otherwise, {udp}"
            )
            : ("no_handshake", udp);
    }

    private async Task<NetworkLink> MeasureAsync(ClusterState state, Node node, CancellationToken cancel)
    {
        // Sends two probes and measures only the second, because the first probe may have to wait for a WireGuard handshake.
        var first = await RoundTripAsync(state, node, cancel);
        var roundTrip = first is null ? null : await RoundTripAsync(state, node, cancel) ?? first;
        var link = new NetworkLink
        {
            Peer = node.Name,
            State = "ok",
            RoundTripUs = (long?)roundTrip?.TotalMicroseconds ?? -1,
        };
        if (roundTrip is not null && !await FitsAsync(state, node, cancel))
        {
            link.State = "mtu";
            link.Advice =
                $"small packets arrive, but those of {MtuOf(state)} bytes are lost; lower the MTU, for example "
                + "with 'pryvd network enable --mtu 1200'";
        }

        return link;
    }

    /// <summary>
    /// Whether packets as large as the tunnel's MTU reach the node. Some nodes answer no datagrams at all. An unanswered large
    /// packet therefore counts as lost only if the node answers a small one.
    /// </summary>
    private async Task<bool> FitsAsync(ClusterState state, Node node, CancellationToken cancel)
    {
        var address = state.AddressOf(AddressKeys.Node(node.Id))!.Value;
        for (var attempt = 0; attempt < LargePacketAttempts; attempt++)
        {
            if (await LinkProbe.CarriesAsync(address, MtuOf(state), ProbeTimeout, cancel))
            {
                return true;
            }
        }

        return !await LinkProbe.CarriesAsync(address, SmallPacketBytes, ProbeTimeout, cancel);
    }

    private static async Task<TimeSpan?> RoundTripAsync(ClusterState state, Node node, CancellationToken cancel) =>
        node.NetworkKey.Length > 0 && state.AddressOf(AddressKeys.Node(node.Id)) is { } address
            ? await LinkProbe.RoundTripAsync(address, ProbeTimeout, cancel)
            : null;

    private int MtuOf(ClusterState state) => tunnel.Mtu is > 0 and var mtu ? mtu : state.Cluster!.Network!.Mtu;

    private IEnumerable<Node> Peers(ClusterState state) => state.Nodes.Active.Where(node => node.Id != self);
}
