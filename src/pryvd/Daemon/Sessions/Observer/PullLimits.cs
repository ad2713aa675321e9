namespace Pryvd.Sessions.Observer;

/// <summary>Size limits and timeouts of the streams through which observers replicate the cluster state.</summary>
internal static class PullLimits
{
    /// <summary>Maximum total size of the entries in one frame. A single entry may exceed it.</summary>
    public const int BatchBytes = 256 << 10;

    public const int ChunkBytes = 256 << 10;

    /// <summary>How long a slow observer may leave frames unread before its stream is closed.</summary>
    public static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(20);

    /// <summary>How often an upstream node sends a heartbeat to an observer when there are no entries to send.</summary>
    public static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(1);

    /// <summary>An observer considers its upstream node dead if that node sends nothing for this long.</summary>
    public static readonly TimeSpan UpstreamTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// If the node from which an observer replicates has had no contact with the leader for this long, the observer tries another
    /// node.
    /// </summary>
    public static readonly TimeSpan MaxLeaderContactAge = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Maximum number of replication hops from a Raft member to an observer node. Normal chains are shorter. An observer at this
    /// depth waits for a source that is closer to a member.
    /// </summary>
    public const int MaxDepth = 12;

    /// <summary>Maximum number of alternative upstream nodes that are suggested to a rejected observer.</summary>
    public const int MaxAlternatives = 8;

    /// <summary>Name of the gRPC trailer that lists alternative upstream nodes, as comma-separated ID@ADDRESS entries.</summary>
    public const string AlternativesTrailer = "pryvd-upstreams";
}
