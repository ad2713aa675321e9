using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Planning;

/// <summary>
/// Decides which replica may replace a failed primary, and which replicas to wait for, so that no acknowledged write is lost.
/// Failover waits for an unavailable in-sync follower (<see cref="Assignment.InSync"/>), because that follower may have the
/// newest data.
/// </summary>
public static class Succession
{
    /// <summary>The longest delay of a failover for a follower that is not recorded as in sync.</summary>
    private static readonly TimeSpan ReturningTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Whether the replica is running, replicates, and is on a responsive node.</summary>
    public static bool IsAvailable(ClusterState state, Assignment copy) =>
        state.Nodes.Find(copy.Node) is { IsUnresponsive: false, IsRemoved: false }
        && state.Running.IsServing(copy)
        && !ReplicationCheck.IsMissing(state, copy);

    /// <summary>
    /// Returns the followers that were in sync with the primary but whose replication position is currently unknown.
    /// </summary>
    public static IReadOnlyList<Assignment> UnavailableInSync(ClusterState state, Assignment primary) =>
        [
            .. state
                .Running.Assignments.CopiesOf(primary.Instance)
                .Where(copy => copy is { Role: InstanceRole.Follower, InSync: true } && !IsAvailable(state, copy)),
        ];

    /// <summary>
    /// Returns a repairable fault on the node of the primary or of an unavailable in-sync follower, or null. That node may hold
    /// writes that the other replicas lack. They must not be discarded, because they are available again after the repair.
    /// </summary>
    public static NodeCondition? FindNodeCondition(ClusterState state, Assignment primary) =>
        UnavailableInSync(state, primary)
            .Append(primary)
            .Select(copy => state.Nodes.Find(copy.Node))
            .FirstOrDefault(node => node is { MayBeAbandoned: false })
            ?.Condition;

    /// <summary>
    /// Returns the cluster time at which this primary's failover began to wait for other replicas, or null if it is not waiting.
    /// </summary>
    public static long? AwaitedSince(ClusterState state, Assignment primary) =>
        primary.AwaitingMs > 0
        && state.PastMs(primary.AwaitingMs) is var since
        && since >= state.PastMs(state.Running.StatusOf(primary)?.SinceMs ?? 0)
            ? since
            : null;

    /// <summary>Returns the followers that may become the primary, the most up-to-date first.</summary>
    internal static List<ClassifiedInstance> Successors(
        PlanInput input,
        Assignment primary,
        IEnumerable<ClassifiedInstance> withPositionHook
    ) =>
        [
            .. withPositionHook
                .Where(item => PositionOf(input, item) is not null && MaySucceed(input, primary, item.Assignment!))
                .OrderByDescending(item => PositionOf(input, item))
                .ThenBy(item => MachineFaults.Find(input.State.Nodes.Find(item.Assignment!.Node)) is not null)
                .ThenBy(item => item.Instance),
        ];

    /// <summary>
    /// Returns the reason why no replica can take over until other nodes return or an operator acts. Returns null if nothing
    /// blocks the failover.
    /// </summary>
    internal static string? FindBlocker(PlanInput input, Assignment primary, List<ClassifiedInstance> withPositionHook)
    {
        var best = withPositionHook
            .Where(item => PositionOf(input, item) is not null)
            .OrderByDescending(item => PositionOf(input, item))
            .FirstOrDefault();
        if (best is null)
        {
            return $"no other replica can take over: their 'position' hooks fail{DescribeRemedy(input, primary, withPositionHook[0], "anyway")}";
        }

        List<Assignment> missing =
        [
            .. UnavailableInSync(input.State, primary),
            .. withPositionHook
                .Where(item => item.Assignment!.InSync && PositionOf(input, item) is null)
                .Select(item => item.Assignment!),
        ];
        if (missing.Count > 0)
        {
            return $"waiting for {string.Join(" and ", missing.Select(copy => DescribeReplica(input, copy)))}, which may have "
                + $"writes that {best.DisplayName} lacks{DescribeRemedy(input, primary, best, "without them")}";
        }

        return Successors(input, primary, withPositionHook).Count > 0
            ? null
            : $"waiting for {primary.DisplayName}, because {best.DisplayName} {DescribeLag(input, best.Assignment!)}{DescribeRemedy(input, primary, best, "anyway")}";
    }

    /// <summary>
    /// Returns a follower that is starting on a responsive node and is worth a short wait, or null. Without a
    /// <see cref="CommitQuorum"/>, a follower acknowledges writes as soon as it connects, before it is recorded as in sync.
    /// </summary>
    internal static Assignment? FindReturning(PlanInput input, Assignment primary)
    {
        if (
            primary.Spec.IsSynchronous
            || input.State.Nodes.Find(primary.Node) is not { State: NodeState.Dead }
            || input.View.SilenceOf(primary.Node, input.Now) >= input.Timing.Dead + ReturningTimeout
        )
        {
            return null;
        }

        return CommitQuorum
            .FollowersOf(input.Running, primary)
            .Find(copy =>
                copy.Wanted
                && input.State.Nodes.Find(copy.Node) is { IsUnresponsive: false, IsRemoved: false }
                && input.Running.StatusOf(copy)?.State
                    is not (InstanceState.CrashLoop or InstanceState.DataLost or InstanceState.GaveUp)
                && (!IsAvailable(input.State, copy) || input.PositionOf(copy)?.Value is null)
            );
    }

    /// <summary>
    /// Whether the follower has reached the replication position that the primary last reported. If the component reports no
    /// position for its primary, it is enough that the primary is healthy and the follower reports a position.
    /// </summary>
    internal static bool IsCaughtUp(PlanInput input, Assignment primary, Assignment follower)
    {
        var (primaryPosition, followerPosition) = (input.PreviousPositionOf(primary), input.PositionOf(follower));
        return followerPosition is { Value: { } position }
            && followerPosition.Generation == follower.Generation
            && primaryPosition is not null
            && (
                primaryPosition.Value is { } first
                    ? position >= first
                    : input.PositionOf(primary)?.Value is null && input.Running.StatusOf(primary)?.State == InstanceState.Healthy
            );
    }

    private static bool MaySucceed(PlanInput input, Assignment primary, Assignment follower) =>
        primary.Spec.IsSynchronous
            ? follower.InSync && CommitQuorum.HoldersOf(input.Running, primary).Count > 0
            : follower.InSync || IsCaughtUp(input, primary, follower) || IsAheadOfInSync(input, primary, follower);

    /// <summary>A new leader knows no position of a dead primary, so it can only compare the followers.</summary>
    private static bool IsAheadOfInSync(PlanInput input, Assignment primary, Assignment follower) =>
        CommitQuorum
            .FollowersOf(input.Running, primary)
            .Exists(other => other.InSync && input.PositionOf(follower)?.Value > input.PositionOf(other)?.Value);

    private static long? PositionOf(PlanInput input, ClassifiedInstance copy) => input.PositionOf(copy.Assignment!)?.Value;

    private static string DescribeReplica(PlanInput input, Assignment copy)
    {
        var (node, status) = (input.State.Nodes.Find(copy.Node), input.Running.StatusOf(copy));
        string state;
        if (node is null or { IsUnresponsive: true } or { IsRemoved: true })
        {
            state = node?.State.Word() ?? "gone";
        }
        else if (status is null)
        {
            state = "about to start";
        }
        else if (status.State == InstanceState.Healthy)
        {
            state = $"its '{HookNames.Position}' hook fails";
        }
        else
        {
            state = $"{status.State.Word()} for {Age.Format(input.TimeMs - input.State.PastMs(status.SinceMs))}";
        }

        return $"{copy.DisplayName} on node {input.NameOf(copy.Node)} ({state})";
    }

    private static string DescribeLag(PlanInput input, Assignment copy) =>
        copy.SyncMs == 0
            ? "never had a complete copy of the data"
            : $"lacks the writes of the last {Age.Format(input.TimeMs - input.State.PastMs(copy.SyncMs))}";

    private static string DescribeRemedy(PlanInput input, Assignment primary, ClassifiedInstance best, string how) =>
        FindNodeCondition(input.State, primary) is { } condition
            ? $". {condition.Text}"
            : $"; '{Suggestion.Switchover.For(best.Instance.First)} --accept-loss' lets {best.DisplayName} take over {how}";
}
