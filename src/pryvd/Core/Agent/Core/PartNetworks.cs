using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Configures the network that the programs (parts) of an instance share. Each container is reachable by its part name. A part
/// that is not a container uses the node's network, and containers reach it by name as well.
/// </summary>
internal static class PartNetworks
{
    public const string AnyAddress = "0.0.0.0";

    private const string FirstSuffix = ".first";
    private const string Loopback = "127.0.0.1";
    private const string LoopbackPrefix = "127.";

    /// <summary>Whether the program runs in a container that does not use the node's network.</summary>
    public static bool IsIsolated(Assignment assignment) => assignment.Parent is not null && IsIsolated(assignment.Spec);

    /// <summary>
    /// Returns the container network settings for one of an instance's programs, or null if the program uses the node's network.
    /// </summary>
    public static ContainerNetwork? For(Assignment assignment, AgentSelf self)
    {
        if (!IsIsolated(assignment))
        {
            return null;
        }

        // Within a copy or a stand-in, the names of its part mean that container, so that a check cannot test another one. The
        // part's first container is then listed under another name, which keeps the addresses in place.
        var spec = assignment.Parent!.Spec;
        var taken = assignment.IsStandIn || assignment.PartCopy > 1 ? assignment.Service : null;
        string Listed(string name) => name == taken ? name + FirstSuffix : name;
        var names =
            from part in spec.Parts
            from name in ServiceNames.All(part)
            where part.Name == taken || name != part.Name
            select KeyValuePair.Create(name, part.Name == taken ? assignment.Instance.Part : part.Name);
        var containers = spec
            .PartProcesses.Where(process => IsIsolated(process.Part) && process.Part.Network.Length == 0)
            .ToList();
        var addresses = spec
            .Parts.Where(part => part.Address.Length > 0)
            .ToDictionary(part => Listed(part.Name), part => PartAddress.Parse(part.Address)!);
        return new ContainerNetwork(
            assignment.Spec.Network,
            [.. containers.Select(process => Listed(process.Name)), .. AuxiliaryNames(assignment)],
            [.. spec.Parts.Where(part => !IsIsolated(part)).Select(part => part.Name)],
            [.. PublishedPorts(assignment, self)]
        )
        {
            Node = NodeOf(self),
            StatsdPort = CloneView.SelfOf(assignment, self).StatsdPort ?? 0,
            Names = names.ToDictionary(),
            Copies = containers
                .Where(process => process.Name != process.Part.Name && process.Part.Name != assignment.Service)
                .ToDictionary(process => process.Name, process => process.Part.Name),
            Addresses = addresses.ToDictionary(item => item.Key, item => item.Value.Address),
            Range = addresses.Values.FirstOrDefault()?.Network ?? "",
            Mtu = spec.Parts.Select(part => part.Mtu).Where(mtu => mtu > 0).DefaultIfEmpty().Min(),
        };
    }

    /// <summary>Whether the program is a container that clients reach at an address of its own.</summary>
    public static bool HasOwnAddress(Assignment assignment) =>
        IsIsolated(assignment) && assignment.Spec is { Network: "", Cloned: not { IsIsolated: true } };

    /// <summary>A clone that is cut off from the network publishes no ports. The guard process forwards them instead.</summary>
    private static IEnumerable<PublishedPort> PublishedPorts(Assignment assignment, AgentSelf self) =>
        from port in assignment.Spec.Ports
        where port.Inside is not null && OwnerOf(assignment, port) == PublisherOf(assignment)
        where assignment.Spec.Cloned is not { IsIsolated: true }
        from host in HostsOf(port, self)
        select new PublishedPort(assignment.Ports[port.Name], port.Inside!.Value, host, port.Protocol);

    /// <summary>
    /// Returns the port number that a program (part) uses to reach a port of its own instance. This is the container's port
    /// number if the program runs in a container network, and otherwise the host's port number.
    /// </summary>
    public static int PortFor(Assignment assignment, string name, int number) =>
        IsIsolated(assignment) && assignment.Spec.Ports.FirstOrDefault(port => port.Name == name)?.Inside is { } inside
            ? inside
            : number;

    /// <summary>
    /// Returns the names of the helper containers: those that run the 'release' hook or serve requests during an update. Helpers
    /// can run at the same time, so each needs its own IP address. They get their addresses after the regular containers.
    /// </summary>
    private static IEnumerable<string> AuxiliaryNames(Assignment assignment)
    {
        if (assignment is { IsStandIn: false, IsOneOff: false })
        {
            return assignment.IsAuxiliary ? [assignment.Instance.Part] : [];
        }

        var standIns = StandIns.OwnersIn(assignment.Parent!.Spec).Select(StandIns.NameOf);
        var helpers = assignment.Parent.Spec.Hooks.ContainsKey(HookNames.Release)
            ? standIns.Prepend(HookNames.Release)
            : standIns;
        return assignment.IsOneOff ? helpers.Concat(OneOffs.Names) : helpers;
    }

    /// <summary>
    /// Returns the name of the service whose ports this container publishes. A temporary container in an update publishes the
    /// ports of the service that it replaces.
    /// </summary>
    private static string PublisherOf(Assignment assignment) =>
        assignment.IsStandIn ? assignment.Owner.Part : assignment.Instance.Part;

    private static bool IsIsolated(ProcessSpec part) => part is { Image: not null, Network: not PartNetwork.Node };

    /// <summary>
    /// Returns the name of the container that publishes a port on the node. If the port's container uses another container's
    /// network, that other container publishes the port.
    /// </summary>
    private static string OwnerOf(Assignment assignment, PortSpec port) =>
        assignment.Parent!.Spec.Parts.FirstOrDefault(part => part.Name == port.Part) is { Network: { Length: > 0 } other }
            ? other
            : port.Part;

    /// <summary>
    /// Returns the address (PRYVD_BIND) at which containers reach programs on the host. Empty if it is a loopback or IPv6
    /// address, which containers cannot reach.
    /// </summary>
    private static string NodeOf(AgentSelf self) =>
        self.Bind.StartsWith(LoopbackPrefix, StringComparison.Ordinal) || self.Bind.Contains(':', StringComparison.Ordinal)
            ? ""
            : self.Bind;

    /// <summary>
    /// Returns the host addresses on which a port is published. In a development cluster, all nodes share one machine and each
    /// node uses its own loopback address.
    /// </summary>
    private static string[] HostsOf(PortSpec port, AgentSelf self)
    {
        if (self.Bind.StartsWith(LoopbackPrefix, StringComparison.Ordinal))
        {
            return [self.Bind];
        }

        return port.IsLocal ? [Loopback] : port.Address.Split(',');
    }
}
