using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// The network that the containers of an instance share. Each container is reachable by the name of its part. A part that is not
/// a container uses the node's network, and containers reach it by name as well.
/// </summary>
internal static class PartNetworks
{
    public const string AnyAddress = "0.0.0.0";

    private const string Loopback = "127.0.0.1";
    private const string Loopbacks = "127.";

    /// <summary>Whether the part is a container that does not use the node's network.</summary>
    public static bool IsApart(Assignment order) => order.Whole is not null && IsApart(order.Spec);

    /// <summary>Returns null if the part uses the node's network.</summary>
    public static ContainerNetwork? Of(Assignment order, AgentSelf self) => !IsApart(order) ? null : new ContainerNetwork(
        order.Spec.Network,
        [.. order.Whole!.Spec.PartPrograms.Where(program => IsApart(program.Part) && program.Part.Network.Length == 0).Select(program => program.Name), .. order.IsRelease ? [order.Instance.Part] : Array.Empty<string>()],
        [.. order.Whole.Spec.Parts.Where(part => !IsApart(part)).Select(part => part.Name)],
        [
            .. order.Spec.Ports.Where(port => port.Inside is not null && OwnerOf(order, port) == order.Instance.Part)
                .SelectMany(port => HostsOf(port, self).Select(host => new PublishedPort(order.Ports[port.Name], port.Inside!.Value, host, port.Protocol))),
        ])
    {
        Node = NodeOf(self),
        Names = order.Whole.Spec.Parts.SelectMany(part => part.Names.Distinct(StringComparer.Ordinal).Select(name => KeyValuePair.Create(name, part.Name))).ToDictionary(),
        Addresses = order.Whole.Spec.Parts.Where(part => part.Address.Length > 0).ToDictionary(part => part.Name, part => PartRange.Of(part.Address)!.Address),
        Range = order.Whole.Spec.Parts.FirstOrDefault(part => part.Address.Length > 0) is { } one ? PartRange.Of(one.Address)!.Network : "",
    };

    /// <summary>
    /// Returns the port number that a part uses for a port of its instance: the container port in an isolated network, and
    /// otherwise the host port.
    /// </summary>
    public static int PortFor(Assignment order, string name, int number) =>
        IsApart(order) && order.Spec.Ports.FirstOrDefault(port => port.Name == name)?.Inside is { } inside ? inside : number;

    private static bool IsApart(ComponentSpec part) => part is { Image: not null, Network: not PartNetwork.Node };

    /// <summary>A port is published by the part that owns the network.</summary>
    private static string OwnerOf(Assignment order, PortSpec port) =>
        order.Whole!.Spec.Parts.First(part => part.Name == port.Part) is { Network: { Length: > 0 } other } ? other : port.Part;

    /// <summary>
    /// Parts on the host listen on PRYVD_BIND. Containers can reach that address unless it is a loopback or IPv6 address.
    /// </summary>
    private static string NodeOf(AgentSelf self) =>
        self.Bind.StartsWith(Loopbacks, StringComparison.Ordinal) || self.Bind.Contains(':', StringComparison.Ordinal) ? "" : self.Bind;

    /// <summary>The nodes of a development cluster share one machine, each with its own loopback address.</summary>
    private static string[] HostsOf(PortSpec port, AgentSelf self)
    {
        if (self.Bind.StartsWith(Loopbacks, StringComparison.Ordinal))
        {
            return [self.Bind];
        }

        return port.IsLocal ? [Loopback] : port.Address.Split(',');
    }
}
