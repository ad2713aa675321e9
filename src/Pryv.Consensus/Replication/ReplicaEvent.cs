using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;

namespace Pryv.Consensus.Replication;

/// <summary>
/// An input to a Raft replica. The caller chooses a token for each request, and the reply carries the same token.
/// </summary>
public abstract record ReplicaEvent
{
    public sealed record Ticked : ReplicaEvent;

    public sealed record Received(Message Message) : ReplicaEvent;

    public sealed record Proposed(long Token, ReadOnlyMemory<byte> Command) : ReplicaEvent;

    public sealed record ReadAsked(long Token) : ReplicaEvent;

    public sealed record ChangeAsked(long Token, IReadOnlyCollection<MemberChange> Changes) : ReplicaEvent;

    /// <summary>Requests the removal of a member. The roles of the remaining members are adjusted automatically.</summary>
    public sealed record RemovalAsked(long Token, MemberId Member) : ReplicaEvent;

    /// <summary>
    /// Requests a leadership transfer. If <paramref name="Target"/> is not set, the most suitable voter is chosen.
    /// </summary>
    public sealed record TransferAsked(long Token, MemberId Target) : ReplicaEvent;

    public sealed record TimingChanged(int HeartbeatTicks, int ElectionTicks) : ReplicaEvent;

    public sealed record PolicyChanged(AutopilotPolicy Policy) : ReplicaEvent;

    /// <summary>The write requested by <see cref="ReplicaEffect.Persist"/> is now durable.</summary>
    public sealed record Persisted(long Batch) : ReplicaEvent;

    /// <summary>The disk has no space for new entries, so the log must be compacted as far as possible.</summary>
    public sealed record RoomWanted : ReplicaEvent;

    /// <summary>A <see cref="ReplicaEffect.Apply"/> is done.</summary>
    public sealed record Applied(LogIndex Last) : ReplicaEvent;

    /// <summary>
    /// The state machine has stored its state durably up to <paramref name="Index"/>, and no longer needs those log entries.
    /// </summary>
    public sealed record Checkpointed(LogIndex Index) : ReplicaEvent;

    public sealed record SnapshotTaken(SnapshotMeta Snapshot) : ReplicaEvent;

    public sealed record SnapshotFailed : ReplicaEvent;

    public sealed record ChunkLoaded(MemberId To, SnapshotMeta Snapshot, long Offset, ReadOnlyMemory<byte> Data) : ReplicaEvent;

    /// <summary>
    /// The first <paramref name="Next"/> bytes of the snapshot are stored. The value is null if the disk had no space for the
    /// last chunk.
    /// </summary>
    public sealed record ChunkStored(SnapshotMeta Snapshot, long? Next) : ReplicaEvent;

    /// <summary>The snapshot was installed durably. The state machine holds its data, and the log starts after it.</summary>
    public sealed record SnapshotInstalled(SnapshotMeta Snapshot) : ReplicaEvent;

    /// <summary>The received snapshot was damaged and has been deleted.</summary>
    public sealed record SnapshotRejected(SnapshotMeta Snapshot) : ReplicaEvent;
}
