namespace Pryvd.Model.Components;

/// <summary>What a node says of a standby that it keeps. It changes with each round, so nothing of it is replicated.</summary>
/// <param name="MomentMs">The copy is the home as it was then, in the cluster's time. 0 while none is whole yet.</param>
/// <param name="HeldMs">For how long the instance stood still for the last round; 0 where that was not needed.</param>
/// <param name="Problem">Why the last round made no newer copy, in words for people; empty when it did.</param>
public sealed record StandbyCopy(long MomentMs, int HeldMs, string Problem)
{
    public bool IsWhole => MomentMs > 0;

    /// <summary>The <see cref="Copies.DataHistory.Lineage"/> under which the copy was made.</summary>
    public long Lineage { get; init; }

    /// <summary>The <see cref="Copies.DataHistory.StandbyTerm"/> in which the copy was made.</summary>
    public long Term { get; init; }

    /// <summary>The copy from before an update; null for none.</summary>
    public KeptCopy? Kept { get; init; }
}

/// <summary>A copy that no round changes, because it was made just before an instance got a new version.</summary>
/// <param name="Version">That new one, of the component.</param>
/// <param name="MomentMs">As of a standby.</param>
public sealed record KeptCopy(long Version, long MomentMs);
