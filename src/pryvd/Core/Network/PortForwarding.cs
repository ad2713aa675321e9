using System.Globalization;
using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>One node's part in forwarding public ports between nodes.</summary>
/// <param name="Ports">The ports of this node that may lead to another node.</param>
/// <param name="Served">The ports of this node to which other nodes may forward.</param>
/// <param name="Peers">The other nodes that can forward a connection with its client's address.</param>
internal sealed record PortForwarding(
    IReadOnlyList<ForwardedPort> Ports,
    IReadOnlyList<ProtocolPort> Served,
    IReadOnlyList<ForwardingPeer> Peers
)
{
    public static readonly PortForwarding None = new([], [], []);

    public bool IsInUse => Ports.Count + Served.Count > 0;

    /// <summary>Whether this node passes new connections on to another node.</summary>
    public bool IsActive => Ports.Any(port => port.Active is not null);

    /// <summary>Returns the TCP ports that may have connections to a target that is gone.</summary>
    public IEnumerable<int> RevokedSince(PortForwarding? earlier) =>
        from item in (earlier ?? this).Ports
        where item.Port.Protocol == "tcp" && (earlier is null || item.Allowed.Except(AllowedAt(item.Port)).Any())
        select item.Port.Number;

    /// <summary>Returns the UDP ports that lead elsewhere than before.</summary>
    public IEnumerable<int> RedirectedSince(PortForwarding? earlier)
    {
        var targets = ActiveTargets().ToHashSet();
        targets.SymmetricExceptWith(earlier?.ActiveTargets() ?? []);
        return targets.Where(item => item.Port.Protocol == "udp").Select(item => item.Port.Number).Distinct();
    }

    public Target[] AllowedAt(ProtocolPort port) => Ports.FirstOrDefault(item => item.Port == port)?.Allowed ?? [];

    private IEnumerable<(ProtocolPort Port, Target Target)> ActiveTargets() =>
        Ports.Where(item => item.Active is not null).Select(item => (item.Port, item.Active!.Value));
}

/// <param name="Active">The target of new connections, or null if they stay on this node.</param>
/// <param name="Allowed">The targets to which connections may stay forwarded.</param>
/// <param name="Yields">Whether a program of this node that listens on the port gets the connections instead.</param>
internal sealed record ForwardedPort(ProtocolPort Port, Target? Active, Target[] Allowed, bool Yields);

/// <param name="Protocol">tcp or udp.</param>
internal readonly record struct ProtocolPort(string Protocol, int Number)
{
    /// <summary>Returns the port as the key of an nftables set.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Protocol} . {Number}");
}

/// <param name="Address">The node's address in the private network.</param>
/// <param name="Hosts">The node's known addresses outside the private network.</param>
/// <param name="MayForward">False if the node may only receive forwarded connections.</param>
internal sealed record ForwardingPeer(Ipv4 Address, IReadOnlyList<Ipv4> Hosts, bool MayForward);
