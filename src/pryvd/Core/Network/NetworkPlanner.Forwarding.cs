using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>Decides which public ports of this node lead to another node, and to which of its ports others may lead.</summary>
public sealed partial class NetworkPlanner
{
    /// <summary>An older node would show the service a private address instead of the client's.</summary>
    private static bool KeepsClientAddresses(Node node) => node.CommandVersion >= FeatureVersions.ForwardedPorts;

    /// <summary>
    /// Forwards each port with <see cref="PortExposure.AllNodes"/> to one serving instance. Of several components with one number,
    /// the oldest gets the connections. A namespace must not take a port on production's nodes.
    /// </summary>
    private PortForwarding PlanForwarding(Ipv4 own)
    {
        var ports =
            from component in _state.Running.Components.Values
            where !NamespaceName.IsQualified(component.Name)
            from port in component.Spec.Ports
            where port.Exposure == PortExposure.AllNodes
            from protocol in ServicePorts.ProtocolsOf(port)
            orderby component.Created
            select (Component: component.Name, port.Name, Port: new ProtocolPort(protocol, port.Fixed!.Value));
        var (forwarded, served) = (new List<ForwardedPort>(), new List<ProtocolPort>());
        foreach (var (component, name, port) in ports.DistinctBy(item => item.Port))
        {
            var (active, allowed) = TargetsOf(_state.Running.Assignments.ForComponent(component), name);
            served.AddRange(allowed.Where(IsLocal).Select(target => port with { Number = target.Port }));
            var isForwarded = active.Length > 0 && !Array.Exists(active, IsLocal) && MayForward(component, port.Number);
            forwarded.Add(new ForwardedPort(port, isForwarded ? active[own.Value % active.Length] : null, allowed));
        }

        return forwarded.Count + served.Count == 0 ? PortForwarding.None : new PortForwarding(forwarded, served, ListPeers());
    }

    private Targets TargetsOf(IEnumerable<Assignment> assignments, string port)
    {
        var candidates = new Candidates(Readiness.Unconfirmed);
        foreach (var assignment in assignments.Where(assignment => assignment.Role != InstanceRole.Follower))
        {
            if (ReadinessOf(assignment) is { } readiness)
            {
                var isUsable = assignment.Node == _local.Node || KeepsClientAddresses(_nodes[assignment.Node].Node);
                Offer([(port, candidates)], assignment, isUsable ? readiness : Readiness.Leaving);
            }
        }

        return candidates.ToTargets();
    }

    private bool IsLocal(Target target) => target.Address == _network.Mirror;

    /// <summary>Nothing may take the peer port, or a port of another component on this node.</summary>
    private bool MayForward(string component, int number) =>
        _nodes[_local.Node].Node is var self
        && self.MayOperate()
        && !self.Address.EndsWith($":{number}", StringComparison.Ordinal)
        && !_state
            .Running.Assignments.On(_local.Node)
            .Any(other => other.Instance.Component != component && other.AllPorts.Values.Contains(number));

    private List<ForwardingPeer> ListPeers() =>
        [
            .. from peer in _nodes.Values
            where peer.Node.Id != _local.Node && KeepsClientAddresses(peer.Node)
            let hosts = new[] { peer.Node.Host, PublicNode.Of(peer.Node).Ipv4 }.Select(Ipv4.Parse).OfType<Ipv4>()
            select new ForwardingPeer(peer.Address, [.. hosts.Distinct()], peer.Node.MayOperate()),
        ];
}
