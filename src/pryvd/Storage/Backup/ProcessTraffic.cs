using System.Diagnostics;
using System.Globalization;

namespace Pryvd.Backup;

/// <summary>Reads the kernel's I/O counters of a process, which cover files, pipes and sockets.</summary>
internal sealed class ProcessTraffic(int process)
{
    /// <summary>
    /// A process that transfers fewer bytes than this counts as idle. The threshold is not zero, because restic keeps writing
    /// progress output even when it has stalled.
    /// </summary>
    private const long MinProgressBytes = 1 << 20;

    private long _lastBytes;
    private long _since = Stopwatch.GetTimestamp();

    /// <summary>Returns how long the process has done almost no I/O.</summary>
    public TimeSpan IdleTime()
    {
        var moved = Count("rchar:") + Count("wchar:");
        if (moved is null || moved - _lastBytes >= MinProgressBytes)
        {
            (_lastBytes, _since) = (moved ?? _lastBytes, Stopwatch.GetTimestamp());
        }

        return Stopwatch.GetElapsedTime(_since);
    }

    /// <summary>Returns the bytes written so far, or null if the counter cannot be read.</summary>
    public long? Written() => Count("wchar:");

    private long? Count(string name)
    {
        try
        {
            var line = File.ReadLines($"/proc/{process}/io")
                .FirstOrDefault(line => line.StartsWith(name, StringComparison.Ordinal));
            return line is null
                ? null
                : long.Parse(line.AsSpan(name.Length), NumberStyles.AllowLeadingWhite, CultureInfo.InvariantCulture);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
