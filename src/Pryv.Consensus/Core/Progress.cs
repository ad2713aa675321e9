namespace Pryv.Consensus.Core;

/// <summary>What a leader knows of one member: nextIndex and matchIndex of Raft's figure 2, and how it sends.</summary>
internal sealed class Progress(LogIndex next, Inflight inflight)
{
    public LogIndex Match { get; private set; } = LogIndex.Zero;

    public LogIndex Next { get; private set; } = next;

    public ReplicationState State { get; private set; } = ReplicationState.Probe;

    /// <summary>In Probe: one message is out. It is taken for lost at the next heartbeat's reply.</summary>
    public bool ProbeSent { get; set; }

    /// <summary>Heard of since the last check of the quorum.</summary>
    public bool RecentlyActive { get; set; }

    /// <summary>Ticks since it was last heard of.</summary>
    public int SilentTicks { get; set; }

    /// <summary>The highest heartbeat round that it has answered.</summary>
    public long Round { get; set; }

    /// <summary>The highest commit index that it has been told.</summary>
    public LogIndex CommitSent { get; set; } = LogIndex.Zero;

    /// <summary>What was committed at the last tick.</summary>
    public LogIndex CommitAtTick { get; set; } = LogIndex.Zero;

    /// <summary>The next message goes out even without entries, to tell the member of a newer commit index.</summary>
    public bool IsCommitDue { get; set; }

    /// <summary>Whether anything has been heard of it in this leader's term.</summary>
    public bool EverHeard { get; set; }

    public int InflightCount => inflight.Count;

    /// <summary>An Append was sent since the last tick.</summary>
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

    /// <summary>An Append up to <paramref name="last"/> has been sent.</summary>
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

    /// <summary>The member has everything up to <paramref name="index"/>; true when that is news.</summary>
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

    /// <summary>The member has no entry that matches at <paramref name="refused"/>; false when it answers an old message.</summary>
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

    /// <summary>The logs match up to <see cref="Match"/>; everything after it is sent without waiting for answers.</summary>
    private void BecomeReplicate()
    {
        State = ReplicationState.Replicate;
        ProbeSent = false;
        Next = Match.Next();
    }
}

/// <summary>What a leader knows of a member, for status and autopilot.</summary>
/// <param name="Id">The member.</param>
/// <param name="Match">The last index known to be on its disk.</param>
/// <param name="State">How the leader sends to it.</param>
/// <param name="SilentTicks">Ticks since it was last heard of; 0 for the leader itself.</param>
/// <param name="EverHeard">Whether it answered at all in this leader's term.</param>
public sealed record MemberProgress(MemberId Id, LogIndex Match, ReplicationState State, int SilentTicks, bool EverHeard);

/// <summary>How the leader sends to one follower.</summary>
public enum ReplicationState
{
    /// <summary>Where the logs match is not known: one message, then wait for its answer or a heartbeat's.</summary>
    Probe,

    /// <summary>The logs match: messages are sent ahead of their answers.</summary>
    Replicate,

    /// <summary>The follower needs what the log no longer holds: nothing but a snapshot helps.</summary>
    Snapshot,
}
