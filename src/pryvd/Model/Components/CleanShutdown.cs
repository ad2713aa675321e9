namespace Pryvd.Model.Components;

/// <summary>
/// Queries about a clean machine shutdown. In a clean shutdown, the node stops its instances and then updates the standby copies
/// of their data one last time.
/// </summary>
public static class CleanShutdown
{
    private const uint FinalSyncCommandVersion = 5;

    /// <summary>
    /// Returns the cluster time at which a machine shutdown stopped the instance, or null if no shutdown stopped the instance.
    /// </summary>
    public static long? StoppedAtMs(ClusterState state, Assignment assignment)
    {
        // An instance that should be running but is reported as stopped was stopped by a machine shutdown. A status that is older
        // than the assignment is ignored, because it belongs to an earlier assignment.
        var status = state.Running.StatusOf(assignment);
        var isShutDown = assignment.Wanted && status is { State: InstanceState.Stopped } && status.Changed > assignment.Changed;
        return isShutDown ? state.PastMs(status!.SinceMs) : null;
    }

    /// <summary>
    /// Returns true if the machine was shut down but its last writes did not reach the standby copy of the instance's data. In
    /// that case there is no automatic failover.
    /// </summary>
    public static bool LacksLastWrites(ClusterState state, Assignment assignment, StandbyCopy? copy) =>
        SupportsFinalSync(state, assignment.Node)
        && SupportsFinalSync(state, assignment.Standby)
        && StoppedAtMs(state, assignment) is { } stoppedAtMs
        && (copy?.SnapshotTimeMs ?? 0) < stoppedAtMs;

    /// <summary>
    /// Until 0.6: nodes of release 0.4 do not support the final standby sync at shutdown, so their instances fail over without
    /// it.
    /// </summary>
    private static bool SupportsFinalSync(ClusterState state, NodeId? id) =>
        id is null || state.Nodes.Find(id.Value) is not { CommandVersion: < FinalSyncCommandVersion };
}
