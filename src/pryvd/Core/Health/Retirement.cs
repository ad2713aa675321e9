using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Health;

/// <summary>
/// Decides whether a dead node can be removed from the cluster permanently (setting <c>pryvd.retire_after_minutes</c>).
/// </summary>
public static class Retirement
{
    /// <summary>
    /// A leader removes a dead node only after it has itself seen the node stay silent for this long. The cluster time alone is
    /// unreliable, because it jumps forward when all machines resume from suspend.
    /// </summary>
    private static readonly TimeSpan MinObservedSilence = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Returns the setting that controls when a dead node is removed from the cluster. If the node has also vanished from its
    /// discovery source, a second setting applies, and the shorter of the two wins.
    /// </summary>
    public static SettingRule PolicyFor(ClusterState state, Node node)
    {
        var forAll = state.Settings.RetireAfterMinutes;
        var forMissing = SettingRule.RetireMissingAfterMinutes.Read(state.Vars);
        var isSooner = forMissing > 0 && (forAll == 0 || forMissing < forAll);
        return isSooner && FailureDetector.IsUnlisted(state, node)
            ? SettingRule.RetireMissingAfterMinutes
            : SettingRule.RetireAfterMinutes;
    }

    /// <param name="afterMinutes">Minutes after which a dead node is removed from the cluster, or 0 to never remove it.</param>
    /// <param name="dead">How long the node has been dead, by the cluster time.</param>
    /// <param name="missed">How long this leader has had no report from the node.</param>
    public static bool IsDue(int afterMinutes, TimeSpan dead, TimeSpan missed)
    {
        var after = TimeSpan.FromMinutes(afterMinutes);
        return afterMinutes > 0
            && missed >= (after < MinObservedSilence ? after : MinObservedSilence)
            && (dead > missed ? dead : missed) >= after;
    }

    /// <summary>Returns the reason why the dead node cannot be removed from the cluster, or null if it can.</summary>
    /// <param name="votes">Whether the node is still a Raft voter because no other node could replace it.</param>
    public static string? Obstacle(ClusterState state, Node node, bool votes)
    {
        if (!FailureDetector.IsUnlisted(state, node) && MayBeNetworkFailure(state))
        {
            return "too many nodes are unresponsive, which may indicate a network failure. Decommission the nodes that are permanently lost";
        }

        if (votes)
        {
            return "the node is a voter, and no other node has replaced it. Add a node, or decommission the dead node";
        }

        var homes = state
            .Running.Assignments.On(node.Id)
            .Where(item =>
                item is { HomeMade: true, Spec: { KeepsData: true, OnEachNode: false }, Role: not InstanceRole.Follower }
            )
            .Select(item => item.Instance)
            .Union(
                CopyPolicy
                    .LastCopiesOn(state, node.Id)
                    .Where(copy => copy.Kind != LastCopyKind.Deleted)
                    .Select(copy => copy.Instance)
            )
            .Select(instance => instance.ToString())
            .Order(StringComparer.Ordinal)
            .ToList();
        return homes.Count == 0
            ? null
            : "the node has the data of "
                + $"{string.Join(", ", homes.Take(10))}{(homes.Count > 10 ? $" and {homes.Count - 10} more" : "")}. "
                + "Decommission the node if that data is not needed";
    }

    private static bool MayBeNetworkFailure(ClusterState state)
    {
        var expected = FailureDetector
            .Watched(state)
            .Where(node => !node.IsUnresponsive || !FailureDetector.IsUnlisted(state, node))
            .ToList();
        return FailureDetector.AreMany(expected.Count(node => node.IsUnresponsive), expected.Count);
    }
}
