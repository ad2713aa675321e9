namespace Pryvd.Sessions.Observer;

/// <summary>Size limits and timeouts of pull streams.</summary>
internal static class PullLimits
{
    /// <summary>Maximum total size of the entries in one frame. A single entry may exceed it.</summary>
    public const int BatchBytes = 256 << 10;

    public const int ChunkBytes = 256 << 10;

    /// <summary>How long a slow observer may leave frames unread before its stream is closed.</summary>
    public static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(20);

    /// <summary>How often an idle upstream sends a heartbeat.</summary>
    public static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(1);

    /// <summary>An upstream that sends nothing for this long is considered dead.</summary>
    public static readonly TimeSpan UpstreamTimeout = TimeSpan.FromSeconds(3);

    /// <summary>If an upstream has had no leader contact for this long, the observer tries another upstream.</summary>
    public static readonly TimeSpan MaxLeaderContactAge = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Maximum depth of the replication tree; no planned tree is this deep. An observer at this depth waits for a better
    /// upstream.
    /// </summary>
    public const int MaxDepth = 12;

    /// <summary>Maximum number of alternative upstreams listed in a rejection.</summary>
    public const int MaxAlternatives = 8;

    /// <summary>The trailer that lists the alternative upstreams, as ID@ADDRESS,…</summary>
    public const string AlternativesTrailer = "pryvd-upstreams";
}
