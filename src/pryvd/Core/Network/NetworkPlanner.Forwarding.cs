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

    /// <summary>Forwards each port to one instance. Of several components with one number, the first gets the connections.</summary>
    private PortForwarding PlanForwarding(Ipv4 own)
    {
        var ports =
            from item in PortsOnAllNodes().Concat(PortsThatFollow())
            from protocol in ServicePorts.ProtocolsOf(item.Spec)
            select (item.Component, item.Spec, item.IsOwn, Port: new ProtocolPort(protocol, item.Spec.Fixed!.Value));
        var (forwarded, served) = (new Dictionary<ProtocolPort, ForwardedPort>(), new List<ProtocolPort>());
        foreach (var (component, spec, isOwn, port) in ports)
        {
            // As under compose, a published port also leads to an unhealthy service, and hides no other program.
            var follows = spec.Exposure != PortExposure.AllNodes;
            var (active, allowed) = TargetsOf(component, spec.Name, follows ? Readiness.Unhealthy : Readiness.Unconfirmed);
            served.AddRange(allowed.Where(IsLocal).Select(target => port with { Number = target.Port }));
            if (isOwn)
            {
                var isForwarded = active.Length > 0 && !Array.Exists(active, IsLocal) && MayForward(component, port.Number);
                Target? target = isForwarded ? active[own.Value % active.Length] : null;
                forwarded.TryAdd(port, new ForwardedPort(port, target, allowed, Yields: follows));
            }
        }

        return forwarded.Count + served.Count == 0
            ? PortForwarding.None
            : new PortForwarding([.. forwarded.Values], served, ListPeers());
    }

    /// <summary>A namespace must not take a port on production's nodes.</summary>
    private IEnumerable<(string Component, PortSpec Spec, bool IsOwn)> PortsOnAllNodes() =>
        from component in _state.Running.Components.Values
        where !NamespaceName.IsQualified(component.Name)
        from port in component.Spec.Ports
        where port.Exposure == PortExposure.AllNodes
        orderby component.Created
        select (component.Name, port, true);

    /// <summary>Returns the ports that this node keeps for an instance elsewhere, and those that another node keeps for one here.</summary>
    private IEnumerable<(string Component, PortSpec Spec, bool IsOwn)> PortsThatFollow() =>
        from assignment in _state.Running.Assignments.All
        where assignment.PortNode is { } node && (node == _local.Node || assignment.Node == _local.Node)
        from port in FollowingPorts.Of(assignment.Spec)
        orderby assignment.Generation descending
        select (assignment.Instance.Component, port, assignment.PortNode == _local.Node);

    private Targets TargetsOf(string component, string port, Readiness worst)
    {
        var candidates = new Candidates(worst);
        var assignments = _state.Running.Assignments.ForComponent(component);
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
