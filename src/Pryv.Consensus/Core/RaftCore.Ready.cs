namespace Pryv.Consensus.Core;

/// <summary>
/// Collects the pending output of the Raft core (writes, messages and entries to apply) into one <see cref="Ready"/>.
/// </summary>
public sealed partial class RaftCore
{
    private List<Message> _messages = [];
    private List<Message> _messagesAfterPersist = [];
    private List<ReadOutcome> _readOutcomes = [];
    private List<Message.SnapshotChunk> _chunks = [];
    private HashSet<MemberId> _snapshotsWanted = [];
    private bool _stepDownAfterReady;

    /// <summary>
    /// Returns the pending work for the caller to carry out, or null if there is none. Each piece of work is returned only once.
    /// </summary>
    /// <param name="withCommitted">
    /// Whether to include committed entries. Pass false while the state machine is still busy with earlier entries.
    /// </param>
    public Ready? TakeReady(bool withCommitted = true)
    {
        if (Role == RaftRole.Leader)
        {
            BeginReads();
            Replicate();
        }

        var entries = _log.HasUnpersisted ? _log.TakeUnpersisted() : [];
        if (entries.Count > 0 && Role == RaftRole.Leader)
        {
            // The leader acknowledges its own disk write by sending itself an AppendReply, just as a follower would (thesis,
            // section 10.2.1).
            SendAfterPersist(new Message.AppendReply(Self, Self, Term, true, _log.Last, LogPosition.Zero));
        }

        var ready = new Ready(
            TakeHardState(entries.Count > 0),
            entries,
            Take(ref _messages, []),
            Take(ref _messagesAfterPersist, []),
            withCommitted && _log.HasCommitted ? _log.TakeCommitted(_options.MaxApplyBytes) : [],
            Take(ref _readOutcomes, []),
            Take(ref _chunks, []),
            [.. Take(ref _snapshotsWanted, [])]
        );
        StepDownIfRemoved();
        return IsNothing(ready) ? null : ready;
    }

    /// <summary>
    /// Returns the term, vote and commit index to persist, or null. The commit index is only a hint, so a change to it alone is
    /// not written. It is also capped at the last entry on disk, so that a crash cannot leave it pointing to missing entries.
    /// </summary>
    private HardState? TakeHardState(bool withEntries)
    {
        var state = new HardState(Term, _votedFor, LogIndex.Min(Commit, _log.Durable));
        var changed = state.Term != _persistedState.Term || state.VotedFor != _persistedState.VotedFor;
        if (!changed && (!withEntries || state == _persistedState))
        {
            return null;
        }

        _persistedState = state;
        return state;
    }

    private void StepDownIfRemoved()
    {
        if (_stepDownAfterReady)
        {
            _stepDownAfterReady = false;
            BecomeFollower(Term, MemberId.None);
        }
    }

    private void Send(Message message) => _messages.Add(message);

    private void SendAfterPersist(Message message) => _messagesAfterPersist.Add(message);

    private static bool IsNothing(Ready ready) =>
        !ready.MustPersist
        && ready.Messages.Count == 0
        && ready.MessagesAfterPersist.Count == 0
        && ready.Committed.Count == 0
        && ready.Reads.Count == 0
        && ready.Chunks.Count == 0
        && ready.SnapshotsWanted.Count == 0;

    private static T Take<T>(ref T collection, T next)
    {
        var taken = collection;
        collection = next;
        return taken;
    }
}
