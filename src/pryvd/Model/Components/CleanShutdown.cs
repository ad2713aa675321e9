namespace Pryvd.Model.Components;

/// <summary>A machine that shuts down stops its instances and then has their standbys make a last round.</summary>
public static class CleanShutdown
{
    /// <summary>When the instance was stopped by the shutdown of its machine, in cluster time; null if it was not.</summary>
    public static long? StoppedAtMs(ClusterState state, Assignment assignment)
    {
        // Only a shutdown stops an instance that is wanted. An older status is left over from an earlier assignment.
        var status = state.Running.StatusOf(assignment);
        var isShutDown = assignment.Wanted && status is { State: InstanceState.Stopped } && status.Changed > assignment.Changed;
        return isShutDown ? state.PastMs(status!.SinceMs) : null;
    }

    /// <summary>Whether the machine was shut down and the last round did not succeed. No failover starts by itself then.</summary>
    public static bool LacksLastWrites(ClusterState state, Assignment assignment, StandbyCopy? copy) =>
        StoppedAtMs(state, assignment) is { } stoppedAtMs && (copy?.SnapshotTimeMs ?? 0) < stoppedAtMs;
}
