using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Finds the instances that should now fail over to the standby copy of their data (<c>home: standby</c>). This happens when an
/// instance's node has been unresponsive for too long, or its data has been lost for too long.
/// </summary>
public static class AutomaticFailovers
{
    /// <summary>Maximum number of failovers that start at once. The rest follow shortly after.</summary>
    private const int MaxPerBatch = 20;

    /// <summary>How long to wait before retrying a failover that failed or was cancelled.</summary>
    private const long RetryDelayMs = 30_000;

    /// <param name="silenceOf">Returns the time since the leader last heard from a node.</param>
    /// <param name="copyOf">Returns the reported status of an instance's standby copy, or null if there is none.</param>
    /// <param name="timeMs">The cluster time.</param>
    public static IEnumerable<Assignment> Due(
        ClusterState state,
        Func<NodeId, TimeSpan> silenceOf,
        Func<Assignment, StandbyCopy?> copyOf,
        long timeMs
    ) =>
        state
            .Running.Assignments.All.Where(assignment =>
                assignment is { HomeMade: true, Standby: not null }
                && Standbys.TakesOver(state, assignment)
                && IsWanted(state, assignment)
                && (
                    IsNodeLost(state, assignment, silenceOf(assignment.Node), copyOf(assignment), timeMs)
                    || HasLostData(state, assignment, timeMs)
                )
                && CopyPolicy.MayStartFromStandby(state, assignment, copyOf(assignment), timeMs) == StandbyVerdict.Allowed
                && !CleanShutdown.LacksLastWrites(state, assignment, copyOf(assignment))
                && !StandbyLoss.ExceedsLimit(state, assignment, copyOf(assignment), silenceOf(assignment.Node), timeMs)
                && IsRetryDue(state, assignment, timeMs)
            )
            .Take(MaxPerBatch);

    /// <summary>Creates the failover job that the leader starts automatically.</summary>
    public static Job CreateJob(Assignment assignment) =>
        FailoverJob
            .Create(assignment.Instance, machineOff: false)
            .With(FailoverJob.ByItself, true)
            .With(FailoverJob.WasInSync, assignment.History.Sync.HasAllWrites);

    private static bool IsWanted(ClusterState state, Assignment assignment) =>
        state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is { Stopped: false, Deleting: false } component
        && component.Spec.Has(assignment.Instance)
        && !(
            component.Spec.Schedule is null
            && assignment.RunVersion == component.RunVersion
            && RunOnce.IsDone(assignment, state.Running.StatusOf(assignment))
        );

    private static bool IsNodeLost(ClusterState state, Assignment assignment, TimeSpan silence, StandbyCopy? copy, long timeMs)
    {
        if (state.Nodes.Find(assignment.Node) is not { IsRemoved: false } node)
        {
            return true;
        }

        if (node.State != NodeState.Dead)
        {
            return false;
        }

        var lastWriteMs = StandbyLoss.LastContactMs(state, node.Id, silence, timeMs);
        var sync = assignment.History.Sync;
        var wasCurrent = sync.IsMirrored ? sync.HasAllWrites : lastWriteMs - copy?.SnapshotTimeMs <= Standbys.MaxContinuousLagMs;
        return silence >= DelayOf(state, assignment, wasCurrent);
    }

    private static bool HasLostData(ClusterState state, Assignment assignment, long timeMs) =>
        state.Running.StatusOf(assignment) is { State: InstanceState.DataLost } lost
        && timeMs - state.PastMs(lost.SinceMs)
            >= DelayOf(state, assignment, assignment.History.Sync.HasAllWrites).TotalMilliseconds;

    private static TimeSpan DelayOf(ClusterState state, Assignment assignment, bool isStandbyCurrent) =>
        isStandbyCurrent ? Standbys.ShortestFailoverDelay(state, assignment) : Standbys.FailoverDelay(state, assignment);

    /// <summary>
    /// Whether a failover may start now. It may not while another job works on the instance, unless that job can be aborted.
    /// After a failed attempt, it may start only after a delay.
    /// </summary>
    private static bool IsRetryDue(ClusterState state, Assignment assignment, long timeMs)
    {
        if (JobRules.OpenJobOn(state, assignment.Instance) is not null && JobPreemption.BlockingJob(state, assignment) is null)
        {
            return false;
        }

        var subject = JobRules.SubjectOf(assignment.Instance);
        return state
            .Jobs.Values.Where(job =>
                job.Kind == FailoverJob.Kind.Name && job.Id > assignment.HomeJob && job.Subjects.Contains(subject)
            )
            .All(job => timeMs - state.PastMs(job.ChangedMs) >= RetryDelayMs);
    }
}
