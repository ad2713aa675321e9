using Pryv.Consensus.Core;

namespace Pryv.Consensus.Runner;

/// <summary>
/// The state machine to which the Raft log is applied. One thread calls Apply and Install, while another thread may call the
/// other methods concurrently. An exception from any method stops the Raft member, because the state may be damaged.
/// </summary>
public interface IStateMachine
{
    /// <summary>The index of the last applied entry at startup.</summary>
    LogIndex Applied { get; }

    /// <summary>Applies entries in order and returns one result for each. Readers see the new state before this returns.</summary>
    IReadOnlyList<object?> Apply(IReadOnlyList<Entry> entries);

    /// <summary>
    /// Writes the state durably to the state machine's own storage. Returns the last log index that is included.
    /// </summary>
    LogIndex Checkpoint();

    /// <summary>
    /// Takes a snapshot of the current state. Earlier snapshots may be deleted. Returns null if there is not enough disk space.
    /// </summary>
    SnapshotMeta? TakeSnapshot();

    ReadOnlyMemory<byte> LoadChunk(SnapshotMeta snapshot, long offset, int length);

    /// <summary>
    /// Stores a snapshot chunk if it directly follows the chunks already stored. Returns the number of bytes stored so far, or
    /// null if there is not enough disk space.
    /// </summary>
    long? StoreChunk(SnapshotMeta snapshot, long offset, ReadOnlyMemory<byte> data);

    /// <summary>
    /// Durably replaces the state with the received snapshot. Returns false if the snapshot was damaged and has been deleted.
    /// </summary>
    bool Install(SnapshotMeta snapshot);
}
