using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Schedules jobs that restore the pre-update data after a failed update, for instances with <c>rollback: data</c>. The planner
/// does not change an instance until its data is restored, so the previous version never runs on the newer data.
/// </summary>
public static class DataRollbackScheduler
{
    private static readonly JobField<long?> ForVersion = JobField.OptionalInteger("for_version");

    /// <summary>The instance is down meanwhile, and a first failure is often only the restart of a daemon.</summary>
    private const int FirstRetryMs = 10_000;

    private const int MaxRetryMs = 600_000;

    /// <summary>Whether the job was started for a rollback that an operator has since replaced with one that keeps the data.</summary>
    public static bool IsWaived(Job job, Assignment assignment) =>
        job.Get(ForVersion) is not null && assignment.Rollback.ReturnTo == 0;

    /// <summary>Returns where and when the instance's data was snapshotted before an update, or null if unknown.</summary>
    /// <param name="reported">
    /// The status reported by the node that stores the standby copy. Needed only for snapshots that the state has no
    /// record of.
    /// </param>
    public static (NodeId Node, long MomentMs)? CopyOf(ClusterState state, Assignment assignment, StandbyCopy? reported)
    {
        if (assignment.Rollback.Copy is { } copy)
        {
            return copy.FirstVersion > assignment.Rollback.ReturnTo ? (copy.Node, copy.SnapshotTimeMs) : null;
        }

        return
            reported?.PreUpdate is { } preUpdate
            && (assignment.Rollback.ReturnTo == 0 || IsUnrecordedCopy(state, assignment, preUpdate))
            ? (assignment.Standby ?? assignment.Node, preUpdate.SnapshotTimeMs)
            : null;
    }

    /// <summary>Returns the reason why the pre-update snapshot cannot be restored now, or null if it can be restored.</summary>
    public static string? Obstacle(ClusterState state, Assignment assignment, StandbyCopy? reported)
    {
        if (CopyOf(state, assignment, reported) is not { } copy)
        {
            return "there is no pre-update snapshot, or the data was replaced after the snapshot was taken";
        }

        var node = state.Nodes.Find(copy.Node);
        return node is { IsRemoved: false, IsUnresponsive: false }
            ? null
            : $"node {node?.Name ?? copy.Node.Value}, which stores the pre-update snapshot, is down";
    }

    /// <summary>
    /// Returns the instance's latest job if that job was a failed or cancelled data rollback for the current component version.
    /// </summary>
    public static Job? LastFailure(ClusterState state, Component component, Assignment assignment) =>
        JobsOf(state, assignment).LastOrDefault() is { State: JobState.Failed or JobState.Cancelled } job
        && job.Get(ForVersion) == component.Version
            ? job
            : null;

    /// <summary>
    /// Whether the snapshot that a node reported was taken just before the update that is being rolled back. A node may also
    /// report a snapshot from an earlier update.
    /// </summary>
    private static bool IsUnrecordedCopy(ClusterState state, Assignment assignment, PreUpdateSnapshot preUpdate) =>
        preUpdate.Version == DataRollbacks.DataVersionOf(assignment)
        && preUpdate.SnapshotTimeMs >= assignment.History.ReplacedMs
        && state.Running.Versions.Find(assignment.Instance.Component, assignment.Rollback.ReturnTo) is { } target
        && DataRollbacks.RunsSame(state, preUpdate.Version - 1, target.Spec);

    /// <summary>Returns the restore jobs to start now.</summary>
    public static IEnumerable<Job> Due(ClusterState state, Func<Assignment, StandbyCopy?> copyOf, long nowMs)
    {
        foreach (var assignment in state.Running.Assignments.All.Where(item => item.Rollback.ReturnTo > 0))
        {
            var component = state.Running.Components[assignment.Instance.Component];
            var isWanted = component is { Deleting: false, Update.IsPaused: false } && component.Spec.Has(assignment.Instance);
            var isPossible =
                state.Nodes.Find(assignment.Node) is { IsRemoved: false, IsUnresponsive: false }
                && JobRules.OpenJobOn(state, assignment.Instance) is null
                && Obstacle(state, assignment, copyOf(assignment)) is null;
            var attempts = JobsOf(state, assignment).Count(job => job.Get(ForVersion) == component.Version);
            var retryAtMs = LastFailure(state, component, assignment) is { } failure
                ? state.PastMs(failure.ChangedMs)
                    + (failure.State == JobState.Cancelled ? MaxRetryMs : Backoff.Delay(attempts, FirstRetryMs, MaxRetryMs))
                : 0;
            if (isWanted && isPossible && nowMs >= retryAtMs)
            {
                yield return RestoreJob
                    .Create([assignment.Instance], new PreUpdateSource(), isTest: false)
                    .With(ForVersion, component.Version);
            }
        }
    }

    private static IEnumerable<Job> JobsOf(ClusterState state, Assignment assignment)
    {
        var subject = JobRules.SubjectOf(assignment.Instance);
        return state.Jobs.Values.Where(job => job.Subjects.Contains(subject));
    }
}
