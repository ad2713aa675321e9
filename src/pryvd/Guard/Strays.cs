using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// Kills leftover processes of instances that must no longer run. The processes are found by an identifying environment variable,
/// even if they left the instance's Unix session.
/// </summary>
internal sealed class Strays(GuardLog log)
{
    private const int ScanIntervalMs = 1_000;

    private readonly HashSet<string> _markers = [];
    private readonly Dictionary<string, long> _nextBootMs = [];
    private readonly HashSet<int> _killed = [];

    /// <summary>
    /// Adds the environment variable that marks an ended program's processes. The next scan kills any that are left.
    /// </summary>
    public void Add(string marker) => _markers.Add(marker);

    /// <summary>
    /// Kills all processes that are marked by one of the registered or given environment variables. Scans the process table only
    /// once.
    /// </summary>
    /// <param name="starting">
    /// Identifies, by environment variable, the programs that must be killed but are still starting. Their processes may appear
    /// at any time.
    /// </param>
    /// <param name="lasting">
    /// Identifies, by environment variable, the systemd units that are still stopping. Stopping may be slow, so these are checked
    /// only once a second.
    /// </param>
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
                log.Log($"killing process {pid}, which is left over from a program that has ended ({line})");
            }

            _ = Sys.Kill(pid, PosixSignals.Kill);
        }

        // Remember the killed pids, so that each is logged only once. A process that is blocked on disk I/O survives until the
        // disk responds.
        _killed.Clear();
        _killed.UnionWith(found.Select(process => process.Pid));
        _markers.Clear();
    }
}
