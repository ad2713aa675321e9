using System.Diagnostics;
using Pryv.Consensus.Core;
using Pryv.Consensus.Log;
using Pryv.Consensus.Replication;
using Pryv.Consensus.Wire;

namespace Pryv.Consensus.Runner;

/// <summary>Carries out the actions that the Raft replica requests, each on the appropriate thread.</summary>
public sealed partial class ReplicaRunner
{
    private static readonly TimeSpan RoomPause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// A log compaction request that removes nothing. Queuing it makes the log thread retry its pending writes after the disk was
    /// full.
    /// </summary>
    private static readonly ReplicaEffect LookAgain = new ReplicaEffect.Compact(LogIndex.Zero);

    /// <summary>The log operations that are waiting for disk space. Only the log thread accesses this queue.</summary>
    private readonly Queue<ReplicaEffect> _unwritten = new();

    private volatile string? _refusal;

    private void CarryOut(IReadOnlyList<ReplicaEffect> effects)
    {
        foreach (var effect in effects)
        {
            switch (effect)
            {
                case ReplicaEffect.Send e:
                    Send(e.Message);
                    break;
                case ReplicaEffect.Persist or ReplicaEffect.Compact:
                    _logQueue.Add(effect);
                    break;
                case ReplicaEffect.Apply or ReplicaEffect.InstallSnapshot:
                    _applyQueue.Add(effect);
                    break;
                case ReplicaEffect.Checkpoint
                or ReplicaEffect.TakeSnapshot
                or ReplicaEffect.LoadChunk
                or ReplicaEffect.StoreChunk:
                    _snapshotQueue.Add(effect);
                    break;
                case ReplicaEffect.ProposalDone e:
                    AnswerOnPool(e);
                    break;
                case ReplicaEffect.ReadDone e:
                    _question!.TrySetResult(e.Index);
                    break;
                default:
                    throw new InvariantException($"no executor for {effect.GetType().Name}");
            }
        }
    }

    private void Send(Message message)
    {
        _roundTrips.Sent(message);
        _transport.Send(message);
    }

    /// <summary>
    /// Carries out an operation on the log. If the disk is full, this and all later operations wait, except compactions, which
    /// free space. Waiting writes are not acknowledged, so to other members this looks like a hung disk.
    /// </summary>
    private void OnLogWork(ReplicaEffect effect)
    {
        if (effect is ReplicaEffect.Compact compact)
        {
            _log.CompactTo(compact.Index);
        }
        else
        {
            _unwritten.Enqueue(effect);
        }

        try
        {
            while (_unwritten.TryPeek(out var next))
            {
                Write(next);
                _unwritten.Dequeue();
                _refusal = null;
            }
        }
        catch (NoRoomException full)
        {
            if (_refusal is null || effect == LookAgain)
            {
                _inbox.Add(new ReplicaEvent.RoomWanted());
                _ = Task.Delay(RoomPause).ContinueWith(_ => _logQueue.Add(LookAgain), TaskScheduler.Default);
            }

            _refusal = full.Message;
        }
    }

    private void Write(ReplicaEffect effect)
    {
        switch (effect)
        {
            case ReplicaEffect.Persist e:
                var started = Stopwatch.GetTimestamp();
                _log.Append(e.HardState, e.Entries);
                _log.Flush();
                FlushSamples.Add(Stopwatch.GetElapsedTime(started));
                _inbox.Add(new ReplicaEvent.Persisted(e.Batch));
                break;
            case ReplicaEffect.InstallSnapshot e:
                var start = new LogBase(e.Snapshot.Position, ConfigurationCodec.Encode(e.Snapshot.Configuration));
                _log.Reset(start, _log.HardState with { Commit = e.Snapshot.Position.Index });
                _inbox.Add(new ReplicaEvent.SnapshotInstalled(e.Snapshot));
                break;
            default:
                throw new InvariantException($"the log has no work {effect.GetType().Name}");
        }
    }

    private void OnApplyWork(ReplicaEffect effect)
    {
        switch (effect)
        {
            case ReplicaEffect.Apply e:
                Apply(e);
                break;
            case ReplicaEffect.InstallSnapshot e:
                Install(e);
                break;
            default:
                throw new InvariantException($"the state machine has no work {effect.GetType().Name}");
        }
    }

    private void Apply(ReplicaEffect.Apply apply)
    {
        var started = Stopwatch.GetTimestamp();
        var results = _stateMachine.Apply(apply.Entries);
        ApplySamples.Add(Stopwatch.GetElapsedTime(started));
        var answers = apply.Answers(results);
        _inbox.Add(new ReplicaEvent.Applied(apply.Entries[^1].Index));

        // The waiting callers resume on this thread, which saves three thread switches. Their replies to clients are combined
        // into one batch.
        using var together = Batch.Begin();
        foreach (var answer in answers)
        {
            Answer(answer);
        }
    }

    private void Install(ReplicaEffect.InstallSnapshot install)
    {
        if (_stateMachine.Install(install.Snapshot))
        {
            _logQueue.Add(install);
        }
        else
        {
            _inbox.Add(new ReplicaEvent.SnapshotRejected(install.Snapshot));
        }
    }

    private void OnSnapshotWork(ReplicaEffect effect)
    {
        _inbox.Add(
            effect switch
            {
                ReplicaEffect.Checkpoint => new ReplicaEvent.Checkpointed(_stateMachine.Checkpoint()),
                ReplicaEffect.TakeSnapshot => _stateMachine.TakeSnapshot() is { } taken
                    ? new ReplicaEvent.SnapshotTaken(taken)
                    : (ReplicaEvent)new ReplicaEvent.SnapshotFailed(),
                ReplicaEffect.LoadChunk e => new ReplicaEvent.ChunkLoaded(
                    e.To,
                    e.Snapshot,
                    e.Offset,
                    _stateMachine.LoadChunk(e.Snapshot, e.Offset, e.Length)
                ),
                ReplicaEffect.StoreChunk e => new ReplicaEvent.ChunkStored(
                    e.Snapshot,
                    _stateMachine.StoreChunk(e.Snapshot, e.Offset, e.Data)
                ),
                _ => throw new InvariantException($"snapshots have no work {effect.GetType().Name}"),
            }
        );
    }
}
