namespace Pryvd.Model.Components;

/// <summary>The replication position of a copy of an instance, in the component's own units.</summary>
/// <param name="Generation">The copy's generation when it was queried.</param>
/// <param name="Applied">The node's applied index before the query.</param>
/// <param name="Value">Null if the copy could not report a position.</param>
public sealed record ReplicaPosition(long Generation, long Applied, long? Value);
