using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations;

/// <summary>Background copies leave a node's disks and CPUs to an instance that has just arrived, because its visitors are waiting.</summary>
public static class FailoverPriority
{
    private const long MaxYieldMs = 60_000;

    public static bool IsAnyStartingOn(ClusterState state, NodeId node, long nowMs) =>
        state.Running.Assignments.On(node).Any(assignment => IsStarting(state, assignment, nowMs));

    /// <summary>The job that has brought the instance's data ends when the instance serves.</summary>
    public static bool IsStarting(ClusterState state, Assignment assignment, long nowMs) =>
        assignment.Wanted
        && state.Jobs.GetValueOrDefault(assignment.HomeJob) is { IsOpen: true } job
        && nowMs - state.PastMs(job.ChangedMs) < MaxYieldMs;
}
