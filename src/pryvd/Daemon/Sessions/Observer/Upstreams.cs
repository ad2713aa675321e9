using Pryv.Consensus.Observers;
using Pryvd.Model;

namespace Pryvd.Sessions.Observer;

/// <summary>
/// Lists the nodes from which observers can replicate the cluster state, based on this node's copy of that state.
/// </summary>
internal static class Upstreams
{
    /// <summary>Returns the members in the Raft configuration and the observers that are in service.</summary>
    public static IReadOnlyList<TreeNode> Known(ClusterSession session)
    {
        var nodes = session.Store.Read().State.Nodes;
        var configuration = session.Configuration;
        var members = configuration
            .Members.Values.Select(m => new TreeNode(m.Node, m.Address, nodes.Find(new NodeId(m.Node))?.Datacenter ?? "", true))
            .DistinctBy(m => m.Node)
            .ToList();
        var isMember = members.Select(m => m.Node).ToHashSet(StringComparer.Ordinal);
        var observers = nodes
            .Active.Where(n =>
                n.State is NodeState.Ready or NodeState.Draining or NodeState.Maintenance && !isMember.Contains(n.Id.Value)
            )
            .Select(n => new TreeNode(n.Id.Value, n.Address, n.Datacenter, false));
        return [.. members, .. observers];
    }

    /// <summary>
    /// Returns the nodes from which this node can replicate the cluster state. If the state lists none yet, returns the peers
    /// saved when this node joined.
    /// </summary>
    public static IReadOnlyList<TreeNode> Candidates(ClusterSession session)
    {
        var candidates = UpstreamPlan.Candidates(session.NodeId, DatacenterOf(session), Known(session), session.Leader?.Node);
        return candidates.Count > 0
            ? candidates
            :
            [
                .. session
                    .Context.Peers.Read()
                    .Where(p => p.Node != session.NodeId)
                    .Select(p => new TreeNode(p.Node, p.Address, "", true)),
            ];
    }

    public static string DatacenterOf(ClusterSession session) =>
        session.Store.Read().State.Nodes.Find(new NodeId(session.NodeId))?.Datacenter ?? session.Context.Datacenter;
}
