namespace Pryvd.Model.Copies;

/// <summary>
/// Records when an instance's data was last replaced and when its standby node was chosen. The record is replicated, and is kept
/// after the instance is deleted or scaled down.
/// </summary>
public sealed record DataHistory
{
    public static readonly DataHistory None = new();

    /// <summary>
    /// Log index at which the instance's data was last replaced, or 0 if never. Data is replaced by a restore, a data rollback,
    /// or the commands adopt and forget-data. Compare these values for equality only, because log indexes can repeat after a
    /// cluster recovery.
    /// </summary>
    public long Lineage { get; init; }

    /// <summary>Cluster time at which the instance's data was last replaced.</summary>
    public long ReplacedMs { get; init; }

    /// <summary>
    /// Log index at which the current standby node was chosen. A standby copy that was synced while this property had an earlier
    /// value is stale.
    /// </summary>
    public long StandbyTerm { get; init; }

    /// <summary>
    /// The node that stored the standby copy before the current one was chosen. Set only until the new node has completed its
    /// first sync.
    /// </summary>
    public NodeId? PreviousStandby { get; init; }

    /// <summary>
    /// The log index at which <see cref="PreviousStandby"/> was chosen as the standby node (see <see cref="StandbyTerm"/>).
    /// </summary>
    public long PreviousStandbyTerm { get; init; }

    /// <summary>
    /// Cluster time at which the instance was removed, or 0 while it is assigned. No copy of the data can be newer than this
    /// time.
    /// </summary>
    public long UsedMs { get; init; }

    public DataHistory WithoutPreviousStandby() => this with { PreviousStandby = null, PreviousStandbyTerm = 0 };

    public DataHistory WithoutStandby() => WithoutPreviousStandby() with { StandbyTerm = 0 };
}
