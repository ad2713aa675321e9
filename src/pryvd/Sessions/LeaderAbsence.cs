namespace Pryvd.Sessions;

/// <summary>
/// Measures how long the cluster was without a leader, so that the next leader can report the outage afterwards. A member that
/// hears no leader may only be cut off itself. Therefore an absence counts only if it ends with an election.
/// </summary>
public sealed class LeaderAbsence(TimeProvider clock)
{
    /// <summary>Shorter absences are ordinary elections.</summary>
    private static readonly TimeSpan MinDuration = TimeSpan.FromSeconds(20);

    /// <summary>The time within which every running member reports to a new leader, even with the longest dead timeout.</summary>
    private static readonly TimeSpan ReportPeriod = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private long _lastSeenAt = clock.GetTimestamp();
    private bool _hasSeenLeader;

    /// <summary>The last absence that ended when this member heard from another leader.</summary>
    private Absence? _followed;

    /// <summary>The absence that this member's election ended, or null if this member does not lead.</summary>
    private Absence? _led;

    /// <summary>The time since this member last knew of a leader, or since it started.</summary>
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

    /// <summary>The absence that this member reports to its new leader, or zero.</summary>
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

    public void OnLeaderHeard()
    {
        lock (_lock)
        {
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
                _led ??= new Absence(clock.GetElapsedTime(_lastSeenAt), clock.GetTimestamp());
            }
            else if (_led is not null)
            {
                (_led, _lastSeenAt, _hasSeenLeader) = (null, clock.GetTimestamp(), true);
            }
        }
    }

    /// <summary>Only a leader that was started during the outage needs the reports of the other members.</summary>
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

    /// <summary>Returns the outage that this leader's election ended. Null if there was none, or reports are still due.</summary>
    /// <param name="nowMs">The cluster time.</param>
    public (long SinceMs, long EndedMs)? FindOutage(long nowMs)
    {
        lock (_lock)
        {
            if (_led is not { } own || own.Duration < MinDuration || (!_hasSeenLeader && IsRecent(own)))
            {
                return null;
            }

            var endedMs = nowMs - (long)clock.GetElapsedTime(own.EndedAt).TotalMilliseconds;
            return (Math.Max(0, endedMs - (long)own.Duration.TotalMilliseconds), endedMs);
        }
    }

    private bool IsRecent(Absence absence) => clock.GetElapsedTime(absence.EndedAt) < ReportPeriod;

    private sealed record Absence(TimeSpan Duration, long EndedAt);
}
