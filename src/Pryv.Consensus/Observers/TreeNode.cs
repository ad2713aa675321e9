namespace Pryv.Consensus.Observers;

/// <summary>
/// A node in the replication tree through which observers (nodes outside the Raft group) receive the cluster state.
/// </summary>
/// <param name="Node">The node's id, which never changes and determines its position in the replication tree.</param>
/// <param name="Address">The address (host:port) at which other nodes reach the node.</param>
/// <param name="Zone">The node's datacenter.</param>
/// <param name="IsMember">Whether the node is a Raft member. Members are the roots of the replication tree.</param>
public sealed record TreeNode(string Node, string Address, string Zone, bool IsMember);
