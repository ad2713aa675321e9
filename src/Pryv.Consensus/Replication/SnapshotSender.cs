using Pryv.Consensus.Core;

namespace Pryv.Consensus.Replication;

/// <summary>
/// Sends one snapshot to one member, chunk by chunk. Each reply gives the offset at which to continue, so an interruption loses
/// only one chunk.
/// </summary>
/// <param name="to">The member that receives the snapshot.</param>
/// <param name="snapshot">The snapshot to send.</param>
/// <param name="wasGivenUp">Whether the previous transfer to this member was abandoned because the member did not reply.</param>
/// <param name="options">The timeouts and chunk size.</param>
internal sealed class SnapshotSender(MemberId to, SnapshotMeta snapshot, bool wasGivenUp, ReplicaOptions options)
{
    /// <summary>The snapshot transfer is abandoned after this many retries without a reply.</summary>
    private const int MaxRetries = 20;

    /// <summary>After this many retries without a reply, the leader stops retaining log entries for the member.</summary>
    private const int PinnedRetries = 3;

    private int _silentTicks;
    private int _retries;
    private long _offset = -1;

    public MemberId To { get; } = to;

    public SnapshotMeta Snapshot { get; } = snapshot;

    public bool IsGivenUp => _retries > MaxRetries;

    /// <summary>
    /// Whether the log must keep all entries after this snapshot, so that the receiving member can catch up. False if that member
    /// does not reply.
    /// </summary>
    public bool PinsLog => _retries < PinnedRetries && (HasAnswered || !wasGivenUp);

    /// <summary>Whether the member has reported its progress during this snapshot transfer.</summary>
    public bool HasAnswered { get; private set; }

    /// <summary>Builds the first message, which asks the member how much of the snapshot it already has.</summary>
    public Message Probe(MemberId self, Term term) =>
        new Message.SnapshotChunk(self, To, term, Snapshot, 0, ReadOnlyMemory<byte>.Empty);

    /// <summary>
    /// Records that the member has received the first <paramref name="next"/> bytes. Returns the request to load the next chunk,
    /// or null if the transfer is complete or the reply is a duplicate.
    /// </summary>
    public ReplicaEffect.LoadChunk? Answered(long next)
    {
        if (next == _offset)
        {
            return null;
        }

        (_offset, _silentTicks, _retries, HasAnswered) = (next, 0, 0, true);
        return LoadNext();
    }

    /// <summary>Counts one tick without a reply. Returns true when it is time to send the last message again.</summary>
    public bool TickIsRetry()
    {
        if (++_silentTicks < options.ChunkRetryTicks)
        {
            return false;
        }

        _silentTicks = 0;
        _retries++;
        _offset = -1;
        return true;
    }

    private ReplicaEffect.LoadChunk? LoadNext() =>
        _offset >= Snapshot.Size
            ? null
            : new ReplicaEffect.LoadChunk(To, Snapshot, _offset, (int)Math.Min(options.ChunkBytes, Snapshot.Size - _offset));
}
