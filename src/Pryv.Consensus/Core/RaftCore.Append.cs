using Pryv.Consensus.Wire;

namespace Pryv.Consensus.Core;

/// <summary>Log replication on the leader and on followers (Raft, section 5.3; thesis, section 10.2 for pipelining).</summary>
public sealed partial class RaftCore
{
    /// <summary>
    /// A probe with more bytes of entries is sent empty. Probes are repeated at each heartbeat, and would fill a slow link.
    /// </summary>
    private const int MaxProbeBytes = 2048;

    private void OnAppend(Message.Append m)
    {
        FollowLeader(m.From);
        if (IsInstalling)
        {
            return;
        }

        if (m.Previous.Index < _log.Commit)
        {
            SkipCommitted(m);
            return;
        }

        if (!_log.Matches(m.Previous))
        {
            var hint = _log.LastAtMost(m.Previous.Index, m.Previous.Term);
            SendAfterPersist(new Message.AppendReply(Self, m.From, Term, false, m.Previous.Index, hint));
            return;
        }

        TakeEntries(m, m.Entries);
    }

    /// <summary>
    /// Handles an Append message that starts before this member's commit index. Entries up to the commit index always match and
    /// are skipped. Only the later entries are compared with the log.
    /// </summary>
    private void SkipCommitted(Message.Append m)
    {
        var skip = (int)Math.Min(m.Entries.Count, _log.Commit - m.Previous.Index);
        var rest = m.Entries.Skip(skip).ToList();
        if (rest.Count > 0)
        {
            TakeEntries(m, rest);
            return;
        }

        SendAfterPersist(new Message.AppendReply(Self, m.From, Term, true, _log.Commit, LogPosition.Zero));
    }

    private void TakeEntries(Message.Append m, IReadOnlyList<Entry> entries)
    {
        var lastNew = m.Previous.Index + m.Entries.Count;
        var fresh = entries.SkipWhile(e => _log.TermAt(e.Index) == e.Term).ToList();
        if (fresh.Count > 0)
        {
            // The log is truncated only if an entry conflicts. A delayed message must not remove valid entries (Raft, figure 2,
            // AppendEntries step 3).
            _configurations.TruncateFrom(fresh[0].Index);
            _log.Append(fresh);
            foreach (var entry in fresh.Where(e => e.Kind == EntryKind.Configuration))
            {
                _configurations.Add(entry.Index, ConfigurationCodec.Decode(entry.Data));
            }
        }

        _log.CommitTo(LogIndex.Min(m.Commit, lastNew));
        SendAfterPersist(new Message.AppendReply(Self, m.From, Term, true, lastNew, LogPosition.Zero));
    }

    private void FollowLeader(MemberId from)
    {
        InvariantException.Require(Role != RaftRole.Leader || from == Self, $"two leaders in term {Term}: {Self} and {from}");
        if (Role != RaftRole.Follower)
        {
            BecomeFollower(Term, from);
        }

        _electionElapsed = 0;
        SetLeader(from);
    }

    private void OnAppendReply(Message.AppendReply m)
    {
        if (Role != RaftRole.Leader || !_progress.TryGetValue(m.From, out var p))
        {
            return;
        }

        p.Heard();
        if (m.Accepted)
        {
            OnAccepted(m, p);
        }
        else if (p.Refused(m.Index, _log.LastAtMost(m.Hint.Index, m.Hint.Term).Index))
        {
            SendAppend(m.From, p);
        }
    }

    private void OnAccepted(Message.AppendReply m, Progress p)
    {
        InvariantException.Require(m.Index <= _log.Last, $"member {m.From} acknowledges {m.Index}, the log ends at {_log.Last}");
        if (p.State == ReplicationState.Snapshot && m.Index < Start.Index)
        {
            return;
        }

        if (p.State == ReplicationState.Snapshot)
        {
            p.BecomeProbe();
        }

        var news = p.Accepted(m.Index);
        if (news)
        {
            AdvanceCommit();
        }

        if (m.From == _transferTarget)
        {
            TimeoutNowIfReady(p);
        }
    }

    private void OnHeartbeat(Message.Heartbeat m)
    {
        FollowLeader(m.From);
        if (!IsInstalling)
        {
            _log.CommitTo(LogIndex.Min(m.Commit, _log.Last));
        }

        Send(new Message.HeartbeatReply(Self, m.From, Term, m.Round));
    }

    private void OnHeartbeatReply(Message.HeartbeatReply m)
    {
        if (Role != RaftRole.Leader || !_progress.TryGetValue(m.From, out var p))
        {
            return;
        }

        p.Heard();
        p.ProbeSent = false;
        p.Round = Math.Max(p.Round, m.Round);
        if (p.State != ReplicationState.Snapshot && p.Match < _log.Last)
        {
            // Earlier Append messages may have been lost. Send another one, even if it is empty, so that the follower reports any
            // missing entries.
            SendAppend(m.From, p, evenIfEmpty: true);
        }

        ConfirmReads();
    }

    private void BroadcastHeartbeat()
    {
        _round++;
        foreach (var (id, p) in _progress)
        {
            if (id != Self)
            {
                // Limit the commit index to the entries that the follower has acknowledged. Beyond those, its log may still
                // contain entries from another leader.
                var commit = LogIndex.Min(Commit, p.Match);
                Send(new Message.Heartbeat(Self, id, Term, commit, _round));
                p.CommitSent = LogIndex.Max(p.CommitSent, commit);
            }
        }
    }

    /// <summary>Sends each follower its missing entries, up to the limit on unacknowledged messages.</summary>
    private void Replicate()
    {
        foreach (var (id, p) in _progress)
        {
            if (id == Self)
            {
                continue;
            }

            while (!p.IsPaused && p.Next <= _log.Last && !Gathers(p) && SendAppend(id, p)) { }

            if (LacksCommit(p) && (p.IsCommitDue || _options.GatherEntries == 0))
            {
                SendAppend(id, p, evenIfEmpty: true);
            }
        }
    }

    private bool LacksCommit(Progress p) => !p.IsPaused && p.State == ReplicationState.Replicate && p.CommitSent < Commit;

    /// <summary>
    /// Whether to delay a small batch of entries until the follower has answered the previous message. See
    /// <see cref="RaftOptions.GatherEntries"/>.
    /// </summary>
    private bool Gathers(Progress p) =>
        p is { State: ReplicationState.Replicate, InflightCount: > 0, SentInTick: true }
        && _log.Last - p.Next.Previous() < _options.GatherEntries;

    /// <summary>Sends one Append message. Returns false if nothing was sent.</summary>
    private bool SendAppend(MemberId to, Progress p, bool evenIfEmpty = false)
    {
        var previous = p.Next.Previous();
        if (_log.TermAt(previous) is not { } term || previous < Start.Index)
        {
            p.BecomeSnapshot();
            _snapshotsWanted.Add(to);
            return false;
        }

        var entries = _log.Read(p.Next, _log.Last, _options.MaxAppendBytes);
        if (p.State == ReplicationState.Replicate && p.IsPaused)
        {
            entries = [];
        }
        else if (p.State == ReplicationState.Probe && entries.Sum(e => e.Size) > MaxProbeBytes)
        {
            (entries, evenIfEmpty) = ([], true);
        }

        if (entries.Count == 0 && !evenIfEmpty)
        {
            return false;
        }

        Send(new Message.Append(Self, to, Term, new LogPosition(previous, term), Commit, entries));
        p.CommitSent = LogIndex.Min(Commit, previous + entries.Count);
        p.IsCommitDue = false;
        if (entries.Count > 0 || p.State == ReplicationState.Probe)
        {
            p.Sent(previous + entries.Count, entries.Sum(e => e.Size));
        }

        return true;
    }
}
