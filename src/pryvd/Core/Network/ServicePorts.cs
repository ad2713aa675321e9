using Pryvd.Model.Components;

namespace Pryvd.Network;

/// <summary>Determines the port numbers that a component exposes at its stable addresses in the private network.</summary>
public static class ServicePorts
{
    private const int Http = 80;

    /// <summary>
    /// Returns each port with its number at the component's stable address. Ports without a number in the component file are
    /// omitted, except that the first one used by a route gets 80. If two ports have the same number, the first wins.
    /// </summary>
    /// <param name="part">
    /// The name of the service (part) whose ports are returned, or null for all ports of the component.
    /// </param>
    public static IEnumerable<(PortSpec Port, int Number)> For(ComponentSpec spec, string? part = null)
    {
        var ports = spec.Ports.Where(port => !port.IsLocal && port.Address.Length == 0 && (part is null || port.Part == part));
        var numbered = ports.Where(port => port.NamedNumber is not null).Select(port => (port, port.NamedNumber!.Value));
        var routed = spec
            .Routes.SelectMany(route => ports.Where(port => port.Name == route.Port && port.NamedNumber is null))
            .Select(port => (port, Http));
        return numbered.Concat(routed).DistinctBy(item => (item.Item2, item.Item1.Protocol));
    }

    /// <summary>
    /// Whether a service's container receives traffic on all ports of its address, instead of only the declared ports.
    /// </summary>
    public static bool HasAllPorts(PartSpec part) =>
        part is { Image: not null, Network: not (PartNetwork.Node or PartNetwork.None) };

    /// <summary>Returns the protocols of a port by their names in nftables.</summary>
    public static string[] ProtocolsOf(PortSpec port) =>
        port.Protocol switch
        {
            PortProtocol.Tcp => ["tcp"],
            PortProtocol.Udp => ["udp"],
            _ => ["tcp", "udp"],
        };
}
