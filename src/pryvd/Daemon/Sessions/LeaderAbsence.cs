using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryvd.Model.Alerts;

namespace Pryvd.Sessions;

/// <summary>
/// Measures how long the cluster was without a leader, so that the next leader can report the outage. If this member hears from
/// no leader, the cause may be just its own network connection. A period without a leader therefore counts as an outage only if
/// it ends with an election.
/// </summary>
/// <param name="beforeStartMs">
/// The cluster time at which this member last knew of a leader before its daemon started, or null if that is unknown.
/// </param>
public sealed class LeaderAbsence(TimeProvider clock, long? beforeStartMs = null)
{
    /// <summary>Minimum time without a leader that counts as an outage. Shorter periods are normal during an election.</summary>
    private static readonly TimeSpan MinDuration = TimeSpan.FromSeconds(20);

    /// <summary>
    /// Every running member sends its first report to a new leader within this time, even with the longest allowed timeout for
    /// declaring a node dead.
    /// </summary>
    private static readonly TimeSpan ReportPeriod = TimeSpan.FromSeconds(30);

    /// <summary>A longer time without a leader means that the quorum was lost.</summary>
    private static readonly TimeSpan MaxElectionTime = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private long _lastSeenAt = clock.GetTimestamp();
    private bool _hasSeenLeader;

    /// <summary>Since when this member has known of leaders without an interruption, and the last one that it followed.</summary>
    private (long Since, MemberId Leader) _quorum;

    /// <summary>The last candidate before the first leader, if it had no entries that this member lacks.</summary>
    private Message.Vote? _candidate;

    /// <summary>When the first leader was elected, if the cluster had none while this member was down.</summary>
    private long? _firstElectionAt;

    /// <summary>The last period without a leader that ended with the election of another node.</summary>
    private Absence? _followed;

    /// <summary>
    /// How long the cluster had no leader before this member was elected. Null if this member is not the leader.
    /// </summary>
    private Absence? _led;

    /// <summary>
    /// The time since this member last knew of a leader. If it has never known one, the time since the member started.
    /// </summary>
    public TimeSpan Current
    {
        get
        {
            lock (_lock)
            {
                return _led is null ? clock.GetElapsedTime(_lastSeenAt) : TimeSpan.Zero;
            }
        }
    }

    /// <summary>How long this member was recently without a leader, or zero. The value is reported to the new leader.</summary>
    public TimeSpan ToReport
    {
        get
        {
            lock (_lock)
            {
                return _followed is { } last && IsRecent(last) ? last.Duration : TimeSpan.Zero;
            }
        }
    }

    /// <summary>For a leader: how long the quorum had lasted at its election, and the leader that it followed until then.</summary>
    internal (TimeSpan QuorumAge, MemberId Predecessor) Election
    {
        get
        {
            lock (_lock)
            {
                return (_led is null ? TimeSpan.Zero : clock.GetElapsedTime(_quorum.Since, _led.EndedAt), _quorum.Leader);
            }
        }
    }

    /// <summary>Observes the first election, because its winner may lose the leadership before it records the outage.</summary>
    /// <param name="last">The last index of this member's log.</param>
    public void OnMessage(Message message, LogIndex last)
    {
        lock (_lock)
        {
            if (_hasSeenLeader)
            {
                return;
            }

            if (message is Message.Vote vote && vote.Last.Index <= last)
            {
                _candidate = vote;
            }
            else if (
                message is Message.Append or Message.Heartbeat
                && (message.From, message.Term) == (_candidate?.From, _candidate?.Term)
            )
            {
                _firstElectionAt = clock.GetTimestamp();
            }
        }
    }

    public void OnLeaderHeard() => OnLeaderHeard(MemberId.None);

    internal void OnLeaderHeard(MemberId leader)
    {
        lock (_lock)
        {
            RestartQuorumIfLost();
            _quorum.Leader = leader;
            var duration = clock.GetElapsedTime(_lastSeenAt);
            (_lastSeenAt, _hasSeenLeader) = (clock.GetTimestamp(), true);
            if (duration >= MinDuration && _led is null)
            {
                _followed = new Absence(duration, _lastSeenAt);
            }
        }
    }

    public void OnRoleChanged(bool leads)
    {
        lock (_lock)
        {
            if (leads)
            {
                RestartQuorumIfLost();
                _led ??= new Absence(clock.GetElapsedTime(_lastSeenAt), clock.GetTimestamp());
                _firstElectionAt = _hasSeenLeader ? _firstElectionAt : _led.EndedAt;
            }
            else if (_led is not null)
            {
                (_led, _lastSeenAt, _hasSeenLeader) = (null, clock.GetTimestamp(), true);
                _quorum.Leader = MemberId.None;
            }
        }
    }

    /// <summary>
    /// Records how long another member saw no leader. Used only if this node, the new leader, started during the outage and could
    /// not measure all of it.
    /// </summary>
    public void OnReported(TimeSpan duration)
    {
        lock (_lock)
        {
            if (!_hasSeenLeader && _led is { } own && IsRecent(own) && duration > own.Duration)
            {
                _led = own with { Duration = duration };
            }
        }
    }

    /// <summary>
    /// Returns the start and end of the leaderless period that ended when this node was elected. Returns null if there was none,
    /// or if the other members have not all reported yet.
    /// </summary>
    /// <param name="nowMs">The cluster time.</param>
    public LeaderOutage? FindOutage(long nowMs)
    {
        lock (_lock)
        {
            if (_led is not { } own)
            {
                return null;
            }

            // A member that wins its first election had no leader in the meantime either. Any leader would have recorded that the
            // member is unreachable, and a member that lacks a committed entry cannot be elected.
            var endedMs = nowMs - (long)clock.GetElapsedTime(own.EndedAt).TotalMilliseconds;
            if (_firstElectionAt is { } first && clock.GetElapsedTime(first, own.EndedAt) < MinDuration)
            {
                var firstMs = nowMs - (long)clock.GetElapsedTime(first).TotalMilliseconds;
                if (firstMs - beforeStartMs >= (MinDuration + LastLeaderFile.Interval).TotalMilliseconds)
                {
                    return new LeaderOutage(beforeStartMs.GetValueOrDefault(), firstMs, IncludesRestart: true);
                }
            }

            if (own.Duration < MinDuration || (!_hasSeenLeader && IsRecent(own)))
            {
                return null;
            }

            return new LeaderOutage(Math.Max(0, endedMs - (long)own.Duration.TotalMilliseconds), endedMs);
        }
    }

    private void RestartQuorumIfLost()
    {
        if (_led is null && (!_hasSeenLeader || clock.GetElapsedTime(_lastSeenAt) > MaxElectionTime))
        {
            _quorum = (clock.GetTimestamp(), MemberId.None);
        }
    }

    private bool IsRecent(Absence absence) => clock.GetElapsedTime(absence.EndedAt) < ReportPeriod;

    private sealed record Absence(TimeSpan Duration, long EndedAt);
}
