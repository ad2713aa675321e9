namespace Pryvd.Model.Components;

/// <summary>A copy of an instance's data from just before the first process of an update.</summary>
/// <param name="Version">The last version that succeeded, to which the data belongs.</param>
/// <param name="Node">The node that has the copy.</param>
/// <param name="TimeMs">Identifies the copy there. It has no later write.</param>
public sealed record RestorePoint(long Version, NodeId Node, long TimeMs);
