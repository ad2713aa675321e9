namespace Pryvd.Model.Components;

/// <summary>Replicated state used to roll back an instance's data with <c>update: { rollback: data }</c>.</summary>
/// <param name="DataVersion">
/// The component version that last used the data. Nonzero only while the newly assigned version is not yet allowed to start with
/// this data.
/// </param>
/// <param name="Copy">The data snapshot from before the last update, or null.</param>
/// <param name="ReturnTo">The version to roll back to. Nonzero only while the data still has to be rolled back.</param>
public sealed record RollbackData(long DataVersion, PreUpdateCopy? Copy, long ReturnTo)
{
    public static readonly RollbackData None = new(0, null, 0);

    /// <summary>Whether the data must be copied or restored before the instance may start.</summary>
    public bool BlocksStart => DataVersion > 0 || ReturnTo > 0;
}

/// <summary>A snapshot of an instance's data, taken after the old version stopped and before the new version started.</summary>
/// <param name="Node">
/// The node that stores the snapshot. This may differ from the node that currently stores the instance's standby copy.
/// </param>
/// <param name="DataVersion">The version that wrote the data.</param>
/// <param name="FirstVersion">The first version of the component that started after the snapshot.</param>
/// <param name="LastRunVersion">
/// The latest component version that relies on this snapshot for a rollback. The value changes if the component is updated again.
/// </param>
public sealed record PreUpdateCopy(NodeId Node, long SnapshotTimeMs, long DataVersion, long FirstVersion, long LastRunVersion)
{
    /// <summary>
    /// The time at which this snapshot was restored, replacing the data written after the update, or 0. A standby copy that was
    /// synced before this time still contains the replaced data.
    /// </summary>
    public long ReturnedMs { get; init; }
}
