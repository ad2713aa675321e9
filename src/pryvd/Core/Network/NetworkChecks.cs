using System.Globalization;
using System.Net;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>A port of an instance, with its number on the instance's node.</summary>
public sealed record InstancePort(InstanceId Instance, Node Node, PortSpec Port, int Number);

/// <summary>Determines how enabling or disabling the private network would affect the cluster.</summary>
public static class NetworkChecks
{
    /// <summary>
    /// Routes with a prefix shorter than this count as default routes. This includes the pair of /1 routes that some VPNs use to
    /// cover the whole internet.
    /// </summary>
    private const int MinPrefixBits = 8;

    /// <summary>
    /// The address ranges to try if the operator specifies none. They avoid the ranges that Docker and Podman use first.
    /// </summary>
    public static readonly IReadOnlyList<string> DefaultRanges =
    [
        "10.74.0.0/16",
        "10.174.0.0/16",
        "100.74.0.0/16",
        "198.19.0.0/16",
    ];

    public static IEnumerable<InstancePort> Ports(ClusterState state) =>
        from assignment in state.Running.Assignments.All
        let node = state.Nodes.Find(assignment.Node)
        where node is not null && assignment.Wanted
        from item in NetworkPlanner.PortsOf(assignment)
        where !item.Port.IsLocal
        select new InstancePort(assignment.Instance, node, item.Port, item.Number);

    /// <summary>Returns the ports that are exposed now but would be closed if the private network were enabled.</summary>
    public static IEnumerable<InstancePort> ExposedPorts(ClusterState state) =>
        state.Cluster?.Network is null && state.Nodes.Active.Any(node => IsPublicAddress(node.Host))
            ? Ports(state).Where(port => !port.Port.IsPublic && IsPublicAddress(port.Node.Host))
            : [];

    /// <summary>
    /// Whether the host is a public IP address. False for a host name, which may resolve to a public or a private address.
    /// </summary>
    public static bool IsPublicAddress(string host)
    {
        if (Ipv4.Parse(host) is { } address)
        {
            return !PrivateNetwork.IsPrivate(address) && address.Value >> 24 is not (0 or 127) && address.Value >> 16 != 0xA9FE;
        }

        // Global IPv6 addresses are in 2000::/3.
        return host.Contains(':', StringComparison.Ordinal)
            && IPAddress.TryParse(host, out var parsed)
            && parsed.GetAddressBytes()[0] >> 5 == 1;
    }

    public static bool IsLoopback(string host) =>
        host == "localhost" || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));

    /// <summary>Returns the running instances that must restart if the IP addresses of instances change.</summary>
    public static IEnumerable<InstanceId> Restarts(ClusterState state) =>
        from component in state.Running.Components.Values
        let restartsAll = NetworkCommands.ReadsAddress(state, component) || component.Spec.ProcessSpecs.Any(RendersAddress)
        from assignment in state.Running.Assignments.ForComponent(component.Name)
        let refollows = assignment.Role == InstanceRole.Follower && !assignment.Spec.Hooks.ContainsKey(HookNames.Follow)
        where assignment.Wanted && (restartsAll || refollows)
        select assignment.Instance;

    /// <summary>Whether the destination of a network route overlaps the address range.</summary>
    /// <param name="route">A route in the form "DESTINATION INTERFACE". The destination may include a prefix length.</param>
    public static bool Overlaps(string range, string route)
    {
        var destination = route.Split(' ')[0].Split('/');
        var bits = 32;
        return Ipv4.Parse(destination[0]) is { } address
            && (destination.Length == 1 || int.TryParse(destination[1], CultureInfo.InvariantCulture, out bits))
            && bits >= MinPrefixBits
            && address.SharesPrefix(PrivateNetwork.ParseRange(range)!.Value, Math.Min(bits, PrivateNetwork.PrefixBits));
    }

    private static bool RendersAddress(ProcessSpec process) =>
        process.Files.Any(file =>
            file is { OnChange: FileChange.Restart, IsText: false }
            && file.Template.Contains(".address", StringComparison.Ordinal)
        );
}
