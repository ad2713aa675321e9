namespace Pryv.Consensus.Core;

/// <summary>
/// The leader's replication state for one member: nextIndex and matchIndex (Raft, figure 2), and the mode in which entries are
/// sent.
/// </summary>
internal sealed class Progress(LogIndex next, Inflight inflight)
{
    public LogIndex Match { get; private set; } = LogIndex.Zero;

    public LogIndex Next { get; private set; } = next;

    public ReplicationState State { get; private set; } = ReplicationState.Probe;

    /// <summary>
    /// Whether a probe message is waiting for its reply. The probe is considered lost when the next heartbeat reply arrives.
    /// </summary>
    public bool ProbeSent { get; set; }

    /// <summary>Whether the leader has heard from the member since the last quorum check.</summary>
    public bool RecentlyActive { get; set; }

    /// <summary>Number of ticks since the leader last heard from the member.</summary>
    public int SilentTicks { get; set; }

    /// <summary>The highest heartbeat sequence number that the member has answered.</summary>
    public long Round { get; set; }

    /// <summary>The highest commit index that was sent to the member.</summary>
    public LogIndex CommitSent { get; set; } = LogIndex.Zero;

    /// <summary>The leader's commit index at the last timer tick.</summary>
    public LogIndex CommitAtTick { get; set; } = LogIndex.Zero;

    /// <summary>The next message goes out even without entries, to tell the member of a newer commit index.</summary>
    public bool IsCommitDue { get; set; }

    /// <summary>Whether the leader has heard from the member in the current term.</summary>
    public bool EverHeard { get; set; }

    public int InflightCount => inflight.Count;

    /// <summary>Whether an Append message was sent to the member since the last timer tick.</summary>
    public bool SentInTick { get; set; }

    public bool IsPaused =>
        State switch
        {
            ReplicationState.Probe => ProbeSent,
            ReplicationState.Replicate => inflight.IsFull,
            _ => true,
        };

    public void Heard()
    {
        RecentlyActive = true;
        EverHeard = true;
        SilentTicks = 0;
    }

    /// <summary>Records that an Append message with entries up to <paramref name="last"/> was sent.</summary>
    public void Sent(LogIndex last, int size)
    {
        if (State == ReplicationState.Replicate)
        {
            Next = last.Next();
            inflight.Add(last, size);
            SentInTick = true;
        }
        else
        {
            ProbeSent = true;
        }
    }

    /// <summary>
    /// Records that the member has all entries up to <paramref name="index"/>. Returns true if the leader did not know this yet.
    /// </summary>
    public bool Accepted(LogIndex index)
    {
        var news = index > Match;
        Match = LogIndex.Max(Match, index);
        Next = LogIndex.Max(Next, Match.Next());
        inflight.FreeTo(index);
        if (State == ReplicationState.Probe)
        {
            BecomeReplicate();
        }

        return news;
    }

    /// <summary>
    /// Records that the member's log does not match the leader's log at index <paramref name="refused"/>. Returns false if the
    /// rejection refers to an outdated message.
    /// </summary>
    public bool Refused(LogIndex refused, LogIndex hint)
    {
        if (refused <= Match || (State == ReplicationState.Probe && refused != Next.Previous()))
        {
            return false;
        }

        BecomeProbe();
        Next = LogIndex.Max(LogIndex.Min(refused, hint.Next()), Match.Next());
        return true;
    }

    public void BecomeProbe()
    {
        State = ReplicationState.Probe;
        ProbeSent = false;
        inflight.Clear();
        Next = Match.Next();
    }

    public void BecomeSnapshot()
    {
        State = ReplicationState.Snapshot;
        inflight.Clear();
    }

    /// <summary>
    /// Switches to pipelined replication. The follower's log matches up to <see cref="Match"/>, so later entries are sent without
    /// waiting for replies.
    /// </summary>
    private void BecomeReplicate()
    {
        State = ReplicationState.Replicate;
        ProbeSent = false;
        Next = Match.Next();
    }
}

/// <summary>
/// A member's replication progress as the leader sees it. Used for status reports and for automatic voter management (autopilot).
/// </summary>
/// <param name="Id">The member's id.</param>
/// <param name="Match">The last log index that the member is known to have on disk.</param>
/// <param name="State">The mode in which the leader sends entries to the member.</param>
/// <param name="SilentTicks">Number of ticks since the leader last heard from the member, or 0 for the leader itself.</param>
/// <param name="EverHeard">Whether the member has replied to the leader in the current term.</param>
public sealed record MemberProgress(MemberId Id, LogIndex Match, ReplicationState State, int SilentTicks, bool EverHeard);

/// <summary>The mode in which the leader replicates its log to one follower.</summary>
public enum ReplicationState
{
    /// <summary>
    /// The leader does not know yet where the follower's log matches its own. It sends one message, and then waits for the reply
    /// or for a heartbeat reply.
    /// </summary>
    Probe,

    /// <summary>The follower's log matches the leader's log, so the leader sends messages without waiting for replies.</summary>
    Replicate,

    /// <summary>The follower needs entries that the leader's log no longer holds, so the leader must send a snapshot.</summary>
    Snapshot,
}
