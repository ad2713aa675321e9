namespace Pryvd.Model.Copies;

/// <summary>The replicated history of an instance's data. It outlives a delete or a scale-down.</summary>
public sealed record DataHistory
{
    public static readonly DataHistory None = new();

    /// <summary>
    /// Log index of the last replacement of the data by a restore, a data rollback, adopt or forget-data; 0 if there was none.
    /// Lineages are compared for equality only, because indexes can repeat after the cluster was recovered.
    /// </summary>
    public long Lineage { get; init; }

    /// <summary>Cluster time of that replacement.</summary>
    public long ReplacedMs { get; init; }

    /// <summary>Log index at which the standby node was chosen. A copy that the node kept in an earlier term is stale.</summary>
    public long StandbyTerm { get; init; }

    /// <summary>The previous standby node, until its successor has a complete copy.</summary>
    public NodeId? FormerStandby { get; init; }

    /// <summary>The <see cref="StandbyTerm"/> of <see cref="FormerStandby"/>.</summary>
    public long FormerStandbyTerm { get; init; }

    /// <summary>Cluster time at which the instance was removed, so no copy is newer. 0 while the instance is assigned.</summary>
    public long UsedMs { get; init; }

    public DataHistory WithoutFormerStandby() => this with { FormerStandby = null, FormerStandbyTerm = 0 };

    public DataHistory WithoutStandby() => WithoutFormerStandby() with { StandbyTerm = 0 };
}
