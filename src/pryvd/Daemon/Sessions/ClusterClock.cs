using System.Collections.Concurrent;
using Pryvd.Health;

namespace Pryvd.Sessions;

/// <summary>
/// This node's view of the cluster time. The leader maintains the cluster time and includes it in the replies to node reports.
/// </summary>
public sealed class ClusterClock
{
    private static readonly TimeSpan MaxReportAge = TimeSpan.FromMinutes(1);

    private readonly TimeProvider _clock;
    private readonly long _started;

    /// <summary>
    /// For each node, the difference between its clock and this node's monotonic clock, as of that node's last report.
    /// </summary>
    private readonly ConcurrentDictionary<string, (long OffsetMs, TimeSpan HeardAt)> _others = new();
    private volatile ClusterTime _time;

    /// <summary>The max amount by which this node's time is behind the leader's.</summary>
    private long _maxLagMs;

    /// <param name="clock">This node's local clock.</param>
    /// <param name="appliedMs">Time of the last applied command, or zero if there is none.</param>
    public ClusterClock(TimeProvider clock, long appliedMs)
    {
        (_clock, _started) = (clock, clock.GetTimestamp());
        _time = new ClusterTime(appliedMs > 0 ? appliedMs : WallMs, TimeSpan.Zero);
        Adjust(appliedMs);
    }

    public long NowMs => _time.NowMs(Elapsed);

    /// <summary>A lower bound of the time on the leader, which may have slowed down since its last reply.</summary>
    public long MinNowMs => _time.MinNowMs(Elapsed);

    /// <summary>An upper bound of the time on the leader. It falls when a quick reply follows a slow one.</summary>
    public long MaxNowMs => NowMs + Volatile.Read(ref _maxLagMs);

    public DateTimeOffset Now => DateTimeOffset.FromUnixTimeMilliseconds(NowMs);

    /// <summary>Whether the cluster time differs widely from the nodes' clocks and has not been corrected yet.</summary>
    public bool IsSkewed => _time.ApartSince is not null;

    /// <summary>How far this node's clock is ahead while the cluster time ignores a jump of the clocks. Otherwise zero.</summary>
    public TimeSpan IgnoredLeap => TimeSpan.FromMilliseconds(IsSkewed ? Math.Max(0, WallMs - NowMs) : 0);

    /// <summary>
    /// If the cluster time is known to be far in the future, the time to which it must be set back. Otherwise null.
    /// </summary>
    public long? BackToMs => _time.BackToMs;

    private long WallMs => Math.Max(0, _clock.GetUtcNow().ToUnixTimeMilliseconds());

    private TimeSpan Elapsed => _clock.GetElapsedTime(_started);

    /// <summary>
    /// Adjusts the cluster time toward the clocks of the nodes that reported recently. The leader calls this periodically.
    /// </summary>
    public void Adjust(long appliedMs)
    {
        var elapsed = Elapsed;
        foreach (var expired in _others.Where(other => elapsed - other.Value.HeardAt > MaxReportAge))
        {
            _others.TryRemove(expired);
        }

        var clocks = _others.Values.Select(other => other.OffsetMs + (long)elapsed.TotalMilliseconds).Append(WallMs);
        _time = _time.Follow(clocks, appliedMs, elapsed);
        Volatile.Write(ref _maxLagMs, 0);
    }

    /// <summary>Records the clock reading that another node reported. Used on the leader.</summary>
    public void RecordNodeClock(string node, long clockMs) =>
        _others[node] = (clockMs - (long)Elapsed.TotalMilliseconds, Elapsed);

    /// <summary>Adopts the time received from the leader.</summary>
    /// <param name="roundTrip">The duration of the call. The leader read its time at some point during the call.</param>
    public void SetFromLeader(long timeMs, TimeSpan roundTrip = default)
    {
        Volatile.Write(ref _maxLagMs, (long)Math.Ceiling(roundTrip.TotalMilliseconds));
        _time = new ClusterTime(timeMs, Elapsed);
    }
}
