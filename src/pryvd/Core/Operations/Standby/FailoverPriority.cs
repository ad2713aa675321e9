using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>Decides when work that can wait leaves the disks and CPUs to an instance that fails over.</summary>
public static class FailoverPriority
{
    private const long MaxStepMs = 60_000;

    /// <summary>
    /// A container without a health check counts as healthy while its program is still starting, so the job ends too early.
    /// </summary>
    private const long WarmUpMs = 10_000;

    /// <summary>Returns the instances that are failing over, or may still be starting after a failover.</summary>
    public static IEnumerable<InstanceId> FindRecovering(ClusterState state, long nowMs) =>
        state
            .Jobs.Values.Where(job => job.Kind == FailoverJob.Kind.Name && IsRecovering(state, job, nowMs))
            .Select(MoveJob.InstanceOf);

    /// <summary>Whether visitors are waiting for an instance that fails over or moves, or may still be starting after that.</summary>
    public static bool IsAnyStarting(ClusterState state, long nowMs) =>
        state.Jobs.Values.Any(job =>
            (job.Kind == FailoverJob.Kind.Name || (job.Kind == MoveJob.Kind.Name && job.Step is "switch" or "start" or "thaw"))
            && IsRecovering(state, job, nowMs)
        );

    private static bool IsRecovering(ClusterState state, Job job, long nowMs)
    {
        var ageMs = nowMs - state.PastMs(job.ChangedMs);
        if (job.IsOpen)
        {
            return ageMs < MaxStepMs;
        }

        return job.State == JobState.Done
            && ageMs < WarmUpMs
            && state.Running.Assignments.Find(MoveJob.InstanceOf(job)) is { } assignment
            && PartAssignments.For(assignment).Any(part => part is { Wanted: true, Spec: { Image: not null, Checks.Count: 0 } });
    }
}
