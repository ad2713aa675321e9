namespace Pryvd.Model.Components;

/// <summary>The replication position of one replica, in units defined by the component.</summary>
/// <param name="Generation">The replica's generation when it was queried.</param>
/// <param name="Applied">The Raft log index that the replica's node had applied before the replica was queried.</param>
/// <param name="Value">Null if the replica could not report a position.</param>
public sealed record ReplicaPosition(long Generation, long Applied, long? Value);
