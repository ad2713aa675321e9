namespace Pryv.Consensus.Core;

/// <summary>
/// Implements linearizable reads without a log write (thesis, section 6.4). Members other than the leader ask the leader for the
/// read index.
/// </summary>
public sealed partial class RaftCore
{
    /// <summary>
    /// The read requests that were forwarded to the leader, by request id, oldest first. Ids start at a random number, so that a
    /// late reply from before a restart matches no request.
    /// </summary>
    private readonly SortedDictionary<long, (long Id, long AskedAt)> _forwardedReads = [];
    private long _nextReadId;
    private long _ticks;

    /// <summary>
    /// Requests the log index that must be applied before a linearizable read can be served. The result arrives as a
    /// <see cref="ReadOutcome"/> with the same id.
    /// </summary>
    public void Read(long id)
    {
        if (Role == RaftRole.Leader)
        {
            AddRead(Self, id);
        }
        else if (Leader.IsNone || _forwardedReads.Count >= _options.MaxPendingReads)
        {
            _readOutcomes.Add(new ReadOutcome(id, null));
        }
        else
        {
            _forwardedReads.Add(++_nextReadId, (id, _ticks));
            Send(new Message.ReadIndex(Self, Leader, Term, _nextReadId));
        }
    }

    private void OnReadIndex(Message.ReadIndex m)
    {
        if (Role == RaftRole.Leader)
        {
            AddRead(m.From, m.Id);
        }
    }

    private void OnReadIndexReply(Message.ReadIndexReply m)
    {
        if (_forwardedReads.Remove(m.Id, out var read))
        {
            _readOutcomes.Add(new ReadOutcome(read.Id, m.Index));
        }
    }

    private void AddRead(MemberId from, long id)
    {
        if (!_reads.TryAdd(from, id) && from == Self)
        {
            _readOutcomes.Add(new ReadOutcome(id, null));
        }
    }

    /// <summary>
    /// Sends heartbeats to confirm leadership for the waiting reads. Does nothing while a confirmation is in progress, or while a
    /// new leader does not know the commit index yet.
    /// </summary>
    private void BeginReads()
    {
        if (!_reads.HasWaiting || _reads.RoundIsOut || !HasCommittedInTerm)
        {
            return;
        }

        BroadcastHeartbeat();
        _reads.Begin(_round, Commit);
        ConfirmReads();
    }

    private void ConfirmReads()
    {
        var confirmed = _reads.Confirm(Configuration.Quorum, id =>
        {
            if (id == Self)
            {
                return long.MaxValue;
            }

            return _progress.TryGetValue(id, out var p) ? p.Round : 0;
        });
        foreach (var (from, id, index) in confirmed)
        {
            if (from == Self)
            {
                _readOutcomes.Add(new ReadOutcome(id, index));
            }
            else
            {
                Send(new Message.ReadIndexReply(Self, from, Term, id, index));
                if (_progress.TryGetValue(from, out var reader))
                {
                    // Send the commit index to the reading follower immediately, because it cannot serve the read until it has
                    // applied that index.
                    reader.IsCommitDue = true;
                }
            }
        }
    }

    private void FailReads()
    {
        foreach (var (from, id) in _reads.Fail())
        {
            if (from == Self)
            {
                _readOutcomes.Add(new ReadOutcome(id, null));
            }
        }
    }

    /// <summary>
    /// Fails forwarded read requests after an election timeout, because the request or its reply may have been lost. The caller
    /// then retries.
    /// </summary>
    private void TickForwardedReads()
    {
        _ticks++;
        while (
            _forwardedReads.Count > 0
            && _forwardedReads.First() is var (sent, read)
            && _ticks - read.AskedAt >= _options.ElectionTicks
        )
        {
            _forwardedReads.Remove(sent);
            _readOutcomes.Add(new ReadOutcome(read.Id, null));
        }
    }

    private void FailForwardedReads()
    {
        foreach (var read in _forwardedReads.Values)
        {
            _readOutcomes.Add(new ReadOutcome(read.Id, null));
        }

        _forwardedReads.Clear();
    }
}
