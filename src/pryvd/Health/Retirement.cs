using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Health;

/// <summary>Which dead nodes are gone for good, by the policy <c>pryvd.retire_after_minutes</c> (M10), and what speaks against retiring one.</summary>
public static class Retirement
{
    /// <summary>
    /// However long a node was dead by the cluster's time, this leader must have missed it for so long itself: clocks jump when all machines of a site
    /// were suspended.
    /// </summary>
    private static readonly TimeSpan LeastMissed = TimeSpan.FromMinutes(10);

    /// <param name="afterMinutes">The policy; 0 for never.</param>
    /// <param name="dead">For how long the node was dead, by the cluster's time.</param>
    /// <param name="missed">For how long this leader has heard nothing of it.</param>
    public static bool IsDue(int afterMinutes, TimeSpan dead, TimeSpan missed)
    {
        var after = TimeSpan.FromMinutes(afterMinutes);
        return afterMinutes > 0 && missed >= (after < LeastMissed ? after : LeastMissed) && (dead > missed ? dead : missed) >= after;
    }

    /// <summary>Why the node is not retired; null when nothing speaks against it.</summary>
    /// <param name="state">The cluster.</param>
    /// <param name="node">A dead node.</param>
    /// <param name="votes">Whether its member still votes: no other could take its place.</param>
    public static string? Obstacle(ClusterState state, Node node, bool votes)
    {
        var watched = Judge.Watched(state).ToList();
        if (Judge.AreMany(watched.Count(other => other.IsSilent), watched.Count))
        {
            return "too many nodes are silent: the fault may be the network's. Decommission those that are gone";
        }

        if (votes)
        {
            return "it votes, and no other node has taken its place. Add a node, or decommission this one";
        }

        var homes = state.Running.Assignments.On(node.Id).Where(item => item is { HomeMade: true, Spec: { KeepsData: true, OnEachNode: false }, Role: not InstanceRole.Follower }).Select(item => item.Instance)
            .Union(CopyPolicy.LastCopiesOn(state, node.Id).Where(copy => copy.Kind != LastCopyKind.Deleted).Select(copy => copy.Instance))
            .Select(instance => instance.ToString()).Order(StringComparer.Ordinal).ToList();
        return homes.Count == 0 ? null : $"it has the data of {string.Join(", ", homes.Take(10))}{(homes.Count > 10 ? $" and {homes.Count - 10} more" : "")}. Decommission it if that data is not needed";
    }
}
