using System.Diagnostics;
using System.Globalization;
using System.Text;
using EndToEnd.Harness;

namespace EndToEnd.Components;

/// <summary>
/// Reads the heartbeats that a test's instances write with lab/beat.py, to find out which process was alive where and when.
/// </summary>
/// <param name="path">The heartbeat file.</param>
internal sealed class Beats(string path)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(string Instance, int Pid), Life> _lives = [];
    private long _read;

    /// <summary>The current time on the heartbeats' clock, in nanoseconds.</summary>
    public static long Now => (long)(Stopwatch.GetTimestamp() * (1e9 / Stopwatch.Frequency));

    /// <summary>Returns the lifetimes of all processes of a component or of one instance.</summary>
    public IReadOnlyList<Life> Lives(string name)
    {
        lock (_gate)
        {
            Read();
            return
            [
                .. _lives
                    .Values.Where(life => life.Instance == name || life.Instance.StartsWith(name + "/", StringComparison.Ordinal))
                    .OrderBy(life => life.First),
            ];
        }
    }

    /// <summary>
    /// Returns the processes that have neither exited nor been suspended. The age of the last heartbeat would not tell, because a
    /// busy machine delays heartbeats.
    /// </summary>
    public IReadOnlyList<Life> Alive(string name) => [.. Lives(name).Where(life => IsRunning(life.Pid))];

    /// <summary>H4: asserts that no two processes of an instance were ever alive at the same time.</summary>
    public void RequireNeverTwo(string component)
    {
        foreach (var lives in Lives(component).GroupBy(life => life.Instance))
        {
            var twice = lives
                .SelectMany(one =>
                    lives.Where(other => other.Pid != one.Pid && other.Overlaps(one)).Select(other => $"{one} and {other}")
                )
                .ToList();
            Assert.True(twice.Count == 0, $"two at once:\n{string.Join('\n', twice)}");
        }
    }

    private bool IsRunning(int pid) =>
        ProcFiles.Read(pid, "cmdline").Contains(path, StringComparison.Ordinal)
        && !ProcFiles.Read(pid, "stat").Contains(") T ", StringComparison.Ordinal);

    private void Read()
    {
        if (!File.Exists(path))
        {
            return;
        }

        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        file.Position = _read;
        var bytes = new byte[file.Length - _read];
        file.ReadExactly(bytes);
        var completeBytes = Array.LastIndexOf(bytes, (byte)'\n') + 1;
        _read += completeBytes;
        foreach (var line in Encoding.UTF8.GetString(bytes, 0, completeBytes).Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            AddHeartbeat(line.Split(' '));
        }
    }

    private void AddHeartbeat(string[] fields)
    {
        var (at, pid) = (long.Parse(fields[0], CultureInfo.InvariantCulture), int.Parse(fields[4], CultureInfo.InvariantCulture));
        var known = _lives.GetValueOrDefault((fields[1], pid));
        _lives[(fields[1], pid)] = known is null
            ? new Life(fields[1], fields[2], long.Parse(fields[3], CultureInfo.InvariantCulture), pid, at, at)
            : known with
            {
                Last = Math.Max(known.Last, at),
            };
    }
}
