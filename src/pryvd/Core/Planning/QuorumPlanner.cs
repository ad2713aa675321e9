using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// Changes the <see cref="CommitQuorum"/> of synchronous replicas in two steps. The first tells the primary which followers to
/// wait for. The second records them as the holders, once they have reached a position that the primary reported under that rule.
/// </summary>
internal static class QuorumPlanner
{
    /// <summary>How long commits keep waiting for a follower that is restarting or turning to a new primary.</summary>
    private const long StartGraceMs = 10_000;

    /// <summary>How long commits wait for followers that never confirm a position.</summary>
    private const long ConfirmTimeoutMs = 30_000;

    public static void Plan(PlanBuilder builder)
    {
        var input = builder.Input;
        foreach (var item in builder.Instances)
        {
            if (item.Assignment is not { Role: InstanceRole.Primary, Spec.IsSynchronous: true } primary)
            {
                continue;
            }

            if (!InSyncPlanner.IsAvailable(input, primary))
            {
                // A new primary needs its holders as soon as it is healthy, and its status alone would not run the planner.
                if (primary.Wanted && primary.Quorum.Holders != primary.Quorum.Awaited)
                {
                    builder.Watch();
                }

                continue;
            }

            var followers = CommitQuorum.FollowersOf(input.Running, primary);
            var next = Next(input, primary, followers);
            if (next != primary.Quorum)
            {
                builder.SetQuorum(item, next, Describe(followers, next));
            }
            else if (
                next.Holders != next.Awaited
                || followers.Exists(copy => copy.InSync != InSyncPlanner.IsAvailable(input, copy))
            )
            {
                builder.Watch();
            }
        }
    }

    /// <summary>Whether all replicas of the instance work and all followers are holders, so that no step needs a position.</summary>
    public static bool IsSettled(ClusterState state, Assignment replica) =>
        state.Running.Assignments.PrimaryOf(replica.Instance) is { Spec.IsSynchronous: true } primary
        && primary.Quorum.Holders == primary.Quorum.Awaited
        && primary.Quorum.Holders == CommitQuorum.SetOf(CommitQuorum.FollowersOf(state.Running, primary))
        && state.Running.Assignments.CopiesOf(replica.Instance).All(copy => copy.Wanted && Succession.IsAvailable(state, copy));

    private static CommitQuorum Next(PlanInput input, Assignment primary, List<Assignment> followers)
    {
        var current = primary.Quorum with { Holders = CommitQuorum.SetOf(CommitQuorum.HoldersOf(input.Running, primary)) };
        if (current != primary.Quorum)
        {
            return current;
        }

        var chosen = followers.FindAll(copy =>
            !MajorUpdates.IsLeftBehind(input.Running, primary, copy)
            && (CommitQuorum.Contains(current.Awaited, copy) ? Stays(input, primary, copy) : HasCaughtUp(input, primary, copy))
        );
        var awaited = CommitQuorum.SetOf(chosen);
        if (awaited != current.Awaited)
        {
            // Until the primary applies the change, followers of both the old and the new set acknowledge commits.
            return current with
            {
                Awaited = awaited,
                Holders = awaited == 0 || current.Holders == 0 ? 0 : current.Holders | awaited,
            };
        }

        return chosen.Exists(copy => HasCaughtUp(input, primary, copy)) ? current with { Holders = awaited } : current;
    }

    private static bool HasCaughtUp(PlanInput input, Assignment primary, Assignment copy) =>
        InSyncPlanner.IsAvailable(input, copy)
        && input.PreviousPositionOf(primary) is { Value: { } confirmed } report
        && report.Applied >= primary.Changed.Value
        && input.PositionOf(copy) is { } own
        && own.Applied >= primary.Changed.Value
        && own.Value >= confirmed;

    private static bool Stays(PlanInput input, Assignment primary, Assignment copy)
    {
        if (InSyncPlanner.FindOutage(input, copy) is not { } outage)
        {
            var isSilent = input.PositionOf(copy) is { Value: null } && input.OldReportOf(copy) is { Value: null };
            var isLate = input.PositionOf(copy)?.Value < input.OldPositionOf(primary);
            return copy.Wanted && !(isLate || (isSilent && AgeMs(input, primary.SyncMs) > ConfirmTimeoutMs));
        }

        // If the primary has failed too, the follower may have commits that are nowhere else.
        if (!(input.PositionOf(primary)?.Applied >= outage.Since.Value))
        {
            return true;
        }

        return input.State.Nodes.Find(copy.Node) is { IsUnresponsive: false, IsRemoved: false }
            && input.Running.StatusOf(copy) is { State: InstanceState.Starting or InstanceState.Pending } status
            && AgeMs(input, status.SinceMs) < StartGraceMs;
    }

    private static long AgeMs(PlanInput input, long sinceMs) => input.TimeMs - input.State.PastMs(sinceMs);

    private static string Describe(List<Assignment> followers, CommitQuorum quorum)
    {
        var awaited = followers.Where(copy => CommitQuorum.Contains(quorum.Awaited, copy)).Select(copy => copy.Instance);
        return quorum.Awaited == 0 ? "the primary has no working follower" : $"commits wait for {string.Join(" or ", awaited)}";
    }
}
