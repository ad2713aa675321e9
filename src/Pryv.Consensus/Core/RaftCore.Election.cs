using Pryv.Consensus.Quorum;

namespace Pryv.Consensus.Core;

/// <summary>Elections: timers, pre-vote, vote, and the changes of role that follow (Raft, sections 5.2 and 5.4; thesis, section 9.6).</summary>
public sealed partial class RaftCore
{
    /// <summary>Advances the member's logical clock by one tick.</summary>
    public void Tick()
    {
        if (Role == RaftRole.Leader)
        {
            TickLeader();
            return;
        }

        _electionElapsed++;
        TickForwardedReads();
        if (_electionElapsed < _electionTimeout)
        {
            return;
        }

        ResetElectionTimer();
        SetLeader(MemberId.None);
        if (IsPromotable)
        {
            Campaign(preVote: true, transfer: false);
        }
    }

    private void ResetElectionTimer()
    {
        _electionElapsed = 0;

        // A witness (a voter that runs no instances) waits longer before it starts an election. This favors ordinary voters,
        // because a witness would only give the leadership away again.
        var patience = _isNew ? _options.StartTicks ?? _options.ElectionTicks : _options.ElectionTicks;
        var least = Configuration.IsWitness(Self) ? patience + _options.ElectionTicks : patience;
        var spread = _random.Next(_options.ElectionTicks);
        _electionTimeout = _isNew && _options.StartTicks is not null && IsOnlyVoter ? 1 : least + spread;
    }

    private bool IsOnlyVoter => Configuration.IsVoter(Self) && Configuration.All.Count(m => Configuration.IsVoter(m.Id)) == 1;

    private void Campaign(bool preVote, bool transfer)
    {
        var campaignTerm = Term.Next();
        _votes.Clear();
        if (preVote)
        {
            Role = RaftRole.PreCandidate;
            _votes[Self] = true;
        }
        else
        {
            BecomeCandidate(campaignTerm);
        }

        if (preVote && Tally() == VoteResult.Won)
        {
            Campaign(preVote: false, transfer);
            return;
        }

        foreach (var voter in Configuration.All.Where(m => m.Id != Self && Configuration.IsVoter(m.Id)))
        {
            if (preVote)
            {
                Send(new Message.PreVote(Self, voter.Id, campaignTerm, _log.LastPosition));
            }
            else
            {
                // Persist the new term and the log before requesting votes (Raft, figure 2). Otherwise, after a crash, this
                // member could run again in the same term with a different log. It could then win with votes that were granted
                // for the earlier log.
                SendAfterPersist(new Message.Vote(Self, voter.Id, campaignTerm, _log.LastPosition, transfer));
            }
        }
    }

    private void BecomeCandidate(Term term)
    {
        Term = term;
        _isNew = false;
        Role = RaftRole.Candidate;
        SetLeader(MemberId.None);
        _votedFor = Self;
        ResetElectionTimer();

        // The candidate's own vote counts only after it is written to disk, like every other vote.
        SendAfterPersist(new Message.VoteReply(Self, Self, term, true));
    }

    private void OnPreVote(Message.PreVote m)
    {
        var granted = m.Term > Term && !HeardOfLeaderRecently && m.Last.IsAtLeast(_log.LastPosition);
        SendAfterPersist(new Message.PreVoteReply(Self, m.From, granted ? m.Term : Term, granted));
    }

    private void OnPreVoteReply(Message.PreVoteReply m)
    {
        // A granted pre-vote carries the term that was requested. A grant with a different term belongs to an earlier election
        // attempt and is ignored.
        if (Role != RaftRole.PreCandidate || (m.Granted && m.Term != Term.Next()))
        {
            return;
        }

        _votes.TryAdd(m.From, m.Granted);
        switch (Tally())
        {
            case VoteResult.Won:
                Campaign(preVote: false, transfer: false);
                break;
            case VoteResult.Lost:
                BecomeFollower(Term, MemberId.None);
                break;
            default:
                break;
        }
    }

    /// <summary>
    /// Handles a vote request, even if this member considers itself a non-voting learner. The candidate's log may contain a
    /// promotion that this member has not received yet. Refusing to vote could then block the election (thesis, section 4.2.2).
    /// </summary>
    private void OnVote(Message.Vote m)
    {
        var free = _votedFor == m.From || (_votedFor.IsNone && Leader.IsNone);
        var granted = free && m.Last.IsAtLeast(_log.LastPosition) && !IsInstalling;
        if (granted)
        {
            _votedFor = m.From;
            _electionElapsed = 0;
        }

        SendAfterPersist(new Message.VoteReply(Self, m.From, Term, granted));
    }

    private void OnVoteReply(Message.VoteReply m)
    {
        if (Role != RaftRole.Candidate)
        {
            return;
        }

        _votes.TryAdd(m.From, m.Granted);
        switch (Tally())
        {
            case VoteResult.Won:
                BecomeLeader();
                break;
            case VoteResult.Lost:
                BecomeFollower(Term, MemberId.None);
                break;
            default:
                break;
        }
    }

    private VoteResult Tally() => Configuration.Quorum.Result(id => _votes.TryGetValue(id, out var granted) ? granted : null);

    /// <summary>
    /// Handles a request to start an election immediately, which only the current leader may send. The leader may no longer be a
    /// member, because a removed leader also transfers its leadership.
    /// </summary>
    private void OnTimeoutNow(Message.TimeoutNow m)
    {
        if (Role != RaftRole.Leader && IsPromotable && m.From == Leader)
        {
            Campaign(preVote: false, transfer: true);
        }
    }

    private void BecomeFollower(Term term, MemberId leader)
    {
        if (term > Term)
        {
            Term = term;
            _votedFor = MemberId.None;
        }

        if (Role == RaftRole.Leader)
        {
            FailReads();
        }

        Role = RaftRole.Follower;
        SetLeader(leader);
        _transferTarget = MemberId.None;
        _progress.Clear();
        _votes.Clear();
        ResetElectionTimer();
    }

    private void SetLeader(MemberId leader)
    {
        if (Leader != leader)
        {
            Leader = leader;
            _isNew = false;
            FailForwardedReads();
        }
    }
}
