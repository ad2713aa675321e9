namespace Pryvd.Hosting;

/// <summary>
/// Computes the delay between the iterations of a polling loop. All loops with a short interval wake at multiples of their
/// interval, so that they share one wake-up. This saves CPU time, because waking a thread costs more than most polls do.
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

        // A timer may fire slightly before the multiple of the interval that it was set for. Skip that multiple, so that the loop
        // does not wake twice for it.
        var remaining = TimeSpan.FromTicks(interval.Ticks - (now.Ticks % interval.Ticks));
        return remaining < interval / 10 ? remaining + interval : remaining;
    }
}
