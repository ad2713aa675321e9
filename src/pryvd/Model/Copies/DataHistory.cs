namespace Pryvd.Model.Copies;

/// <summary>
/// The replicated history of an instance's data. The history is retained after the instance is deleted or scaled down.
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
    /// Log index at which the current standby node was chosen. Standby data synced under an earlier value is stale.
    /// </summary>
    public long StandbyTerm { get; init; }

    /// <summary>The previous standby node. Set until the new standby node has completed its first sync.</summary>
    public NodeId? PreviousStandby { get; init; }

    /// <summary>The <see cref="StandbyTerm"/> of <see cref="PreviousStandby"/>.</summary>
    public long PreviousStandbyTerm { get; init; }

    /// <summary>
    /// Cluster time at which the instance was removed, or 0 while it is assigned. No copy of the data can be newer than this
    /// time.
    /// </summary>
    public long UsedMs { get; init; }

    public DataHistory WithoutPreviousStandby() => this with { PreviousStandby = null, PreviousStandbyTerm = 0 };

    public DataHistory WithoutStandby() => WithoutPreviousStandby() with { StandbyTerm = 0 };
}
