namespace Pryvd.Model.Components;

/// <summary>The replication position of one replica, in units defined by the component.</summary>
/// <param name="Generation">The generation (fencing token) of the replica's assignment when its position was queried.</param>
/// <param name="Applied">The Raft log index that the replica's node had applied before the replica was queried.</param>
/// <param name="Value">The replication position, or null if the replica could not report one.</param>
public sealed record ReplicaPosition(long Generation, long Applied, long? Value);
