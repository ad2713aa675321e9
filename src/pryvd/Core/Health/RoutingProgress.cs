using Pryvd.Model;

namespace Pryvd.Health;

/// <summary>Finds out how far the proxies and the private network of all nodes have followed the cluster state.</summary>
public static class RoutingProgress
{
    /// <summary>
    /// Returns the node whose routing is most out of date, with the log index that its routing reflects. Returns null if no node
    /// has routing. Nodes that have stopped reporting are ignored, because waiting for them would delay every stop.
    /// </summary>
    public static (Node Node, long Index)? FindSlowest(ClusterState state, ClusterView view, HealthTiming timing, TimeSpan now)
    {
        (Node Node, long Index)? slowest = null;
        foreach (var node in state.Nodes.Active)
        {
            if (node.IsUnresponsive || view.SilenceOf(node.Id, now) >= timing.Dead)
            {
                continue;
            }

            // A new leader must assume that a node is behind until the node has reported.
            var reported = view.Find(node.Id) is { } known ? known.RoutingIndex : 0;
            if (reported is { } index && (slowest is null || index < slowest.Value.Index))
            {
                slowest = (node, index);
            }
        }

        return slowest;
    }
}
