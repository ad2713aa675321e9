using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>The desired configuration of the private network on one node.</summary>
/// <param name="Address">The node's own address in the network.</param>
/// <param name="Peers">The other nodes, by public key.</param>
/// <param name="Services">The targets to which each stable service address is forwarded.</param>
/// <param name="Elements">The contents of the node's nftables sets and maps, apart from those for service addresses.</param>
public sealed record NetworkPlan(
    PrivateNetwork Network,
    Ipv4 Address,
    IReadOnlyDictionary<string, WireGuardPeer> Peers,
    IReadOnlyDictionary<Service, Targets> Services,
    IReadOnlySet<TableElement> Elements
)
{
    /// <summary>
    /// The private addresses of this node's containers. They are routed through the veth pair that a node uses to reach its own
    /// instances.
    /// </summary>
    public IEnumerable<string> OwnContainers => AddressesIn(Elements);

    /// <inheritdoc cref="BridgeRules.For"/>
    internal string BridgeScript { get; init; } = "";

    internal PortForwarding Forwarding { get; init; } = PortForwarding.None;

    /// <summary>The addresses of all nodes that are not gone, and of their containers.</summary>
    internal IReadOnlySet<Ipv4> Live { get; init; } = new HashSet<Ipv4>();

    /// <summary>Whether a connection to a port of this node is still forwarded to a target that is gone.</summary>
    public bool IsStaleForward(Flow flow) =>
        !Network.Contains(flow.Service.Address)
        && Network.Contains(flow.Target.Address)
        && !Forwarding.AllowedAt(new ProtocolPort(flow.Service.Protocol, flow.Service.Port)).Contains(flow.Target);

    /// <summary>
    /// If a connection comes from a node that is gone, or was opened to the address of such a node or of its containers, returns
    /// that address and the address of the connection's end on this node. Otherwise returns null.
    /// </summary>
    internal (Ipv4 Local, Ipv4 Gone)? FindGoneEnd(Flow flow)
    {
        if (IsGone(flow.Service.Address))
        {
            return (flow.Client.Address, flow.Service.Address);
        }

        return IsGone(flow.Client.Address) ? (flow.Target.Address, flow.Client.Address) : null;
    }

    /// <summary>Returns the private addresses of this node's containers that lead elsewhere than in an earlier plan.</summary>
    public IEnumerable<string> RedirectedSince(NetworkPlan? earlier) =>
        AddressesIn(Elements.Where(element => earlier?.Elements.Contains(element) != true));

    /// <summary>Whether an existing connection to a service address may stay connected to its current target.</summary>
    public bool Allows(Flow flow)
    {
        var target = flow.Target;
        if (!Services.TryGetValue(flow.Service, out var targets))
        {
            target = target with { Port = 0 };
            targets = Services.GetValueOrDefault(Service.AllPorts(flow.Service.Address));
        }

        // UDP has no end at which a client would choose again, so it follows at once when new connections go elsewhere.
        var allowed = flow.Service.Protocol == "udp" && targets is { Active.Length: > 0 } ? targets.Active : targets?.Allowed;
        return allowed is not null && allowed.Contains(target);
    }

    /// <summary>
    /// Whether switching from the earlier network configuration to this one may require resetting existing connections.
    /// </summary>
    public bool Revokes(NetworkPlan earlier) =>
        earlier.Services.Any(item =>
            Services.TryGetValue(item.Key, out var now)
                ? !now.AllowsAll(item.Value) || (item.Key.Protocol != "tcp" && now.Displaces(item.Value))
                : item.Value.Allowed.Length > 0
        );

    private bool IsGone(Ipv4 address) =>
        Network.First.SharesPrefix(address, PrivateNetwork.PrefixBits + 1) && !Live.Contains(address);

    private static IEnumerable<string> AddressesIn(IEnumerable<TableElement> elements) =>
        elements
            .Where(element => element.Set is Ruleset.Deliveries or Ruleset.BalancedDeliveries)
            .Select(element => element.Key.Split(' ')[0])
            .Distinct();
}

/// <param name="Host">The node's address outside the private network: an IP address or a host name.</param>
/// <param name="Addresses">The private addresses of the node and of its containers, separated by commas.</param>
public sealed record WireGuardPeer(string Host, string Addresses)
{
    /// <summary>Whether only the peer can start a handshake. WireGuard then learns the endpoint from the peer's packets.</summary>
    internal bool IsAwaited { get; init; }

    /// <summary>Whether this node is hidden, and must keep the way through its NAT open for the peer.</summary>
    internal bool IsKeptAlive { get; init; }
}

/// <summary>A port at a component's stable service address.</summary>
/// <param name="Protocol">tcp or udp, or empty for all ports and protocols.</param>
public readonly record struct Service(Ipv4 Address, string Protocol, int Port)
{
    public static Service AllPorts(Ipv4 address) => new(address, "", 0);
}

/// <summary>An address and port to which connections are forwarded.</summary>
/// <param name="Port">The target port, or 0 to keep the original destination port.</param>
public readonly record struct Target(Ipv4 Address, int Port);

/// <summary>The forwarding targets of one service address.</summary>
/// <param name="Active">The targets for new connections. If there are none, new connections wait.</param>
/// <param name="Allowed">The targets whose existing connections may continue, including instances that are unhealthy or
/// stopping.</param>
public sealed record Targets(Target[] Active, Target[] Allowed)
{
    /// <summary>Whether the active targets have changed so that datagrams may be going to an inactive one.</summary>
    public bool Displaces(Targets other) =>
        Active.Length > 0 && Active.Length < Allowed.Length && !Active.AsSpan().SequenceEqual(other.Active);

    public bool AllowsAll(Targets other) => Allowed.AsSpan().SequenceEqual(other.Allowed) || !other.Allowed.Except(Allowed).Any();
}

/// <summary>An element of a set or a map, in the syntax of nftables.</summary>
/// <param name="Value">The value of a map element; empty for a set element.</param>
public readonly record struct TableElement(string Set, string Key, string Value = "");

/// <summary>The node-local inputs for computing the network configuration.</summary>
/// <param name="Bind">The IPv4 address on which instances listen, or null if they listen on another kind of address.</param>
public sealed record LocalNetwork(NodeId Node, Ipv4? Bind)
{
    /// <summary>The IP address of each running container within its instance's network.</summary>
    public IReadOnlyDictionary<InstanceId, Ipv4> Containers { get; init; } = new Dictionary<InstanceId, Ipv4>();

    internal IReadOnlyList<LocalContainer> Attached { get; init; } = [];

    /// <summary>For parts with several containers, the addresses of those that get new connections.</summary>
    public IReadOnlyDictionary<InstanceId, Ipv4[]> Serving { get; init; } = new Dictionary<InstanceId, Ipv4[]>();

    /// <summary>The names of the bridge interfaces that container engines have created.</summary>
    public IReadOnlyList<string> Bridges { get; init; } = [];

    /// <summary>The nodes that neither report to the leader nor respond through the WireGuard tunnel.</summary>
    public IReadOnlySet<NodeId> Down { get; init; } = new HashSet<NodeId>();

    /// <summary>Assignments that were removed from this node, but whose processes may still be running.</summary>
    public IReadOnlyList<Assignment> Departed { get; init; } = [];
}
