namespace Pryvd.Model.Components;

/// <summary>Queries about the writes that a failover to the standby would lose.</summary>
internal static class StandbyLoss
{
    /// <summary>The component's latest spec counts, because an instance on a dead node receives no update.</summary>
    public static int? MaxMs(ClusterState state, Assignment assignment) =>
        state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is { } component ? MaxMs(component.Spec) : null;

    /// <summary>Returns the loss that a file accepts, or null if it has no limit of its own. An interval accepts that interval.</summary>
    public static int? MaxMs(ComponentSpec spec) => spec.StandbyMaxLossMs ?? (Standbys.IsContinuous(spec) ? 0 : null);

    /// <summary>Whether the standby may lack confirmed writes, and the file accepts no loss.</summary>
    public static bool NeedsDecision(ClusterState state, Assignment assignment) =>
        MaxMs(state, assignment) == 0 && !assignment.History.Sync.HasAllWrites;

    /// <summary>Whether the standby is too far behind to take over by itself.</summary>
    /// <param name="silence">The time since the leader last heard from the instance's node.</param>
    public static bool ExceedsLimit(ClusterState state, Assignment assignment, StandbyCopy? copy, TimeSpan silence, long nowMs)
    {
        if (MaxMs(state, assignment) is not { } maxMs || assignment.History.Sync.HasAllWrites)
        {
            return false;
        }

        var copyMs = copy?.SnapshotTimeMs ?? 0;
        if (CleanShutdown.StoppedAtMs(state, assignment) is { } stoppedMs)
        {
            return stoppedMs - copyMs > maxMs;
        }

        // A node that has gone silent may have written after its last report, so times cannot prove that nothing is lost.
        var lastWriteMs = state.Running.StatusOf(assignment) is { State: InstanceState.DataLost } lost
            ? state.PastMs(lost.SinceMs)
            : LastContactMs(state, assignment.Node, silence, nowMs);
        return maxMs == 0 || lastWriteMs - copyMs > maxMs;
    }

    /// <summary>After a planned stop of the daemon, the instance keeps writing without syncs for the grace period.</summary>
    public static long LastContactMs(ClusterState state, NodeId node, TimeSpan silence, long nowMs) =>
        nowMs - (long)silence.TotalMilliseconds + state.Running.Graces.GetValueOrDefault(node);

    /// <summary>Completes the sentence "The failover loses ...".</summary>
    /// <param name="copy">Null if only the leader knows the standby's age.</param>
    public static string Describe(Assignment assignment, StandbyCopy? copy = null)
    {
        if (assignment.History.Sync.HasAllWrites)
        {
            return assignment.History.Sync.IsGated ? "no confirmed write" : "no flushed write";
        }

        return copy is { IsComplete: true }
            ? $"the writes since {ClusterTimeText.Format(copy.SnapshotTimeMs)}"
            : "the writes that the standby lacks";
    }
}
