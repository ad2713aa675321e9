namespace Pryvd.Hosting;

/// <summary>
/// The delay of a polling loop. Waking a thread costs more CPU time than most polls do, so all loops with a short interval wake
/// at multiples of their interval and share one wake-up.
/// </summary>
internal static class AlignedDelay
{
    private static readonly TimeSpan MaxAlignedInterval = TimeSpan.FromSeconds(2);

    /// <summary>Waits for about <paramref name="interval"/> or less. Intervals of more than two seconds are not shortened.</summary>
    public static Task WaitAsync(TimeSpan interval, TimeProvider clock, CancellationToken cancel = default) =>
        Task.Delay(Until(interval, clock.GetElapsedTime(startingTimestamp: 0)), clock, cancel);

    /// <summary>Returns the time from <paramref name="now"/> to the next multiple of the interval.</summary>
    public static TimeSpan Until(TimeSpan interval, TimeSpan now)
    {
        if (interval <= TimeSpan.Zero || interval > MaxAlignedInterval)
        {
            return interval;
        }

        // A timer may fire slightly early. The multiple that it was set for must not cause a second wake-up.
        var remaining = TimeSpan.FromTicks(interval.Ticks - (now.Ticks % interval.Ticks));
        return remaining < interval / 10 ? remaining + interval : remaining;
    }
}
