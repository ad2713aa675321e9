namespace Pryv.Consensus.Core;

/// <summary>
/// The Raft settings of one member. Times are in ticks, and the calling application decides how long a tick is.
/// </summary>
public sealed record RaftOptions
{
    /// <summary>Ticks between two heartbeats of a leader.</summary>
    public int HeartbeatTicks { get; init; } = 5;

    /// <summary>
    /// The election timeout in ticks. A follower without a leader starts an election after a random delay of one to two times
    /// this value.
    /// </summary>
    public int ElectionTicks { get; init; } = 30;

    /// <summary>
    /// Ticks after startup until a member without a leader requests pre-votes. A random delay of up to
    /// <see cref="ElectionTicks"/> is added, and a sole voter does not wait at all. A short delay restarts a cluster sooner, and
    /// is safe because pre-votes do not disrupt a working leader. If null, the election timeout applies.
    /// </summary>
    public int? StartTicks { get; init; }

    /// <summary>Maximum size of the entries in one Append message, in bytes.</summary>
    public int MaxAppendBytes { get; init; } = 512 * 1024;

    /// <summary>Maximum number of unacknowledged Append messages per follower.</summary>
    public int MaxInflightMessages { get; init; } = 64;

    /// <summary>
    /// A batch with fewer entries than this is delayed until the follower has answered the message sent earlier in the same tick.
    /// Entries that arrive in the meantime then share one message, flush and reply, which saves most of the CPU time. A new
    /// commit index also waits up to two ticks to be sent together with entries, unless the follower needs it for a read. 0
    /// disables both delays.
    /// </summary>
    public int GatherEntries { get; init; }

    /// <summary>Maximum number of unacknowledged bytes per follower.</summary>
    public int MaxInflightBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>Proposals are refused while the leader holds more than this many uncommitted bytes.</summary>
    public int MaxUncommittedBytes { get; init; } = 32 * 1024 * 1024;

    /// <summary>Maximum number of pending reads. Further reads are rejected.</summary>
    public int MaxPendingReads { get; init; } = 16 * 1024;

    /// <summary>How many bytes of durable entries stay in memory for followers that are nearly up to date.</summary>
    public int CacheBytes { get; init; } = 1024 * 1024;

    /// <summary>Maximum size in bytes of one batch of committed entries that is passed to the state machine.</summary>
    public int MaxApplyBytes { get; init; } = 4 * 1024 * 1024;
}
