using Pryv.Consensus.Core;
using Pryv.Consensus.Log;
using Pryv.Consensus.Membership;

namespace Pryv.Consensus.Replication;

/// <summary>
/// One Raft member: the Raft core plus the logic around it, without clock, disk or network access. <see cref="Step"/> accepts
/// events, and <see cref="Drain"/> returns the actions to carry out. Production and the simulator run the same code. Not
/// thread-safe.
/// </summary>
public sealed partial class Replica
{
    private readonly ReplicaOptions _options;
    private readonly PersistQueue _persist = new();
    private readonly PendingProposals _proposals = new();
    private readonly WaitingReads _reads = new();
    private readonly SnapshotSenders _senders;
    private readonly SnapshotReceiver _receiver = new();
    private readonly MemberWatch _watch = new();
    private readonly List<ReplicaEffect> _effects = [];
    private readonly List<ReplicaEffect> _applies = [];

    private SnapshotMeta? _toInstall;
    private AutopilotPolicy _policy = new();
    private (long Token, Term Term)? _change;
    private int _appliesUnderWay;
    private int _autopilotElapsed;
    private bool _checkpointUnderWay;
    private bool _isShortOfRoom;
    private LogIndex _checkpointed;
    private long _bytesToCheckpoint;
    private Term? _led;

    /// <summary>Starts a member from its log.</summary>
    /// <param name="identity">Identifies the cluster and member that own the log.</param>
    /// <param name="log">The log on disk.</param>
    /// <param name="start">The log position and membership configuration just before the log's first entry.</param>
    /// <param name="configurations">The log's membership configuration entries, in log order.</param>
    /// <param name="hardState">The term, vote and commit index that were last written to disk.</param>
    /// <param name="applied">
    /// The last log index that the state machine has applied. Must not be before <paramref name="start"/>.
    /// </param>
    /// <param name="options">The timing settings and limits.</param>
    /// <param name="seed">
    /// The random seed for election timeouts and read request ids. Must differ between members and between restarts.
    /// </param>
    /// <exception cref="InvariantException">
    /// The log is missing committed or applied entries, or the state machine is missing entries that were already removed from
    /// the log.
    /// </exception>
    public Replica(
        LogIdentity identity,
        IEntryReader log,
        LogBase start,
        IReadOnlyList<Entry> configurations,
        HardState hardState,
        LogIndex applied,
        ReplicaOptions options,
        ulong seed
    )
    {
        _options = options;
        Core = new RaftCore(identity.Member, _options.Raft, log, start, configurations, hardState, applied, seed);
        _senders = new SnapshotSenders(_options);
        Applied = Core.Applied;
        // Entries that the state machine applied before this restart may not be durable yet. Only the next checkpoint guarantees
        // that they are.
        _checkpointed = Core.Start.Index;
    }

    /// <summary>The Raft core. Callers may inspect it but must not modify it.</summary>
    public RaftCore Core { get; }

    /// <summary>The index of the last entry that the state machine has applied.</summary>
    public LogIndex Applied { get; private set; }

    /// <summary>
    /// A readable description of the last automatic membership change. Null if there was none since this member became the
    /// leader.
    /// </summary>
    public string? LastDecision { get; private set; }

    public MemberView View(MemberId member) => _watch.View(member);

    public void Step(ReplicaEvent happened)
    {
        switch (happened)
        {
            case ReplicaEvent.Ticked:
                OnTicked();
                break;
            case ReplicaEvent.Received e:
                OnReceived(e.Message);
                break;
            case ReplicaEvent.Proposed e:
                OnProposed(e);
                break;
            case ReplicaEvent.ReadAsked e:
                Core.Read(e.Token);
                break;
            case ReplicaEvent.ChangeAsked e:
                OnChangeAsked(e.Token, e.Changes);
                break;
            case ReplicaEvent.RemovalAsked e:
                OnRemovalAsked(e);
                break;
            case ReplicaEvent.TransferAsked e:
                OnTransferAsked(e);
                break;
            case ReplicaEvent.TimingChanged e:
                Core.SetTiming(e.HeartbeatTicks, e.ElectionTicks);
                break;
            case ReplicaEvent.PolicyChanged e:
                _policy = e.Policy;
                break;
            case ReplicaEvent.Persisted e:
                OnPersisted(e);
                break;
            case ReplicaEvent.RoomWanted:
                OnRoomWanted();
                break;
            case ReplicaEvent.Applied e:
                OnApplied(e);
                break;
            case ReplicaEvent.Checkpointed e:
                OnCheckpointed(e);
                break;
            case ReplicaEvent.SnapshotTaken e:
                _senders.Taken(e.Snapshot);
                break;
            case ReplicaEvent.SnapshotFailed:
                OnSnapshotFailed();
                break;
            case ReplicaEvent.ChunkLoaded e:
                OnChunkLoaded(e);
                break;
            case ReplicaEvent.ChunkStored e:
                OnChunkStored(e);
                break;
            case ReplicaEvent.SnapshotInstalled e:
                OnSnapshotInstalled(e);
                break;
            case ReplicaEvent.SnapshotRejected:
                OnSnapshotRejected();
                break;
            default:
                throw new InvariantException($"no handler for {happened.GetType().Name}");
        }
    }

    /// <summary>Returns the actions that the caller must carry out, in order. Each action is returned only once.</summary>
    public IReadOnlyList<ReplicaEffect> Drain()
    {
        LoseLeadership();
        while (Core.TakeReady(MayApply) is { } ready)
        {
            Take(ready);
        }

        if (_persist.Begin() is { } write)
        {
            _effects.Add(write);
        }

        // Request the log write first and apply entries afterwards. The write takes longer, and other Raft members are waiting
        // for it.
        _effects.AddRange(_applies);
        _applies.Clear();
        FinishChange();
        LoseLeadership();
        if (Core.Role == RaftRole.Leader)
        {
            _effects.AddRange(_senders.Begin(Core));
        }

        BeginInstall();
        var taken = _effects.ToArray();
        _effects.Clear();
        return taken;
    }

    /// <summary>
    /// Whether another batch of entries may be applied. The number of batches in progress is limited, and none may start while a
    /// snapshot is being installed.
    /// </summary>
    private bool MayApply => _appliesUnderWay < _options.MaxAppliesUnderWay && !Core.IsInstalling;

    private void Take(Ready ready)
    {
        _effects.AddRange(ready.Messages.Select(m => new ReplicaEffect.Send(m)));
        if (ready.MustPersist || (ready.MessagesAfterPersist.Count > 0 && !_persist.IsIdle))
        {
            _persist.Add(ready);
        }
        else
        {
            Release(ready.MessagesAfterPersist);
        }

        if (ready.Committed.Count > 0)
        {
            _appliesUnderWay++;
            _bytesToCheckpoint += ready.Committed.Sum(entry => (long)entry.Size);
            _applies.Add(new ReplicaEffect.Apply(ready.Committed, _proposals.Commit(ready.Committed[^1].Index)));
        }

        foreach (var read in ready.Reads)
        {
            OnReadOutcome(read);
        }

        // Drop incoming chunks while a snapshot is being installed, because they could modify that snapshot.
        foreach (var chunk in Core.IsInstalling ? [] : ready.Chunks)
        {
            _effects.AddRange(_receiver.Take(chunk));
        }

        _senders.Want(ready.SnapshotsWanted, Core.Start.Index);
    }

    /// <summary>Sends the messages that were waiting for a disk write to finish.</summary>
    private void Release(IReadOnlyList<Message> messages)
    {
        foreach (var message in messages)
        {
            if (message.To == Core.Self)
            {
                Core.Step(message);
            }
            else
            {
                _effects.Add(new ReplicaEffect.Send(message));
            }
        }
    }

    private void OnTicked()
    {
        Core.IsStalled = _persist.Tick() >= _options.StalledElections * Core.ElectionTicks;
        Core.Tick();
        if (Core.IsStalled)
        {
            // The disk write is hanging, so give up leadership. Heartbeats still work, so the followers would never elect another
            // leader on their own.
            Core.MakeWay();
        }

        if (Core.Role != RaftRole.Leader)
        {
            return;
        }

        foreach (var member in _senders.Tick(Core, _effects))
        {
            Core.SnapshotFailed(member);
        }

        if (++_autopilotElapsed >= _options.AutopilotTicks)
        {
            _watch.Look(Core.ReadProgress(), Core.Commit, _autopilotElapsed, _policy, Core.ElectionTicks);
            _autopilotElapsed = 0;
            RunAutopilot();
        }
    }

    private void OnReceived(Message message)
    {
        if (message.To != Core.Self)
        {
            return;
        }

        Core.Step(message);
        if (
            message is Message.SnapshotReply reply
            && Core.Role == RaftRole.Leader
            && _senders.Find(reply.From) is { } sender
            && sender.Snapshot.Position.Index == reply.Index
            && sender.Answered(reply.Offset) is { } load
        )
        {
            _effects.Add(load);
        }
    }

    private void OnProposed(ReplicaEvent.Proposed proposed)
    {
        var refusal = Core.Propose(proposed.Command, out var index);
        if (refusal == ProposalRefusal.None)
        {
            _proposals.Add(index, Core.Term, proposed.Token);
        }
        else
        {
            Refuse(proposed.Token, refusal, null);
        }
    }

    private void Refuse(long token, ProposalRefusal refusal, string? reason)
    {
        var status = refusal switch
        {
            ProposalRefusal.NotLeader => ProposalStatus.NotLeader,
            ProposalRefusal.InvalidChange => ProposalStatus.Invalid,
            _ => ProposalStatus.Busy,
        };
        _effects.Add(new ReplicaEffect.ProposalDone(token, status, LogIndex.Zero, null, reason));
    }

    private void OnPersisted(ReplicaEvent.Persisted persisted)
    {
        var (reached, messages) = _persist.Complete(persisted.Batch);
        Core.IsStalled = false;
        _isShortOfRoom = false;
        if (reached is { } position)
        {
            Core.Persisted(position);
        }

        Release(messages);
    }

    private void OnApplied(ReplicaEvent.Applied applied)
    {
        InvariantException.Require(applied.Last > Applied, $"applied up to {applied.Last} after {Applied}");
        _appliesUnderWay--;
        Applied = applied.Last;
        _effects.AddRange(_reads.Applied(Applied));
        if (Applied - _checkpointed >= _options.CheckpointEntries || _bytesToCheckpoint >= _options.CheckpointBytes)
        {
            BeginCheckpoint();
        }
    }

    private void OnReadOutcome(ReadOutcome outcome)
    {
        if (outcome.Index is { } index && index > Applied)
        {
            _reads.Add(outcome.Id, index);
        }
        else
        {
            _effects.Add(new ReplicaEffect.ReadDone(outcome.Id, outcome.Index is null ? null : Applied));
        }
    }

    /// <summary>
    /// Cleans up the pending work from a term in which this member was the leader. The member may already be the leader again in
    /// a later term.
    /// </summary>
    private void LoseLeadership()
    {
        Term? led = Core.Role == RaftRole.Leader ? Core.Term : null;
        _effects.AddRange(_proposals.Lose(led));
        if (_change is { } change && change.Term != led)
        {
            _change = null;
            _effects.Add(
                new ReplicaEffect.ProposalDone(
                    change.Token,
                    ProposalStatus.Unknown,
                    LogIndex.Zero,
                    null,
                    "leadership was lost while the members changed"
                )
            );
        }

        if (_led is not null && _led != led)
        {
            _senders.Clear();
            _watch.Clear();
            LastDecision = null;
        }

        _led = led;
    }
}
