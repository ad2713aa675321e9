using System.Diagnostics;
using Pryv.Consensus;

namespace Pryvd.Sessions;

/// <summary>
/// Tracks how stale the local state is: the time since it was last known to contain all committed entries. Recent contact with
/// the leader is not enough, because the node may still be catching up.
/// </summary>
public sealed class StateAge
{
    /// <summary>
    /// Maximum number of queued samples. Each sample is a commit index and the time at which it was seen. When the queue is full,
    /// the newest sample is overwritten. The local state may then look older than it is, but never newer.
    /// </summary>
    private const int MaxSamples = 64;

    private readonly Lock _gate = new();
    private readonly Queue<(LogIndex Commit, long At)> _samples = new();
    private (LogIndex Commit, long At)? _newest;
    private long? _reachedAt;

    /// <summary>Records the highest known commit index at a point in time.</summary>
    /// <param name="commit">
    /// The commit index reported by the leader. A lower value than before is ignored, because the leader never reports an index
    /// beyond the end of this follower's log.
    /// </param>
    /// <param name="applied">The locally applied index.</param>
    /// <param name="at">A <see cref="Stopwatch"/> timestamp.</param>
    public void RecordCommit(LogIndex commit, LogIndex applied, long at)
    {
        lock (_gate)
        {
            if (_newest is { } newest)
            {
                commit = LogIndex.Max(commit, newest.Commit);
                if (commit > newest.Commit && _samples.Count < MaxSamples)
                {
                    _samples.Enqueue(newest);
                }
            }

            _newest = (commit, at);
            Advance(applied);
        }
    }

    /// <summary>Returns the time since the local state was last known to be up to date, or null if that is unknown.</summary>
    public TimeSpan? GetAge(LogIndex applied, long now)
    {
        lock (_gate)
        {
            Advance(applied);
            return _reachedAt is { } at ? Stopwatch.GetElapsedTime(at, Math.Max(at, now)) : null;
        }
    }

    private void Advance(LogIndex applied)
    {
        while (_samples.TryPeek(out var sample) && sample.Commit <= applied)
        {
            _reachedAt = _samples.Dequeue().At;
        }

        if (_samples.Count == 0 && _newest is { } newest && newest.Commit <= applied)
        {
            _reachedAt = newest.At;
        }
    }
}
