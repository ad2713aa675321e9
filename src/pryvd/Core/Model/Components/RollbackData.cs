namespace Pryvd.Model.Components;

/// <summary>Replicated state used to roll back an instance's data with <c>update: { rollback: data }</c>.</summary>
/// <param name="DataVersion">
/// The version that last used the data. Nonzero only while the new version may not start on that data yet.
/// </param>
/// <param name="Copy">The data snapshot from before the last update, or null.</param>
/// <param name="ReturnTo">The version to roll back to. Nonzero only while the data still has to be rolled back.</param>
public sealed record RollbackData(long DataVersion, PreUpdateCopy? Copy, long ReturnTo)
{
    public static readonly RollbackData None = new(0, null, 0);

    /// <summary>
    /// Whether the instance must wait before it starts, because its data must first be snapshotted or rolled back.
    /// </summary>
    public bool BlocksStart => DataVersion > 0 || ReturnTo > 0;
}

/// <summary>A snapshot of an instance's data, taken after the old version stopped and before the new version started.</summary>
/// <param name="Node">
/// The node that stores the snapshot. This may differ from the node that currently stores the instance's standby copy.
/// </param>
/// <param name="DataVersion">The version that wrote the data.</param>
/// <param name="FirstVersion">The first component version that ran after the snapshot was taken.</param>
/// <param name="LastRunVersion">
/// The newest component version whose rollback would restore this snapshot. Changes if the component is updated again.
/// </param>
public sealed record PreUpdateCopy(NodeId Node, long SnapshotTimeMs, long DataVersion, long FirstVersion, long LastRunVersion)
{
    /// <summary>
    /// When this snapshot was restored, or 0 if it was not. A standby copy synced before this time still has the writes that the
    /// restore discarded.
    /// </summary>
    public long ReturnedMs { get; init; }
}
