using Pryv.Consensus.Membership;

namespace Pryv.Consensus.Core;

/// <summary>
/// A message between Raft members. <paramref name="Term"/> is the sender's current term. In a pre-vote, it is instead the term in
/// which the sender would start an election.
/// </summary>
public abstract record Message(MemberId From, MemberId To, Term Term)
{
    /// <summary>
    /// Whether the message belongs to the transfer of entries or a snapshot, which can take long. A transport should send these
    /// in order, and must not let other messages wait behind them. Empty ones count too, because they ask what has arrived.
    /// </summary>
    public bool IsBulk() => this is Append or SnapshotChunk;

    /// <summary>
    /// Asks whether the receiver would vote for the sender. Sent before the sender increments its term for a real election
    /// (thesis, section 9.6).
    /// </summary>
    public sealed record PreVote(MemberId From, MemberId To, Term Term, LogPosition Last) : Message(From, To, Term);

    public sealed record PreVoteReply(MemberId From, MemberId To, Term Term, bool Granted) : Message(From, To, Term);

    /// <summary>RequestVote (Raft, figure 2). <paramref name="Transfer"/> says that the leader itself asked for this election.</summary>
    public sealed record Vote(MemberId From, MemberId To, Term Term, LogPosition Last, bool Transfer) : Message(From, To, Term);

    public sealed record VoteReply(MemberId From, MemberId To, Term Term, bool Granted) : Message(From, To, Term);

    /// <summary>AppendEntries (Raft, figure 2).</summary>
    public sealed record Append(
        MemberId From,
        MemberId To,
        Term Term,
        LogPosition Previous,
        LogIndex Commit,
        IReadOnlyList<Entry> Entries
    ) : Message(From, To, Term);

    /// <summary>
    /// The reply to an Append message. On success, the follower has stored the leader's entries up to <paramref name="Index"/> on
    /// disk. On rejection, the entry at <paramref name="Index"/> did not match, and <paramref name="Hint"/> is the last position
    /// at which the two logs may match.
    /// </summary>
    public sealed record AppendReply(MemberId From, MemberId To, Term Term, bool Accepted, LogIndex Index, LogPosition Hint)
        : Message(From, To, Term);

    /// <summary>
    /// Tells a follower that the leader is alive. The reply repeats the sequence number <paramref name="Round"/>. Replies from a
    /// quorum prove that the sender was still the leader when it sent this heartbeat.
    /// </summary>
    public sealed record Heartbeat(MemberId From, MemberId To, Term Term, LogIndex Commit, long Round) : Message(From, To, Term);

    public sealed record HeartbeatReply(MemberId From, MemberId To, Term Term, long Round) : Message(From, To, Term);

    /// <summary>
    /// A follower asks the leader which log index it must apply before it can serve a linearizable read (thesis, section 6.4).
    /// </summary>
    public sealed record ReadIndex(MemberId From, MemberId To, Term Term, long Id) : Message(From, To, Term);

    public sealed record ReadIndexReply(MemberId From, MemberId To, Term Term, long Id, LogIndex Index) : Message(From, To, Term);

    /// <summary>
    /// Tells the receiver to start an election immediately, as part of a leadership transfer (thesis, section 3.10).
    /// </summary>
    public sealed record TimeoutNow(MemberId From, MemberId To, Term Term) : Message(From, To, Term);

    /// <summary>
    /// One chunk of a snapshot (Raft, section 7). An empty chunk asks the receiver how many bytes it has already received.
    /// </summary>
    public sealed record SnapshotChunk(
        MemberId From,
        MemberId To,
        Term Term,
        SnapshotMeta Snapshot,
        long Offset,
        ReadOnlyMemory<byte> Data
    ) : Message(From, To, Term);

    /// <summary>
    /// Confirms that the follower has received the first <paramref name="Offset"/> bytes of the snapshot taken at log index
    /// <paramref name="Index"/>.
    /// </summary>
    public sealed record SnapshotReply(MemberId From, MemberId To, Term Term, LogIndex Index, long Offset)
        : Message(From, To, Term);
}

/// <summary>The metadata of a state machine snapshot.</summary>
/// <param name="Position">The last log entry that the snapshot includes.</param>
/// <param name="Configuration">The membership configuration at the snapshot's log position.</param>
/// <param name="Size">The size of the snapshot in bytes.</param>
/// <param name="Id">
/// Distinguishes snapshots taken at the same log position, so that chunks of different snapshot files are never combined.
/// </param>
public sealed record SnapshotMeta(LogPosition Position, Configuration Configuration, long Size, long Id);
