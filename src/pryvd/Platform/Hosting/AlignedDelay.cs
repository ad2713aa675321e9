namespace Pryvd.Hosting;

/// <summary>
/// Aligns polling loops so that they wake at the same time. A loop with a short interval wakes at whole multiples of that
/// interval. This saves CPU time, because waking a thread costs more than most polls do.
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

        // A timer may fire slightly early. Skip the wake-up time that is about to arrive, so that the loop does not wake twice
        // for it.
        var remaining = TimeSpan.FromTicks(interval.Ticks - (now.Ticks % interval.Ticks));
        return remaining < interval / 10 ? remaining + interval : remaining;
    }
}
