namespace Pryvd.Model.Components;

/// <summary>
/// Queries about a clean machine shutdown. In a clean shutdown, the node stops its instances and then updates the standby copies
/// of their data one last time.
/// </summary>
public static class CleanShutdown
{
    /// <summary>
    /// Returns the cluster time at which the instance was stopped by a machine shutdown, or null if it was not.
    /// </summary>
    public static long? StoppedAtMs(ClusterState state, Assignment assignment)
    {
        // If an instance should run but is reported as stopped, its machine was shut down. A status from before the instance's
        // latest assignment is ignored.
        var status = state.Running.StatusOf(assignment);
        var isShutDown = assignment.Wanted && status is { State: InstanceState.Stopped } && status.Changed > assignment.Changed;
        return isShutDown ? state.PastMs(status!.SinceMs) : null;
    }

    /// <summary>
    /// Returns true if the machine shut down before the instance's last writes reached its standby copy. There is then no
    /// automatic failover.
    /// </summary>
    public static bool LacksLastWrites(ClusterState state, Assignment assignment, StandbyCopy? copy) =>
        !assignment.History.Sync.InSync
        && StoppedAtMs(state, assignment) is { } stoppedAtMs
        && (copy?.SnapshotTimeMs ?? 0) < stoppedAtMs;
}
