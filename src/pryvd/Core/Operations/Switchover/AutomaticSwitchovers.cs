using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Starts a switchover job when a primary must be moved or removed, because its node is draining or the number of replicas was
/// reduced.
/// </summary>
public static class AutomaticSwitchovers
{
    /// <summary>How long to wait before retrying a switchover that failed or was cancelled.</summary>
    private const long RetryDelayMs = 60_000;

    /// <summary>
    /// Whether a switchover is needed and possible: the primary is about to be moved or removed, and a healthy replica that will
    /// remain can take over.
    /// </summary>
    public static bool IsDue(ClusterState state, Assignment assignment) =>
        assignment is { Role: InstanceRole.Primary, Wanted: true }
        && (
            !IsWithinCount(state, assignment)
            || state.Nodes.Find(assignment.Node)?.State == NodeState.Draining
            || IsLastToRestart(state, assignment)
        )
        && !ReplicationCheck.IsMissing(assignment.Spec)
        && state
            .Running.Assignments.CopiesOf(assignment.Instance)
            .Any(copy => copy.Role == InstanceRole.Follower && Stays(state, copy) && state.Running.IsServing(copy));

    /// <summary>
    /// Whether a switchover to another replica is due or in progress. The new primary may not have started yet.
    /// </summary>
    public static bool IsPending(ClusterState state, Assignment assignment) =>
        IsDue(state, assignment) || IsRunning(state, assignment);

    /// <summary>Whether a switchover is in progress, or due without having to wait for another job or a retry.</summary>
    internal static bool IsImminent(ClusterState state, Assignment assignment, long timeMs) =>
        IsRunning(state, assignment) || (IsDue(state, assignment) && !IsBusy(state, assignment, timeMs));

    /// <summary>Returns the jobs that may start now, at most one per component.</summary>
    /// <param name="timeMs">The cluster time.</param>
    public static IEnumerable<Job> Due(ClusterState state, long timeMs) =>
        state
            .Running.Assignments.All.Where(assignment => IsDue(state, assignment) && !IsBusy(state, assignment, timeMs))
            .DistinctBy(assignment => assignment.Instance.Component)
            .Select(assignment =>
                SwitchoverJob
                    .Create(assignment.Instance, OtherReplicas(state, assignment), to: null)
                    .With(DrainMoves.Automatic, true)
            );

    /// <summary>Whether the leader has started the switchover for a reason that is gone, such as a cancelled drain.</summary>
    internal static bool IsOrphaned(ClusterState state, Job job, Assignment primary) =>
        job.Kind == SwitchoverJob.Kind.Name && job.Get(DrainMoves.Automatic) && !IsDue(state, primary);

    /// <summary>Whether a replica is a suitable primary: the replica is not being removed, and its node is ready.</summary>
    public static bool Stays(ClusterState state, Assignment copy) =>
        IsWithinCount(state, copy) && state.Nodes.Find(copy.Node)?.State == NodeState.Ready;

    public static IEnumerable<InstanceId> OtherReplicas(ClusterState state, Assignment assignment) =>
        state
            .Running.Assignments.CopiesOf(assignment.Instance)
            .Select(copy => copy.Instance)
            .Where(copy => copy != assignment.Instance);

    /// <summary>Whether a primary that must be updated or restarted becomes a follower first.</summary>
    public static bool PrecedesRestart(ClusterState state, Assignment assignment) =>
        assignment is { Role: InstanceRole.Primary, Spec.IsSynchronous: true }
        && state.Running.Components[assignment.Instance.Component].Spec.IsSynchronous
        && state.Running.IsServing(assignment)
        && !HasUnreplicatedData(state, assignment)
        && !Model.Postgres.MajorVersions.Differ(assignment.Spec, state.Running.Components[assignment.Instance.Component].Spec)
        && CommitQuorum
            .FollowersOf(state.Running, assignment)
            .Exists(copy => Stays(state, copy) && state.Running.IsServing(copy));

    /// <summary>A restart in place keeps what the followers lack, such as unlogged tables and replication slots.</summary>
    internal static bool HasUnreplicatedData(ClusterState state, Assignment primary) =>
        state
            .Nodes.Find(primary.Node)
            ?.Warnings.Any(warning =>
                warning.Kind == NodeWarningKind.NotReplicated && warning.Subject == $"{primary.Instance.First}"
            ) == true;

    private static bool IsRunning(ClusterState state, Assignment assignment) =>
        assignment.Role != InstanceRole.Alone
        && state.Jobs.Values.Any(job =>
            job.IsOpen && job.Kind == SwitchoverJob.Kind.Name && job.Subjects[0] == JobRules.SubjectOf(assignment.Instance)
        );

    private static bool IsLastToRestart(ClusterState state, Assignment primary) =>
        PrecedesRestart(state, primary)
        && state.Running.Components[primary.Instance.Component] is { Update.IsPaused: false } component
        && NeedsRestart(state, component, primary)
        && CommitQuorum
            .FollowersOf(state.Running, primary)
            .Where(copy => Stays(state, copy))
            .All(copy => state.Running.IsHealthyAndCurrent(copy) && !NeedsRestart(state, component, copy));

    private static bool NeedsRestart(ClusterState state, Component component, Assignment copy) =>
        copy.RunVersion != component.RunVersion
        || copy.IsRestartPending(component)
        || state.Running.StatusOf(copy)?.Reason == StatusReason.RestartAwaited;

    private static bool IsWithinCount(ClusterState state, Assignment copy) =>
        state.Running.Components.GetValueOrDefault(copy.Instance.Component) is { Deleting: false } component
        && component.Spec.Has(copy.Instance);

    private static bool IsBusy(ClusterState state, Assignment assignment, long timeMs)
    {
        var subjects = OtherReplicas(state, assignment).Prepend(assignment.Instance).Select(JobRules.SubjectOf).ToList();
        return state.Jobs.Values.Any(job =>
            (job.IsOpen || (job.State != JobState.Done && timeMs - state.PastMs(job.ChangedMs) < RetryDelayMs))
            && job.Subjects.Any(subjects.Contains)
        );
    }
}
