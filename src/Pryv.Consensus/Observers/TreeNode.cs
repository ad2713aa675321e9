namespace Pryv.Consensus.Observers;

/// <summary>A node in the tree along which the cluster state is replicated to observers (nodes outside the Raft group).</summary>
/// <param name="Node">The node's id, which never changes and determines its position in the replication tree.</param>
/// <param name="Address">The address (host:port) at which other nodes reach the node.</param>
/// <param name="Zone">The node's datacenter.</param>
/// <param name="IsMember">
/// Whether the node is a Raft member. All other nodes replicate from a member, directly or through other nodes.
/// </param>
public sealed record TreeNode(string Node, string Address, string Zone, bool IsMember);
