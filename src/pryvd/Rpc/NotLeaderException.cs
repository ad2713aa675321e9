namespace Pryvd.Rpc;

/// <summary>This node cannot answer as leader right now. The call may be retried with the same request id.</summary>
public sealed class NotLeaderException() : Exception("This node is not the leader, or has just lost leadership.");
