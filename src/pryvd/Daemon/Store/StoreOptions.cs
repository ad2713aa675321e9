using Pryvd.Commands;

namespace Pryvd.Store;

/// <summary>Options that tests may set. Production uses the defaults.</summary>
public sealed record StoreOptions
{
    /// <summary>
    /// The reply to a request is retained until this many further log entries have been applied. The value must be the same on
    /// all nodes of a cluster.
    /// </summary>
    public long ReplyRetentionEntries { get; init; } = Limits.ReplyRetentionEntries;

    /// <summary>
    /// The write-ahead log is checkpointed when its file exceeds this size, and is then truncated to it.
    /// </summary>
    public long CheckpointBytes { get; init; } = 64L << 20;

    /// <summary>Maximum time that rows wait to be batched with others before they are written.</summary>
    public TimeSpan MaxWriteDelay { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Idle time after which pending rows are written. This ensures that an idle node has no log entries to replay after a crash.
    /// </summary>
    public TimeSpan IdleWriteDelay => MaxWriteDelay / 10;

    /// <summary>
    /// Maximum memory for rows that wait to be written. The batch that is currently being written may use the same amount in
    /// addition. At the limit, the thread that applies log entries blocks.
    /// </summary>
    public long MaxPendingBytes { get; init; } = 16L << 20;

    /// <summary>Called after each step of writing rows, so that tests can simulate a crash there.</summary>
    internal Action<WriteStep>? AfterWrite { get; init; }

    /// <summary>
    /// Called after each step of <see cref="StateStore.InstallSnapshot"/>, so that tests can simulate a crash there.
    /// </summary>
    internal Action<InstallStep>? AfterStep { get; init; }
}

/// <summary>The steps of writing pending rows to disk.</summary>
internal enum WriteStep
{
    Started,
    RowsWritten,
    Committed,
    Checkpointed,
}

/// <summary>The steps of replacing the state with a received snapshot.</summary>
internal enum InstallStep
{
    Verified,
    Moved,
    Switched,
    Closed,
    Reopened,
    Deleted,
}
