using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>The complete state that the private network must have on one node.</summary>
/// <param name="Address">The node's own address in the network.</param>
/// <param name="Peers">The other nodes, by public key.</param>
/// <param name="Services">The targets of every stable address.</param>
/// <param name="Elements">The elements of all other sets and maps in the node's table.</param>
public sealed record NetworkPlan(
    PrivateNetwork Network,
    Ipv4 Address,
    IReadOnlyDictionary<string, WireGuardPeer> Peers,
    IReadOnlyDictionary<Service, Targets> Services,
    IReadOnlySet<TableElement> Elements
)
{
    /// <summary>Whether a connection to a stable address may continue with the target that it was given.</summary>
    public bool Allows(Flow flow)
    {
        var target = flow.Target;
        if (!Services.TryGetValue(flow.Service, out var targets))
        {
            target = target with { Port = 0 };
            targets = Services.GetValueOrDefault(Service.AllPorts(flow.Service.Address));
        }

        return targets is not null && targets.Allowed.Contains(target);
    }

    /// <summary>Whether connections that an earlier plan allowed may have to be reset.</summary>
    public bool Revokes(NetworkPlan earlier) =>
        earlier.Services.Any(item =>
            Services.TryGetValue(item.Key, out var now) ? !now.AllowsAll(item.Value) : item.Value.Allowed.Length > 0
        );
}

/// <param name="Host">The node's address outside the private network: an IP address or a host name.</param>
/// <param name="Addresses">The private addresses of the node and of its containers, separated by commas.</param>
public sealed record WireGuardPeer(string Host, string Addresses);

/// <summary>A port at a stable address.</summary>
/// <param name="Protocol">tcp or udp, or empty for all ports and protocols.</param>
public readonly record struct Service(Ipv4 Address, string Protocol, int Port)
{
    public static Service AllPorts(Ipv4 address) => new(address, "", 0);
}

/// <param name="Port">0 keeps the port that the client asked for.</param>
public readonly record struct Target(Ipv4 Address, int Port);

/// <param name="Active">The targets of new connections. If there are none, new connections wait.</param>
/// <param name="Allowed">The targets whose connections may continue. They include instances that are unhealthy or
/// stopping.</param>
public sealed record Targets(Target[] Active, Target[] Allowed)
{
    public bool AllowsAll(Targets other) => Allowed.AsSpan().SequenceEqual(other.Allowed) || !other.Allowed.Except(Allowed).Any();
}

/// <summary>An element of a set or a map, in the syntax of nftables.</summary>
/// <param name="Value">Empty for a set.</param>
public readonly record struct TableElement(string Set, string Key, string Value = "");

/// <summary>The inputs of a plan that only the node itself knows.</summary>
/// <param name="Bind">The address on which instances listen, or null if it is not an IPv4 address.</param>
public sealed record LocalNetwork(NodeId Node, Ipv4? Bind)
{
    /// <summary>The address of each running container part in the network of its instance.</summary>
    public IReadOnlyDictionary<InstanceId, Ipv4> Containers { get; init; } = new Dictionary<InstanceId, Ipv4>();

    /// <summary>The names of the bridges of container engines.</summary>
    public IReadOnlyList<string> Bridges { get; init; } = [];

    /// <summary>The nodes that do not report to the leader and do not answer through the tunnel either.</summary>
    public IReadOnlySet<NodeId> Down { get; init; } = new HashSet<NodeId>();

    /// <summary>Earlier assignments of this node whose programs may still be running.</summary>
    public IReadOnlyList<Assignment> Departed { get; init; } = [];
}
