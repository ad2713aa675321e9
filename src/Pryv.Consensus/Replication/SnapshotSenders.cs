using Pryv.Consensus.Core;

namespace Pryv.Consensus.Replication;

/// <summary>
/// Manages snapshot transfers on the leader. Takes a snapshot when a member needs one, and limits the number of concurrent
/// transfers.
/// </summary>
internal sealed class SnapshotSenders(ReplicaOptions options)
{
    private readonly Dictionary<MemberId, SnapshotSender> _senders = [];
    private readonly HashSet<MemberId> _waiting = [];
    private readonly HashSet<MemberId> _givenUp = [];
    private SnapshotMeta? _available;
    private bool _isTaking;
    private int _pauseTicks;

    /// <summary>
    /// The log must not be compacted beyond this index while a snapshot is being taken or sent. Otherwise its receivers would
    /// immediately need another snapshot. Unresponsive members are ignored, so that a dead member cannot make the log grow
    /// forever.
    /// </summary>
    public LogIndex? NeededFrom =>
        _isTaking ? LogIndex.Zero : _senders.Values.Where(s => s.PinsLog).Select(s => (LogIndex?)s.Snapshot.Position.Index).Min();

    /// <summary>
    /// Records that the given members need a snapshot. A transfer is abandoned if the log no longer has the entries that follow
    /// its snapshot.
    /// </summary>
    /// <param name="members">The members that need a snapshot.</param>
    /// <param name="start">The index at which the log begins.</param>
    public void Want(IEnumerable<MemberId> members, LogIndex start)
    {
        foreach (var member in members.Where(m => Find(m) is not { } sender || sender.Snapshot.Position.Index < start))
        {
            _senders.Remove(member);
            _waiting.Add(member);
        }
    }

    public void Taken(SnapshotMeta snapshot)
    {
        _isTaking = false;
        _available = snapshot;
    }

    /// <summary>
    /// Handles a failure to take a snapshot. Returns the members that were waiting for it, so that they can be retried later.
    /// </summary>
    public IReadOnlyList<MemberId> TakingFailed()
    {
        _isTaking = false;
        _pauseTicks = options.SnapshotPauseTicks;
        var failed = _waiting.ToList();
        _waiting.Clear();
        return failed;
    }

    public SnapshotSender? Find(MemberId member) => _senders.GetValueOrDefault(member);

    public void Clear()
    {
        _givenUp.Clear();
        _senders.Clear();
        _waiting.Clear();
    }

    /// <summary>
    /// Starts the transfers if a snapshot exists and the log has all entries after it. Otherwise requests a new snapshot.
    /// </summary>
    public IEnumerable<ReplicaEffect> Begin(RaftCore core)
    {
        if (_waiting.Count == 0 || _isTaking || _pauseTicks > 0)
        {
            yield break;
        }

        if (_available is null || _available.Position.Index < core.Start.Index)
        {
            if (_senders.Count == 0)
            {
                _isTaking = true;
                yield return new ReplicaEffect.TakeSnapshot();
            }

            yield break;
        }

        foreach (var member in _waiting.Order().Take(options.MaxSnapshotReceivers - _senders.Count).ToList())
        {
            _waiting.Remove(member);
            _senders[member] = new SnapshotSender(member, _available, _givenUp.Contains(member), options);
            yield return new ReplicaEffect.Send(_senders[member].Probe(core.Self, core.Term));
        }
    }

    /// <summary>
    /// Removes snapshot transfers that are finished or no longer needed, and retries unanswered messages. Returns the members
    /// whose transfers were abandoned.
    /// </summary>
    public IReadOnlyList<MemberId> Tick(RaftCore core, ICollection<ReplicaEffect> effects)
    {
        _pauseTicks = Math.Max(0, _pauseTicks - 1);
        var givenUp = new List<MemberId>();
        foreach (var (member, sender) in _senders.ToList())
        {
            if (sender.HasAnswered)
            {
                _givenUp.Remove(member);
            }

            if (!core.NeedsSnapshot(member))
            {
                _senders.Remove(member);
            }
            else if (sender.Snapshot.Position.Index < core.Start.Index)
            {
                // The log has since been compacted and lacks entries that follow this snapshot, so the member needs a newer
                // snapshot.
                _senders.Remove(member);
                _waiting.Add(member);
            }
            else if (sender.TickIsRetry())
            {
                effects.Add(new ReplicaEffect.Send(sender.Probe(core.Self, core.Term)));
                if (sender.IsGivenUp)
                {
                    _senders.Remove(member);
                    _givenUp.Add(member);
                    givenUp.Add(member);
                }
            }
        }

        return givenUp;
    }
}
