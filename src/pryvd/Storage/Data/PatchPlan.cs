namespace Pryvd.Agent.Data;

/// <summary>The record beside a staging folder whose restore changes only what differs in the data folder.</summary>
/// <param name="Node">The id of the node that has the wanted copy.</param>
/// <param name="Previous">The copy on the standby's node with the data from before the restore, once it exists.</param>
/// <param name="ReplacedAt">Identifies the marker that the restored data gets.</param>
internal sealed record PatchPlan(string Node, string Copy, string? Previous = null, DateTimeOffset? ReplacedAt = null)
{
    public const string Kind = "plan";

    /// <summary>Whether blocks of the data folder differed from the standby's.</summary>
    public bool HasDamage { get; init; }
}
