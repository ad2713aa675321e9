using System.Diagnostics;

namespace EndToEnd.Harness;

/// <summary>
/// Waits for a condition instead of a fixed time. Every wait has a timeout, and the failure names the condition that was not met.
/// </summary>
public static class Until
{
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(15);

    /// <summary>Waits until the probe returns a non-null value.</summary>
    /// <param name="interval">Polling interval. Use a shorter one for short-lived states.</param>
    public static async Task<T> Found<T>(string what, Func<Task<T?>> probe, TimeSpan? timeout = null, TimeSpan? interval = null)
        where T : class
    {
        var started = Stopwatch.GetTimestamp();
        while (true)
        {
            if (await probe() is { } found)
            {
                return found;
            }

            var waited = Stopwatch.GetElapsedTime(started);
            Assert.True(
                waited < (timeout ?? DefaultTimeout),
                $"timed out after {waited.TotalSeconds:F1} s waiting until: {what}"
            );
            await Task.Delay(interval ?? PollInterval);
        }
    }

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
