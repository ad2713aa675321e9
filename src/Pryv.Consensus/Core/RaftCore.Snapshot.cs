namespace Pryv.Consensus.Core;

/// <summary>
/// The Raft protocol logic for snapshots (Raft, section 7). The Replica class sends and stores the snapshot chunks.
/// </summary>
public sealed partial class RaftCore
{
    /// <summary>Records that sending a snapshot failed or was abandoned. The leader then probes the member's log again.</summary>
    public void SnapshotFailed(MemberId member)
    {
        if (Role == RaftRole.Leader && _progress.TryGetValue(member, out var p) && p.State == ReplicationState.Snapshot)
        {
            p.BecomeProbe();
        }
    }

    /// <summary>Whether <paramref name="member"/> waits for a snapshot.</summary>
    public bool NeedsSnapshot(MemberId member) =>
        Role == RaftRole.Leader && _progress.TryGetValue(member, out var p) && p.State == ReplicationState.Snapshot;

    /// <summary>
    /// Whether a received snapshot may replace the state machine and the log. The snapshot must be newer than both. A leader or
    /// candidate must keep its log, because other members may have voted based on that log.
    /// </summary>
    public bool MayInstall(LogPosition snapshot) =>
        Role == RaftRole.Follower && !IsInstalling && snapshot.Index > Commit && !_log.Matches(snapshot);

    private void OnSnapshotChunk(Message.SnapshotChunk m)
    {
        FollowLeader(m.From);
        if (IsInstalling)
        {
            return;
        }

        if (_log.Matches(m.Snapshot.Position))
        {
            // The log already contains all entries that the snapshot covers. Keep the log, because its later entries may have
            // been acknowledged (Raft, figure 13, step 6).
            _log.CommitTo(m.Snapshot.Position.Index);
        }

        if (m.Snapshot.Position.Index <= _log.Commit)
        {
            SendAfterPersist(new Message.AppendReply(Self, m.From, Term, true, _log.Commit, LogPosition.Zero));
            return;
        }

        _chunks.Add(m);
    }

    private void OnSnapshotReply(Message.SnapshotReply m)
    {
        if (Role == RaftRole.Leader && _progress.TryGetValue(m.From, out var p))
        {
            p.Heard();
        }
    }
}
