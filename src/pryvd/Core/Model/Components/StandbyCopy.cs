namespace Pryvd.Model.Components;

/// <summary>
/// The status of the standby copy of an instance's data, as reported by the node that stores the copy. The status changes with
/// every sync, so it is not replicated.
/// </summary>
/// <param name="SnapshotTimeMs">Cluster time of the data in the standby, or 0 until the first sync completes.</param>
/// <param name="PausedMs">How long the instance was paused for the last sync, or 0 if no pause was needed.</param>
/// <param name="Error">Why the last sync failed, or empty if it succeeded.</param>
public sealed record StandbyCopy(long SnapshotTimeMs, int PausedMs, string Error)
{
    public bool IsComplete => SnapshotTimeMs > 0;

    /// <summary>
    /// The value of <see cref="Copies.DataHistory.Lineage"/> when this copy was synced. If the current value differs, the
    /// instance's data has since been replaced, for example by a restore.
    /// </summary>
    public long Lineage { get; init; }

    /// <summary>
    /// The log index at which the standby node was chosen, as of this copy's sync (<see cref="Copies.DataHistory.StandbyTerm"/>).
    /// </summary>
    public long Term { get; init; }

    /// <summary>Cluster time of the oldest retained snapshot of the standby copy, or 0 if there is none.</summary>
    public long HistoryMs { get; init; }

    /// <summary>Whether a mirrored standby takes no more writes, because its disk is almost full.</summary>
    public bool IsFull { get; init; }

    /// <summary>Whether a mirrored standby has been unable to apply its writes for so long that another node should take it.</summary>
    internal bool IsBroken { get; init; }

    /// <summary>
    /// For a mirrored standby: the last time that the instance's node is known to have recorded on its disk. A mirror advances
    /// without that record, so its own time proves nothing about the age of the disk. Only the standby's node knows this value.
    /// </summary>
    public long? ConfirmedMs { get; init; }

    /// <summary>The data snapshot taken before an update, or null.</summary>
    public PreUpdateSnapshot? PreUpdate { get; init; }
}

/// <summary>A data snapshot taken just before an instance was updated. Later standby syncs do not change the snapshot.</summary>
/// <param name="Version">The new version of the component.</param>
/// <param name="SnapshotTimeMs">Cluster time of the data in the snapshot.</param>
public sealed record PreUpdateSnapshot(long Version, long SnapshotTimeMs);
