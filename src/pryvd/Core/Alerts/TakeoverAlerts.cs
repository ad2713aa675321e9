using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Planning;

namespace Pryvd.Alerts;

/// <summary>
/// Reports instances that accept no writes because a failover or the start of their primary is blocked: an unavailable replica
/// may contain newer data than the running replicas.
/// </summary>
internal static class TakeoverAlerts
{
    /// <summary>After a power failure, a primary usually waits a few seconds for a follower that is starting too.</summary>
    private const long StartGraceMs = 20_000;

    /// <param name="nowMs">The cluster time.</param>
    public static IEnumerable<Notice> Collect(ClusterState state, long nowMs) =>
        from assignment in state.Running.Assignments.All
        where assignment is { Role: InstanceRole.Primary, Wanted: true }
        let text = Describe(state, assignment, nowMs)
        where text is not null
        select new Notice(AlertCode.FailoverBlocked, $"instance/{assignment.Instance.First}", text)
        {
            IsOutage = true,
            SinceMs = Succession.AwaitedSince(state, assignment) is null
                ? StatusSinceMs(state, assignment)
                : assignment.AwaitingMs,
        };

    /// <summary>
    /// Explains why the instance is blocked. Returns null if the instance is not waiting for an unavailable replica.
    /// </summary>
    public static string? Describe(ClusterState state, Assignment primary, long nowMs)
    {
        if (CommitQuorum.AwaitedAtStart(state, primary) is [_, ..] holders)
        {
            return nowMs - StatusSinceMs(state, primary) < StartGraceMs ? null : DescribeStart(state, primary, holders);
        }

        if (Succession.AwaitedSince(state, primary) is { } since)
        {
            return DescribeFailover(state, primary, since, nowMs);
        }

        return IsCrashingWithoutSuccessor(state, primary)
            ? DescribeFailover(state, primary, StatusSinceMs(state, primary), nowMs)
            : null;
    }

    private static long StatusSinceMs(ClusterState state, Assignment primary) =>
        state.PastMs(state.Running.StatusOf(primary)?.SinceMs ?? 0);

    /// <summary>A primary whose disk lacks commits does not start, even if no follower is known to have all of them.</summary>
    private static bool IsCrashingWithoutSuccessor(ClusterState state, Assignment primary) =>
        primary.Spec.IsSynchronous
        && state.Running.StatusOf(primary)?.State == InstanceState.CrashLoop
        && CommitQuorum.FollowersOf(state.Running, primary).Exists(copy => Succession.IsAvailable(state, copy))
        && (CommitQuorum.HoldersOf(state.Running, primary).Count == 0 || Succession.UnavailableInSync(state, primary).Count > 0);

    private static string DescribeStart(ClusterState state, Assignment primary, List<Assignment> holders)
    {
        var awaited = string.Join(" or ", holders.Select(copy => $"{copy.DisplayName} on {state.Nodes.Find(copy.Node)?.Name}"));
        var node = state.Nodes.Find(primary.Node)?.Name;
        return $"{state.NameOf(primary.Instance.First)} accepts no writes: after a restart of {node}, it waits for {awaited} to confirm that "
            + $"{node} has every commit. '{Suggestion.Switchover.For(primary.Instance.First)} --accept-loss' continues without "
            + $"that. This loses nothing unless the disk of {node} was reset to an older image; it then loses the commits since.";
    }

    private static string DescribeFailover(ClusterState state, Assignment primary, long since, long nowMs)
    {
        var awaited = string.Join(
            " or ",
            Succession
                .UnavailableInSync(state, primary)
                .Append(primary)
                .Select(copy => $"{copy.DisplayName} on {state.Nodes.Find(copy.Node)?.Name}")
        );
        var successor = state
            .Running.Assignments.CopiesOf(primary.Instance)
            .Where(copy => copy.Role == InstanceRole.Follower && Succession.IsAvailable(state, copy))
            .OrderByDescending(copy => copy.InSync)
            .ThenByDescending(copy => copy.SyncMs)
            .FirstOrDefault();
        var waits =
            $"{state.NameOf(primary.Instance.First)} has accepted no writes for {Age.Format(nowMs - since)}: it waits for {awaited}";
        return successor is null
            ? $"{waits}, because no other replica is healthy."
            : $"{waits}, which may have writes that {successor.DisplayName} has not received. "
                + (
                    Succession.FindNodeCondition(state, primary) is { } condition
                        ? condition.Text
                        : $"'{Suggestion.Switchover.For(primary.Instance.First)} --accept-loss' lets "
                            + $"{successor.DisplayName} take over and loses {Loss(state, successor, nowMs)}; "
                            + $"'{Suggestion.Explain.For(primary)}' shows details."
                );
    }

    private static string Loss(ClusterState state, Assignment successor, long nowMs)
    {
        if (successor.InSync)
        {
            return "those writes";
        }

        return successor.SyncMs == 0
            ? "all writes that it has not replicated yet"
            : $"the writes since the replica fell behind, {Age.Format(nowMs - state.PastMs(successor.SyncMs))} ago";
    }
}
