using Pryv.Consensus.Quorum;

namespace Pryv.Consensus.Core;

/// <summary>
/// Linearizable reads that wait for the leader to confirm its leadership (thesis, section 6.4). One round of heartbeats confirms
/// any number of reads, without a log write. Reads that arrive during a round wait for the next one.
/// </summary>
internal sealed class PendingReads(int limit)
{
    private readonly List<(MemberId From, long Id)> _waiting = [];
    private readonly List<(MemberId From, long Id)> _inRound = [];
    private long _round;
    private LogIndex _index;

    public bool RoundIsOut => _inRound.Count > 0;

    public bool HasWaiting => _waiting.Count > 0;

    public bool TryAdd(MemberId from, long id)
    {
        if (_waiting.Count + _inRound.Count >= limit)
        {
            return false;
        }

        _waiting.Add((from, id));
        return true;
    }

    /// <summary>
    /// Assigns the waiting reads to the next round of heartbeats, <paramref name="heartbeatRound"/>. Their read index is
    /// <paramref name="commit"/>.
    /// </summary>
    public void Begin(long heartbeatRound, LogIndex commit)
    {
        InvariantException.Require(!RoundIsOut, "a round of reads is out already");
        (_round, _index) = (heartbeatRound, commit);
        _inRound.AddRange(_waiting);
        _waiting.Clear();
    }

    /// <summary>
    /// Returns the pending reads for which a quorum has confirmed this leader by answering a heartbeat. The result may be empty.
    /// </summary>
    public IReadOnlyList<(MemberId From, long Id, LogIndex Index)> Confirm(JointQuorum quorum, Func<MemberId, long> answered)
    {
        if (!RoundIsOut || quorum.Result(id => answered(id) >= _round ? true : null) != VoteResult.Won)
        {
            return [];
        }

        var confirmed = _inRound.ConvertAll(r => (r.From, r.Id, _index));
        _inRound.Clear();
        return confirmed;
    }

    public IReadOnlyList<(MemberId From, long Id)> Fail()
    {
        var failed = _inRound.Concat(_waiting).ToList();
        _inRound.Clear();
        _waiting.Clear();
        return failed;
    }
}
