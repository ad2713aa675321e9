using Pryvd.Model;

namespace Pryvd.Health;

/// <summary>Tracks since when this leader has seen each node ready without a change of its state.</summary>
internal sealed class NodeStability
{
    private Dictionary<NodeId, (long Transitions, long SinceMs)> _ready = [];

    /// <summary>Returns the nodes that have been ready for the given time.</summary>
    public HashSet<NodeId> Observe(ClusterState state, long nowMs, long minMs)
    {
        _ready = state
            .Nodes.Active.Where(node => node.State == NodeState.Ready)
            .ToDictionary(
                node => node.Id,
                node =>
                    _ready.TryGetValue(node.Id, out var known) && known.Transitions == node.Transitions && known.SinceMs <= nowMs
                        ? known
                        : (node.Transitions, SinceMs: nowMs)
            );
        return [.. _ready.Where(node => nowMs - node.Value.SinceMs >= minMs).Select(node => node.Key)];
    }
}
