namespace Pryvd.Model.Copies;

/// <summary>
/// Records when an instance's data was last replaced, and when the node for its standby copy was chosen. Replicated, and kept
/// after the instance is removed.
/// </summary>
public sealed record DataHistory
{
    public static readonly DataHistory None = new();

    /// <summary>
    /// The log index at which the instance's data was last replaced (by a restore, a rollback, adopt or forget-data), or 0 if
    /// never. Compare only for equality, because log indexes can repeat after a cluster recovery.
    /// </summary>
    public long Lineage { get; init; }

    /// <summary>Cluster time at which the instance's data was last replaced.</summary>
    public long ReplacedMs { get; init; }

    /// <summary>
    /// Log index at which the current standby node was chosen. A standby copy that was synced under an earlier choice is stale.
    /// </summary>
    public long StandbyTerm { get; init; }

    /// <summary>The previous standby node. Set only until the new standby node has completed its first sync.</summary>
    public NodeId? PreviousStandby { get; init; }

    /// <summary>
    /// The Raft log index at which <see cref="PreviousStandby"/> became the standby node (see <see cref="StandbyTerm"/>).
    /// </summary>
    public long PreviousStandbyTerm { get; init; }

    /// <summary>
    /// Cluster time at which the instance was removed, or 0 while it is assigned. No copy of the data can be newer than this
    /// time.
    /// </summary>
    public long UsedMs { get; init; }

    public StandbySync Sync { get; init; }

    public SpreadAttempts Spread { get; init; }

    /// <summary>Whether a synced standby is being filled for the sake of balance.</summary>
    public bool IsSpreading => PreviousStandby is not null && Spread.Count > 0 && Spread.Term == StandbyTerm;

    public DataHistory OutOfSync() => this with { Sync = Sync.Invalidated() };

    public DataHistory WithoutPreviousStandby() => this with { PreviousStandby = null, PreviousStandbyTerm = 0 };

    public DataHistory WithoutStandby() => WithoutPreviousStandby() with { StandbyTerm = 0 };
}
