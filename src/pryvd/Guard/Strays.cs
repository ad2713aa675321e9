using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// Kills leftover processes of runs that must no longer run. They are found by the marker in their environment, even if they left
/// the run's session.
/// </summary>
internal sealed class Strays(GuardLog log)
{
    private const int ScanIntervalMs = 1_000;

    private readonly HashSet<string> _markers = [];
    private readonly Dictionary<string, long> _nextBootMs = [];
    private readonly HashSet<int> _killed = [];

    /// <summary>Adds the marker of a run that has ended.</summary>
    public void Add(string marker) => _markers.Add(marker);

    /// <summary>Kills the processes of all markers in a single scan of the process table.</summary>
    /// <param name="starting">Markers whose processes may appear at any time.</param>
    /// <param name="lasting">Markers of units that only systemd can stop permanently, which may take long. They are scanned for
    /// once a second.</param>
    public void Kill(IEnumerable<string> starting, IReadOnlySet<string> lasting)
    {
        var now = BootClock.NowMs();
        _nextBootMs.Keys.Except(lasting).ToList().ForEach(marker => _nextBootMs.Remove(marker));
        foreach (var marker in lasting.Where(marker => _nextBootMs.GetValueOrDefault(marker) <= now))
        {
            _nextBootMs[marker] = now + ScanIntervalMs;
            _markers.Add(marker);
        }

        _markers.UnionWith(starting);
        if (_markers.Count == 0)
        {
            return;
        }

        var found = ProcessTable.WithVariable(Runs.MarkerVariable, _markers).ToList();
        foreach (var (pid, line) in found)
        {
            if (!_killed.Contains(pid))
            {
                log.Log($"process {pid} is left over from a run that has ended and is killed ({line})");
            }

            _ = Sys.Kill(pid, PosixSignals.Kill);
        }

        // Remember the pids to log each only once: a process that waits for a disk dies only when the disk responds.
        _killed.Clear();
        _killed.UnionWith(found.Select(process => process.Pid));
        _markers.Clear();
    }
}
