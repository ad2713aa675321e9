using System.Diagnostics;

namespace EndToEnd.Harness;

/// <summary>
/// Waits for a condition instead of a fixed time. Every wait has a timeout, and the failure names the condition that was not met.
/// </summary>
public static class Until
{
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan MinPollInterval = TimeSpan.FromMilliseconds(15);
    private static readonly TimeSpan MaxPollInterval = TimeSpan.FromSeconds(1);

    /// <summary>Waits until the probe returns a non-null value.</summary>
    /// <param name="interval">A fixed polling interval, for short-lived states.</param>
    public static async Task<T> Found<T>(string what, Func<Task<T?>> probe, TimeSpan? timeout = null, TimeSpan? interval = null)
        where T : class
    {
        var started = Stopwatch.GetTimestamp();
        while (true)
        {
            var probeStarted = Stopwatch.GetTimestamp();
            var missingFile = "";
            try
            {
                if (await probe() is { } found)
                {
                    return found;
                }
            }
            catch (IOException missing) when (missing is FileNotFoundException or DirectoryNotFoundException)
            {
                // The daemons create, rename and delete files while a probe reads them.
                missingFile = $". {missing.Message}";
            }

            var waited = Stopwatch.GetElapsedTime(started);
            Assert.True(
                waited < (timeout ?? DefaultTimeout),
                $"timed out after {waited.TotalSeconds:F1} s waiting until: {what}{missingFile}"
            );
            await Task.Delay(interval ?? PollInterval(waited, Stopwatch.GetElapsedTime(probeStarted)));
        }
    }

    /// <summary>
    /// A probe that starts a process would keep a CPU busy for the whole wait, and take it from the daemons. Slow probes are
    /// therefore repeated less often as the wait gets longer. This adds at most a twentieth to a measured duration.
    /// </summary>
    private static TimeSpan PollInterval(TimeSpan waited, TimeSpan probeDuration) =>
        TimeSpan.FromTicks(
            Math.Clamp(Math.Min(waited.Ticks / 20, probeDuration.Ticks * 20), MinPollInterval.Ticks, MaxPollInterval.Ticks)
        );

    /// <summary>Waits until the condition holds; returns how long that took.</summary>
    public static async Task<TimeSpan> Holds(
        string what,
        Func<Task<bool>> condition,
        TimeSpan? timeout = null,
        TimeSpan? interval = null
    )
    {
        var started = Stopwatch.GetTimestamp();
        await Found(what, async () => await condition() ? what : null, timeout, interval);
        return Stopwatch.GetElapsedTime(started);
    }
}
