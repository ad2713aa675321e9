namespace Pryvd.Health;

/// <summary>
/// The cluster-wide clock, used for command timestamps, token expiry, event pruning and certificate renewal. It follows the
/// nodes' clocks, but accepts a large jump only once it has persisted, because a time server may be briefly wrong.
/// </summary>
/// <param name="AtMs">
/// The cluster time when the monotonic clock showed <paramref name="Passed"/>, in milliseconds since 1970-01-01 UTC.
/// </param>
/// <param name="Passed">The value of the monotonic clock when the cluster time was recorded.</param>
/// <param name="IsAhead">
/// Whether the cluster time is ahead of the nodes' clocks. If so, the cluster time advances at half speed until the clocks catch
/// up. The cluster time cannot simply be set back, because command timestamps must not decrease.
/// </param>
/// <param name="ApartSince">
/// When the nodes' clocks began to differ from the cluster time by more than <see cref="Leap"/>, or null.
/// </param>
/// <param name="BackToMs">The time to which the cluster time should be set back. Set once the nodes' clocks have been far behind
/// for long enough.</param>
public sealed record ClusterTime(
    long AtMs,
    TimeSpan Passed,
    bool IsAhead = false,
    TimeSpan? ApartSince = null,
    long? BackToMs = null
)
{
    /// <summary>
    /// The largest clock jump that is accepted immediately. It is large enough for a cluster that was powered off over a long
    /// weekend.
    /// </summary>
    public static readonly TimeSpan Leap = TimeSpan.FromDays(3);

    public static readonly TimeSpan LeapConfirmationTime = TimeSpan.FromHours(1);

    /// <summary>An unconfirmed jump of up to this length may be an outage, so new certificates are made to last beyond it.</summary>
    public static readonly TimeSpan MaxOutage = TimeSpan.FromDays(365);

    /// <summary>
    /// The earliest plausible cluster time. An earlier cluster time, which can come from a machine without a clock battery, is
    /// corrected immediately.
    /// </summary>
    private static readonly long _firstMs = new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();

    /// <summary>The time on the nodes' clocks at <see cref="Passed"/>, if the cluster time was ahead of them.</summary>
    private long ClocksMs { get; init; }

    public long NowMs(TimeSpan passed)
    {
        var elapsedMs = (long)(passed - Passed).TotalMilliseconds;
        return IsAhead ? Math.Max(MinNowMs(passed), ClocksMs + elapsedMs) : AtMs + elapsedMs;
    }

    /// <summary>Returns the time that has been reached even if it has advanced at half speed since it was recorded.</summary>
    public long MinNowMs(TimeSpan passed) => AtMs + (long)((passed - Passed).TotalMilliseconds / 2);

    /// <summary>Returns the cluster time after comparing it with the nodes' clocks.</summary>
    /// <param name="clocksMs">The current time on the clocks of all nodes, including this one.</param>
    /// <param name="appliedMs">The timestamp of the last applied command.</param>
    /// <param name="passed">The current monotonic time.</param>
    public ClusterTime Follow(IEnumerable<long> clocksMs, long appliedMs, TimeSpan passed)
    {
        var now = Math.Max(NowMs(passed), appliedMs);
        var clock = Median(clocksMs, now);
        var isApart = Math.Abs(clock - now) > Leap.TotalMilliseconds && now >= _firstMs;
        TimeSpan? since = null;
        if (isApart)
        {
            var isSameDirection = IsAhead == (clock < now);
            since = isSameDirection ? ApartSince ?? passed : passed;
        }

        var hasLasted = passed - since >= LeapConfirmationTime;
        return (clock < now, isApart && !hasLasted) switch
        {
            (true, _) => new ClusterTime(now, passed, IsAhead: true, since, hasLasted ? clock : null) { ClocksMs = clock },
            (_, true) => new ClusterTime(now, passed, IsAhead: false, since),
            _ => new ClusterTime(clock, passed),
        };
    }

    /// <summary>
    /// Returns the median of the nodes' clocks, so that a few wrong clocks have no effect. Of two middle values, the one closer
    /// to the cluster time wins.
    /// </summary>
    private static long Median(IEnumerable<long> clocksMs, long nowMs)
    {
        var all = clocksMs.Order().ToList();
        var (low, high) = (all[(all.Count - 1) / 2], all[all.Count / 2]);
        return Math.Abs(low - nowMs) <= Math.Abs(high - nowMs) ? low : high;
    }
}
