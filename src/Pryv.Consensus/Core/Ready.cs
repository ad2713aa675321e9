namespace Pryv.Consensus.Core;

/// <summary>
/// The work that the Raft core asks its caller to carry out. <see cref="Messages"/> may be sent immediately, and
/// <see cref="Committed"/> may be applied. <see cref="HardState"/> and <see cref="Entries"/> must be written to disk. Only after
/// that write may the caller send <see cref="MessagesAfterPersist"/> and call <see cref="RaftCore.Persisted"/>.
/// </summary>
/// <param name="HardState">The term, vote and commit index to persist, or null if they have not changed.</param>
/// <param name="Entries">The entries to append to the log. They may overwrite existing entries.</param>
/// <param name="Messages">The messages that may be sent immediately.</param>
/// <param name="MessagesAfterPersist">
/// The messages to send once all writes requested so far are durable. A message addressed to this member is passed back to its
/// own Raft core.
/// </param>
/// <param name="Committed">The committed entries to apply, in order. All of them are already on this member's disk.</param>
/// <param name="Reads">Reads that may be answered once <see cref="ReadOutcome.Index"/> is applied, or that failed.</param>
/// <param name="Chunks">The snapshot chunks received from the current leader. The caller must store and acknowledge them.</param>
/// <param name="SnapshotsWanted">The members that are so far behind that they need a snapshot.</param>
public sealed record Ready(
    HardState? HardState,
    IReadOnlyList<Entry> Entries,
    IReadOnlyList<Message> Messages,
    IReadOnlyList<Message> MessagesAfterPersist,
    IReadOnlyList<Entry> Committed,
    IReadOnlyList<ReadOutcome> Reads,
    IReadOnlyList<Message.SnapshotChunk> Chunks,
    IReadOnlyList<MemberId> SnapshotsWanted
)
{
    /// <summary>Whether a disk write must finish before <see cref="MessagesAfterPersist"/> may be sent.</summary>
    public bool MustPersist => HardState is not null || Entries.Count > 0;
}

/// <summary>
/// The result of a read request. The read is linearizable once the log is applied up to <paramref name="Index"/>. The index is
/// null if leadership could not be confirmed.
/// </summary>
public readonly record struct ReadOutcome(long Id, LogIndex? Index);
