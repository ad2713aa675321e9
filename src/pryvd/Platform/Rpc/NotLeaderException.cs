namespace Pryvd.Rpc;

/// <summary>
/// Thrown when a call needs the leader and this node cannot act as the leader right now. The call may be retried with the same
/// request id.
/// </summary>
public sealed class NotLeaderException() : Exception("This node is not the leader, or has just lost leadership.");
