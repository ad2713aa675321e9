using Pryv.Consensus.Core;

namespace Pryv.Consensus.Replication;

/// <summary>The settings of a replica.</summary>
public sealed record ReplicaOptions
{
    public RaftOptions Raft { get; init; } = new();

    /// <summary>
    /// The state machine is made durable after this many applied entries. A much smaller number would write values that change
    /// often again and again.
    /// </summary>
    public int CheckpointEntries { get; init; } = 60_000;

    /// <summary>
    /// The state machine is also made durable after this many bytes of entries, because a few large entries can fill the disk
    /// too.
    /// </summary>
    public long CheckpointBytes { get; init; } = 64 << 20;

    /// <summary>
    /// Number of applied entries, of any size, that stay in the log for lagging members. With far fewer, a member could need a
    /// new snapshot right after receiving one.
    /// </summary>
    public int KeepEntries { get; init; } = 20_000;

    /// <summary>Maximum number of snapshot bytes in one message.</summary>
    public int ChunkBytes { get; init; } = 512 * 1024;

    /// <summary>How many members are sent a snapshot at the same time.</summary>
    public int MaxSnapshotReceivers { get; init; } = 4;

    /// <summary>A piece of a snapshot is sent again after this many ticks without an answer.</summary>
    public int ChunkRetryTicks { get; init; } = 200;

    /// <summary>Number of ticks to wait before retrying a failed attempt to take a snapshot.</summary>
    public int SnapshotPauseTicks { get; init; } = 500;

    /// <summary>
    /// The disk counts as hung if a log write takes this many election timeouts. A leader then transfers its leadership, and the
    /// member starts no election until the write has finished.
    /// </summary>
    public int StalledElections { get; init; } = 5;

    /// <summary>
    /// Maximum number of batches of committed entries that may be waiting for the state machine at the same time.
    /// </summary>
    public int MaxAppliesUnderWay { get; init; } = 2;

    /// <summary>Interval in ticks between two runs of automatic voter management (autopilot).</summary>
    public int AutopilotTicks { get; init; } = 25;
}
