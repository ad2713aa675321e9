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
    /// Returns true if the machine shut down, or may have, and the standby copy is not known to have the instance's last writes.
    /// There is then no automatic failover.
    /// </summary>
    public static bool LacksLastWrites(ClusterState state, Assignment assignment, StandbyCopy? copy)
    {
        if (assignment.History.Sync.HasAllWrites || !IsPossible(state, assignment))
        {
            return false;
        }

        var status = state.Running.StatusOf(assignment);
        var stoppedAtMs =
            !assignment.Wanted && status is { State: InstanceState.Stopped }
                ? state.PastMs(status.SinceMs)
                : StoppedAtMs(state, assignment);
        return stoppedAtMs is null || (copy?.SnapshotTimeMs ?? 0) < stoppedAtMs;
    }

    /// <summary>Whether the instance's machine may only have been shut down, and then returns with all data.</summary>
    internal static bool IsPossible(ClusterState state, Assignment assignment) =>
        StoppedAtMs(state, assignment) is not null
        || (
            state.Nodes.Find(assignment.Node) is { MayHaveShutDown: true }
            && state.Running.StatusOf(assignment) is not { State: InstanceState.DataLost }
        );

    /// <summary>Completes the sentence "The machine ...".</summary>
    internal static string Describe(ClusterState state, Assignment assignment) =>
        StoppedAtMs(state, assignment) is null ? "may only have been shut down" : "was shut down";
}
