using Pryv.Consensus.Core;

namespace Pryv.Consensus.Replication;

/// <summary>
/// An action that a Raft replica asks its caller to carry out. Persist, InstallSnapshot and Compact must run sequentially in the
/// given order. The same applies to Apply and InstallSnapshot.
/// </summary>
public abstract record ReplicaEffect
{
    /// <summary>Sends a message to another member. The message may be lost, duplicated or delayed.</summary>
    public sealed record Send(Message Message) : ReplicaEffect;

    /// <summary>
    /// Appends to the log and flushes it. The result is <see cref="ReplicaEvent.Persisted"/>. At most one such write is in
    /// progress at a time.
    /// </summary>
    public sealed record Persist(long Batch, HardState? HardState, IReadOnlyList<Entry> Entries) : ReplicaEffect;

    /// <summary>
    /// Applies entries in order, and replies to the local callers that proposed them. The result is
    /// <see cref="ReplicaEvent.Applied"/>.
    /// </summary>
    public sealed record Apply(IReadOnlyList<Entry> Entries, IReadOnlyList<(LogIndex Index, long Token)> Proposals)
        : ReplicaEffect
    {
        /// <param name="results">The state machine's result for each entry, in order.</param>
        public IEnumerable<ProposalDone> Answers(IReadOnlyList<object?> results)
        {
            InvariantException.Require(
                results.Count == Entries.Count,
                $"{Entries.Count} entries up to {Entries[^1].Index} were applied with {results.Count} results"
            );
            return Proposals.Select(p => new ProposalDone(
                p.Token,
                ProposalStatus.Applied,
                p.Index,
                results[(int)(p.Index - Entries[0].Index)],
                null
            ));
        }
    }

    public sealed record ProposalDone(long Token, ProposalStatus Status, LogIndex Index, object? Result, string? Reason)
        : ReplicaEffect;

    /// <summary>
    /// Reports that a linearizable read may now be served from the local state. The index is null if leadership could not be
    /// confirmed.
    /// </summary>
    public sealed record ReadDone(long Token, LogIndex? Index) : ReplicaEffect;

    /// <summary>Makes the state machine durable. The result is <see cref="ReplicaEvent.Checkpointed"/>.</summary>
    public sealed record Checkpoint : ReplicaEffect;

    /// <summary>Drop whole segments of the log up to <paramref name="Index"/>.</summary>
    public sealed record Compact(LogIndex Index) : ReplicaEffect;

    /// <summary>
    /// Takes a snapshot of the state machine. Earlier snapshots may be deleted. The result is
    /// <see cref="ReplicaEvent.SnapshotTaken"/> or <see cref="ReplicaEvent.SnapshotFailed"/>.
    /// </summary>
    public sealed record TakeSnapshot : ReplicaEffect;

    public sealed record LoadChunk(MemberId To, SnapshotMeta Snapshot, long Offset, int Length) : ReplicaEffect;

    /// <summary>
    /// Stores a snapshot chunk. Chunks of earlier snapshots may be deleted. An empty chunk only asks how many bytes are stored.
    /// The result is <see cref="ReplicaEvent.ChunkStored"/>.
    /// </summary>
    public sealed record StoreChunk(SnapshotMeta Snapshot, long Offset, ReadOnlyMemory<byte> Data) : ReplicaEffect;

    /// <summary>
    /// Replaces the state machine with the received snapshot, and restarts the log at the snapshot's position. The result is
    /// <see cref="ReplicaEvent.SnapshotInstalled"/>.
    /// </summary>
    public sealed record InstallSnapshot(SnapshotMeta Snapshot) : ReplicaEffect;
}
