using Pryvd.Model.Components;

namespace Pryvd.Network;

/// <summary>Decides at which numbers the ports of a component are reachable at its stable addresses.</summary>
public static class ServicePorts
{
    private const int Http = 80;

    /// <summary>
    /// Returns each port with its number. If the file gives no number, the first port that a route names gets 80, and other
    /// ports are left out. Of two ports with the same number, the first one counts.
    /// </summary>
    /// <param name="part">Only the ports of this part, or null for all.</param>
    public static IEnumerable<(PortSpec Port, int Number)> For(ComponentSpec spec, string? part = null)
    {
        var ports = spec.Ports.Where(port => !port.IsLocal && port.Address.Length == 0 && (part is null || port.Part == part));
        var numbered = ports.Where(port => port.NamedNumber is not null).Select(port => (port, port.NamedNumber!.Value));
        var routed = spec
            .Routes.SelectMany(route => ports.Where(port => port.Name == route.Port && port.NamedNumber is null))
            .Select(port => (port, Http));
        return numbered.Concat(routed).DistinctBy(item => (item.Item2, item.Item1.Protocol));
    }

    /// <summary>Whether the part's address leads to its container at every port, and not only at the declared ones.</summary>
    public static bool HasAllPorts(ComponentSpec part) =>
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
