using System.Diagnostics;

namespace Benchmarks;

/// <summary>Waits for a condition with a timeout. The error names the condition that was not met.</summary>
internal static class Until
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    /// <param name="interval">Polling interval. Use a longer one if polling puts load on the system under test.</param>
    public static async Task HoldsAsync(
        string what,
        Func<Task<bool>> condition,
        TimeSpan timeout,
        CancellationToken stop,
        TimeSpan? interval = null
    )
    {
        var started = Stopwatch.GetTimestamp();
        while (!await condition())
        {
            if (Stopwatch.GetElapsedTime(started) > timeout)
            {
                throw new BenchException($"timed out after {timeout.TotalSeconds:F0} s waiting until: {what}");
            }

            await Task.Delay(interval ?? PollInterval, stop);
        }
    }
}
