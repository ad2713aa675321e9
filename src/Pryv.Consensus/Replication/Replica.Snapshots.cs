using Pryv.Consensus.Core;

namespace Pryv.Consensus.Replication;

/// <summary>Handles state machine checkpoints, and the sending and receiving of snapshots.</summary>
public sealed partial class Replica
{
    private void OnRoomWanted()
    {
        _isShortOfRoom = true;
        BeginCheckpoint();
    }

    private void BeginCheckpoint()
    {
        if (!_checkpointUnderWay)
        {
            _checkpointUnderWay = true;
            _bytesToCheckpoint = 0;
            _effects.Add(new ReplicaEffect.Checkpoint());
        }
    }

    /// <summary>
    /// Compacts the log after a checkpoint. If the disk is full, no entries are kept for lagging members. They can catch up from
    /// a snapshot, whereas this member cannot continue without space.
    /// </summary>
    private void OnCheckpointed(ReplicaEvent.Checkpointed done)
    {
        _checkpointUnderWay = false;
        _checkpointed = LogIndex.Max(_checkpointed, done.Index);
        var target = _checkpointed - (_isShortOfRoom ? 0 : _options.KeepEntries);
        if (_senders.NeededFrom is { } needed)
        {
            target = LogIndex.Min(target, needed);
        }

        if (target > Core.Start.Index && !Core.IsInstalling)
        {
            Core.Compact(target);
            _effects.Add(new ReplicaEffect.Compact(target));
        }
    }

    private void OnSnapshotFailed()
    {
        foreach (var member in _senders.TakingFailed())
        {
            Core.SnapshotFailed(member);
        }
    }

    private void OnChunkLoaded(ReplicaEvent.ChunkLoaded loaded)
    {
        if (Core.Role == RaftRole.Leader && _senders.Find(loaded.To)?.Snapshot == loaded.Snapshot)
        {
            _effects.Add(
                new ReplicaEffect.Send(
                    new Message.SnapshotChunk(Core.Self, loaded.To, Core.Term, loaded.Snapshot, loaded.Offset, loaded.Data)
                )
            );
        }
    }

    private void OnChunkStored(ReplicaEvent.ChunkStored stored)
    {
        // If the chunk could not be stored, send no reply. The leader resends the chunk later, when disk space may be available.
        if (!_receiver.Stored(stored.Snapshot) || !Core.MayInstall(stored.Snapshot.Position) || stored.Next is not { } next)
        {
            return;
        }

        if (!Core.Leader.IsNone)
        {
            _effects.Add(
                new ReplicaEffect.Send(
                    new Message.SnapshotReply(Core.Self, Core.Leader, Core.Term, stored.Snapshot.Position.Index, next)
                )
            );
        }

        if (next == stored.Snapshot.Size)
        {
            Core.IsInstalling = true;
            _toInstall = stored.Snapshot;
        }
    }

    /// <summary>
    /// Starts installing a snapshot after the queued entries are written. Those entries belong to the old log, and would
    /// otherwise end up in the new log.
    /// </summary>
    private void BeginInstall()
    {
        if (_toInstall is { } snapshot && !_persist.HoldsEntries)
        {
            _toInstall = null;
            _effects.Add(new ReplicaEffect.InstallSnapshot(snapshot));
        }
    }

    private void OnSnapshotInstalled(ReplicaEvent.SnapshotInstalled installed)
    {
        Core.Installed(installed.Snapshot.Position, installed.Snapshot.Configuration);
        Applied = _checkpointed = installed.Snapshot.Position.Index;
        _effects.AddRange(_reads.Applied(Applied));
    }

    private void OnSnapshotRejected()
    {
        _receiver.Reset();
        Core.IsInstalling = false;
    }
}
