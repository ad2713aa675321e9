using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;

namespace Pryvd.Model.Networking;

/// <summary>
/// The clients of a published port know the address of one node: the one on which a person has deployed the project, or to which a
/// person has last moved it. That node keeps the port, and forwards it while the instance runs elsewhere.
/// </summary>
internal static class FollowingPorts
{
    /// <summary>Clients of a component with several instances or replicas cannot rely on one node anyway.</summary>
    public static IEnumerable<PortSpec> Of(ComponentSpec spec) =>
        spec is { Count: 1, IsReplicated: false, Cloned: null } && !NamespaceName.IsQualified(spec.Name)
            ? spec.Ports.Where(port =>
                port is { IsPublic: true, Fixed: not null, Inside: not null, Address: "", Exposure: not PortExposure.AllNodes }
            )
            : [];

    /// <summary>Returns the <see cref="Assignment.PortNode"/> of an instance that the cluster itself gives another node.</summary>
    public static NodeId? NodeAfterMove(ClusterState state, Assignment old, NodeId next)
    {
        var known = old.PortNode is { } node && state.Nodes.Find(node) is { IsRemoved: false } ? node : old.Node;
        return known != next && Of(old.Spec).Any() ? known : null;
    }
}
