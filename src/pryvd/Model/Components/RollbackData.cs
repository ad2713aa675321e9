namespace Pryvd.Model.Components;

/// <summary>The replicated record of an instance's data for <c>update: { rollback: data }</c>.</summary>
/// <param name="DataVersion">
/// The run version that last had the data, while the assigned version may not start on it yet; otherwise 0.
/// </param>
/// <param name="Copy">The copy from before the last update; null if there is none.</param>
/// <param name="ReturnTo">The version that was rolled back to, while the data is newer than that version; otherwise 0.</param>
public sealed record RollbackData(long DataVersion, PreUpdateCopy? Copy, long ReturnTo)
{
    public static readonly RollbackData None = new(0, null, 0);

    /// <summary>Whether the data must be copied or brought back before the instance may start.</summary>
    public bool BlocksStart => DataVersion > 0 || ReturnTo > 0;
}

/// <summary>A copy that was made after one version had stopped and before the next one started.</summary>
/// <param name="Node">The node that has it. This need not be the present standby node.</param>
/// <param name="DataVersion">The run version that wrote the data.</param>
/// <param name="FirstVersion">The first version of the component that started after the copy.</param>
/// <param name="LastRunVersion">The last run version that relied on this copy. It differs after a second update.</param>
public sealed record PreUpdateCopy(NodeId Node, long MomentMs, long DataVersion, long FirstVersion, long LastRunVersion)
{
    /// <summary>When the copy replaced the newer data; 0 if it has not. A standby from before then still has the newer data.</summary>
    public long ReturnedMs { get; init; }
}
