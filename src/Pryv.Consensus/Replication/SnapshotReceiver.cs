using Pryv.Consensus.Core;

namespace Pryv.Consensus.Replication;

/// <summary>
/// Receives a snapshot on a follower, storing one chunk at a time. Chunks that arrive in the meantime are dropped, and the leader
/// sends them again.
/// </summary>
internal sealed class SnapshotReceiver
{
    private SnapshotMeta? _storing;

    public IEnumerable<ReplicaEffect> Take(Message.SnapshotChunk chunk)
    {
        if (_storing is not null)
        {
            yield break;
        }

        _storing = chunk.Snapshot;
        yield return new ReplicaEffect.StoreChunk(chunk.Snapshot, chunk.Offset, chunk.Data);
    }

    /// <summary>Resets the receiver after the received snapshot chunks were deleted.</summary>
    public void Reset() => _storing = null;

    /// <summary>
    /// Records that a chunk was stored. Returns false if the receiver was not waiting for a chunk of this snapshot.
    /// </summary>
    public bool Stored(SnapshotMeta snapshot)
    {
        var expected = _storing == snapshot;
        _storing = null;
        return expected;
    }
}
