using System.Diagnostics;
using Benchmarks.Scenarios;

namespace Benchmarks.Report;

/// <summary>
/// Measures one small durable write on the idle machine. If flushes are nearly free, CPU time decides the comparison.
/// </summary>
internal static class FlushProbe
{
    private const int Flushes = 200;

    /// <summary>Returns the median time to write and flush 256 bytes, in microseconds.</summary>
    public static double MedianMicroseconds(string folder)
    {
        var path = Path.Combine(folder, "probe");
        var times = new List<double>(Flushes);
        using (var file = File.OpenHandle(path, FileMode.Create, FileAccess.Write, FileShare.None, FileOptions.DeleteOnClose))
        {
            for (var i = 0; i < Flushes; i++)
            {
                var started = Stopwatch.GetTimestamp();
                RandomAccess.Write(file, new byte[256], i * 256);
                RandomAccess.FlushToDisk(file);
                times.Add(Stopwatch.GetElapsedTime(started).TotalMicroseconds);
            }
        }

        return Median.Of(times);
    }
}
