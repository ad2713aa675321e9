using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Moves an instance back to its former machine if a failover could not start it. The move takes the present data along, so the
/// old copy never starts.
/// </summary>
internal static class FailoverReturns
{
    private const int MaxAttempts = 3;
    private const long RetryDelayMs = 30_000;

    private static readonly JobField<long> Failover = JobField.Integer("returns_from_job");

    public static IEnumerable<Job> Due(ClusterState state, long timeMs) =>
        from job in state.Jobs.Values
        where job.State == JobState.Failed
        let failover = FailoverJob.FailoverOf(job)
        where failover is not null
        let assignment = state.Running.Assignments.Find(failover.Instance)
        where assignment is not null && IsStillDown(state, assignment, job)
        where state.Nodes.FindActive(failover.From) is { State: NodeState.Ready, Cordoned: false }
        where JobRules.OpenJobOn(state, failover.Instance) is null && IsAttemptDue(state, job, timeMs)
        select MoveJob.Create(failover.Instance, failover.From).With(Job.Force, true).With(Failover, job.Id);

    /// <summary>An operator who has deployed, restarted or stopped the instance since has taken over.</summary>
    private static bool IsStillDown(ClusterState state, Assignment assignment, Job failover) =>
        assignment.HomeJob == failover.Id
        && assignment.Wanted
        && assignment.Restart == 0
        && state.Running.Components[assignment.Instance.Component].Changed < failover.Changed
        && !state.Running.IsServing(assignment)
        && state.Running.StatusOf(assignment) is { State: not InstanceState.DataLost } status
        && (status.State == InstanceState.CrashLoop || status.SinceMs <= failover.ChangedMs);

    private static bool IsAttemptDue(ClusterState state, Job failover, long timeMs)
    {
        var attempts = state.Jobs.Values.Where(job => job.Get(Failover) == failover.Id).ToList();
        return attempts.Count < MaxAttempts
            && attempts.TrueForAll(job =>
                job.State != JobState.Cancelled && timeMs - state.PastMs(job.ChangedMs) >= RetryDelayMs
            );
    }
}
