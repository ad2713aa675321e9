using System.Diagnostics;

namespace Benchmarks;

/// <summary>Waits for a condition with a timeout. The error names the condition that was not met.</summary>
internal static class Until
{
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(10);

    /// <param name="pace">Polling interval. Use a longer one if polling puts load on the system under test.</param>
    public static async Task HoldsAsync(string what, Func<Task<bool>> condition, TimeSpan patience, CancellationToken stop, TimeSpan? pace = null)
    {
        var started = Stopwatch.GetTimestamp();
        while (!await condition())
        {
            if (Stopwatch.GetElapsedTime(started) > patience)
            {
                throw new BenchException($"timed out after {patience.TotalSeconds:F0} s waiting until: {what}");
            }

            await Task.Delay(pace ?? Pace, stop);
        }
    }
}
