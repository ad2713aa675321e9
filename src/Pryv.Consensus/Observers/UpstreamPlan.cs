namespace Pryv.Consensus.Observers;

/// <summary>
/// Lists the nodes from which an observer may replicate, best first. In each datacenter, the observers are sorted by id and form
/// a tree below the Raft members. An observer uses only Raft members and observers with a lower id, so no cycle can form even if
/// nodes have different lists. With the same list, each hop goes up one level, which keeps paths short.
/// </summary>
public static class UpstreamPlan
{
    /// <summary>
    /// Maximum number of upstream candidates. If this many are unreachable, the problem lies elsewhere and more candidates would
    /// not help.
    /// </summary>
    public const int MaxCandidates = 24;

    private const int MaxOfLevel = 8;

    /// <param name="self">The id of the observer that needs an upstream node.</param>
    /// <param name="zone">The datacenter of the node that is looking for a node to replicate from.</param>
    /// <param name="nodes">
    /// All nodes that could serve as an upstream, according to the observer's copy of the cluster state.
    /// </param>
    /// <param name="leader">The id of the leader, if known. The leader is tried last.</param>
    public static IReadOnlyList<TreeNode> Candidates(
        string self,
        string zone,
        IReadOnlyCollection<TreeNode> nodes,
        string? leader
    )
    {
        var members = nodes
            .Where(n => n.IsMember && n.Node != self)
            .OrderBy(n => Distance(n, zone, leader))
            .ThenByDescending(n => Weight(self, n.Node))
            .ThenBy(n => n.Node, StringComparer.Ordinal)
            .ToList();
        var peers = nodes
            .Where(n => !n.IsMember && n.Zone == zone && Precedes(n.Node, self))
            .OrderBy(n => n.Node, StringComparer.Ordinal)
            .ToList();
        var top = TreeShape.TopWidth(members.Count(m => m.Zone == zone));
        return [.. Above(self, peers, top).Concat(members).Take(MaxCandidates)];
    }

    /// <summary>
    /// Whether one observer may serve as the upstream of another. Requiring a lower id prevents replication cycles.
    /// </summary>
    public static bool Precedes(string upstream, string observer) => string.CompareOrdinal(upstream, observer) < 0;

    /// <summary>
    /// Returns the observers that are closer to the Raft members than this one, starting with its preferred source. Empty if this
    /// observer replicates directly from a member.
    /// </summary>
    private static IEnumerable<TreeNode> Above(string self, List<TreeNode> peers, int top)
    {
        var rank = peers.Count;
        var (level, first, above) = TreeShape.LevelOf(rank, top);
        if (level == 0)
        {
            return [];
        }

        var planned = peers[above + ((rank - first) / TreeShape.PlannedChildren)];
        var sameLevel = peers.Take(first).Skip(above).OrderByDescending(n => Weight(self, n.Node)).Take(MaxOfLevel);
        var higher = peers.Take(above).OrderByDescending(n => Weight(self, n.Node)).Take(MaxOfLevel);
        return sameLevel.Concat(higher).Where(n => n != planned).Prepend(planned);
    }

    /// <summary>
    /// Ranks a Raft member as a source to replicate from; lower is better. Members in the same datacenter come first. On a tie
    /// the leader comes last, because it has other work.
    /// </summary>
    private static int Distance(TreeNode member, string zone, string? leader) =>
        (member.Zone == zone ? 0 : 2) + (member.Node == leader ? 1 : 0);

    /// <summary>
    /// Hashes a pair of node ids (FNV-1a with a final mix) for rendezvous hashing. Observers are thus spread evenly over the
    /// members, and keep their member when other members leave.
    /// </summary>
    private static ulong Weight(string self, string other)
    {
        var hash = 14695981039346656037UL;
        foreach (var character in self)
        {
            hash = (hash ^ character) * 1099511628211UL;
        }

        foreach (var character in other)
        {
            hash = (hash ^ character) * 1099511628211UL;
        }

        hash ^= hash >> 32;
        hash *= 0xd6e8feb86659fd93UL;
        return hash ^ (hash >> 32);
    }
}
