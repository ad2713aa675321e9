namespace Pryvd.Model.Components;

/// <summary>
/// The status of a standby, as reported by the standby node. It changes with every copy round, so it is not replicated.
/// </summary>
/// <param name="SnapshotTimeMs">Cluster time at which the home had the contents of the copy, or 0 until a copy is complete.</param>
/// <param name="PausedMs">How long the instance was paused for the last round, or 0 if no pause was needed.</param>
/// <param name="Error">Why the last round produced no newer copy, or empty if it succeeded.</param>
public sealed record StandbyCopy(long SnapshotTimeMs, int PausedMs, string Error)
{
    public bool IsComplete => SnapshotTimeMs > 0;

    /// <summary>The <see cref="Copies.DataHistory.Lineage"/> under which the copy was made.</summary>
    public long Lineage { get; init; }

    /// <summary>The <see cref="Copies.DataHistory.StandbyTerm"/> in which the copy was made.</summary>
    public long Term { get; init; }

    /// <summary>The copy from before an update, or null.</summary>
    public PreUpdateSnapshot? PreUpdate { get; init; }
}

/// <summary>A copy taken just before an instance got a new version. Later rounds do not change it.</summary>
/// <param name="Version">The new version of the component.</param>
/// <param name="SnapshotTimeMs">Cluster time at which the home had the contents of the copy.</param>
public sealed record PreUpdateSnapshot(long Version, long SnapshotTimeMs);
