using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Pryvd.Guard.Output;
using Pryvd.Model;

namespace Pryvd.Operations.Work;

/// <summary>
/// Writes the progress of a data transfer to the job's output on this node, one line every few seconds. Progress is not
/// replicated.
/// </summary>
/// <param name="folder">The job's log folder.</param>
internal sealed partial class CopyProgress(string folder, TimeProvider clock) : IDisposable
{
    private const long LogBytes = 1 << 20;
    private const int MaxLineLength = 4_096;
    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromSeconds(15);

    private readonly InstanceLog _log = new(folder, LogBytes, files: 2);
    private long _reportedAt;
    private int _reportedPercent = -1;

    /// <param name="output">The output of rsync with --info=progress2.</param>
    public async Task FollowAsync(Stream output, CancellationToken cancel)
    {
        using var reader = new StreamReader(output, Encoding.Latin1);
        var (line, buffer) = (new StringBuilder(), new char[1_024]);
        for (int read; (read = await reader.ReadAsync(buffer, cancel)) > 0; )
        {
            foreach (var c in buffer.AsSpan(0, read))
            {
                if (c is '\r' or '\n')
                {
                    HandleLine(line.ToString());
                    line.Clear();
                }
                else if (line.Length < MaxLineLength)
                {
                    line.Append(c);
                }
            }
        }
    }

    /// <summary>Optional callback that is invoked with each progress line.</summary>
    public Action<string>? OnLine { get; init; }

    public void Report(string text)
    {
        OnLine?.Invoke(text);
        _log.Add("stdout", Encoding.UTF8.GetBytes(text), clock.GetUtcNow());
        _log.Flush(clock.GetUtcNow());
        _reportedAt = clock.GetTimestamp();
    }

    /// <summary>Writes a progress line with the amount copied so far, unless one was written recently.</summary>
    /// <param name="expectedBytes">The estimated total, or 0 if it is unknown.</param>
    public void ReportCopied(long bytes, long expectedBytes, TimeSpan elapsed)
    {
        var percent = expectedBytes > 0 ? (int)Math.Min(99, bytes * 100 / expectedBytes) : 0;
        if (elapsed < MinInterval || !IsDue(percent))
        {
            return;
        }

        var rate = bytes / elapsed.TotalSeconds;
        var copied = $"{Quantities.FormatApproximateSize(bytes)}, {Quantities.FormatApproximateSize((long)rate)}/s";
        var left = TimeSpan.FromSeconds(Math.Ceiling(Math.Max(0, expectedBytes - bytes) / Math.Max(1, rate)));
        _reportedPercent = percent;
        Report(percent > 0 ? $"{percent} %, {copied}, {JobMessages.Time(left)} left" : copied);
    }

    public void Dispose() => _log.Dispose();

    /// <summary>Converts a line of rsync's output into a progress line. Returns null if it contains no progress.</summary>
    public static (int Percent, string Text)? ParseLine(string line) =>
        Progress().Match(line) is { Success: true } match
            ? (
                int.Parse(match.Groups[2].ValueSpan, CultureInfo.InvariantCulture),
                $"{match.Groups[2]} %, {match.Groups[1]} bytes, {match.Groups[3]}, {match.Groups[4]} left"
            )
            : null;

    private bool IsDue(int percent)
    {
        var elapsed = clock.GetElapsedTime(_reportedAt);
        return elapsed >= MaxInterval || (elapsed >= MinInterval && percent != _reportedPercent);
    }

    private void HandleLine(string line)
    {
        if (ParseLine(line) is { Percent: > 0 } now && IsDue(now.Percent))
        {
            _reportedPercent = now.Percent;
            Report(now.Text);
        }
    }

    [GeneratedRegex(@"^\s*([\d,]+)\s+(\d+)%\s+(\S+/s)\s+(\d+:\d\d:\d\d)")]
    private static partial Regex Progress();
}
