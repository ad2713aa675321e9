namespace Pryv.Consensus.Observers;

/// <summary>The fan-out limits of the replication tree through which observer nodes receive the cluster state.</summary>
public static class TreeShape
{
    /// <summary>
    /// Maximum number of nodes that the leader adds to the Raft group automatically. Further nodes become observers, which only
    /// copy the state.
    /// </summary>
    public const int Members = 9;

    /// <summary>Maximum number of nodes that may replicate the cluster state from one node.</summary>
    public const int MaxChildren = 32;

    /// <summary>
    /// The target number of non-voting nodes (observers) that replicate from one node. This is half the maximum, so that the
    /// others can take over if one such node fails.
    /// </summary>
    public const int PlannedChildren = 16;

    /// <summary>
    /// Maximum number of observers that replicate from the leader if other Raft members exist. The limit keeps the leader's load
    /// from growing with the cluster.
    /// </summary>
    public const int LeaderChildren = 4;

    /// <summary>
    /// In a datacenter without Raft members, this many nodes replicate from another datacenter. The other nodes there replicate
    /// from them.
    /// </summary>
    public const int RemoteRoots = 2;

    /// <summary>Returns the maximum number of observers that may replicate from a node.</summary>
    /// <param name="leads">Whether the node is the leader.</param>
    /// <param name="members">The number of Raft members, including this node.</param>
    public static int Capacity(bool leads, int members) => leads && members > 1 ? LeaderChildren : MaxChildren;

    /// <summary>
    /// Returns how many observer nodes replicate directly from Raft members. The number is the same whichever member leads, so
    /// that no observer has to switch after an election.
    /// </summary>
    public static int TopWidth(int membersInZone) =>
        membersInZone switch
        {
            0 => RemoteRoots,
            1 => PlannedChildren,
            _ => PlannedChildren * (membersInZone - 1),
        };

    /// <summary>
    /// Returns the level of the replication tree that contains the observer at the given position (rank). Also returns the first
    /// rank of that level and of the level above. Level 0 replicates directly from Raft members.
    /// </summary>
    public static (int Level, int First, int FirstAbove) LevelOf(int rank, int topWidth)
    {
        var (level, first, above, width) = (0, 0, 0, topWidth);
        while (rank >= first + width)
        {
            (level, above, first, width) = (level + 1, first, first + width, width * PlannedChildren);
        }

        return (level, first, above);
    }
}
