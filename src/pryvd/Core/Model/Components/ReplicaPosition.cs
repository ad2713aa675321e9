namespace Pryvd.Model.Components;

/// <summary>The replication position of one replica, in units defined by the component.</summary>
/// <param name="Generation">The replica's fencing token at the time its position was queried.</param>
/// <param name="Applied">The Raft log index that the node had applied before it asked the replica for its position.</param>
/// <param name="Value">The replication position, or null if the replica could not report one.</param>
public sealed record ReplicaPosition(long Generation, long Applied, long? Value);
