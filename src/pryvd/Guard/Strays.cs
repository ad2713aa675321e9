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
    /// Registers the environment variable that identifies the processes of an ended program, so that the next scan kills any that
    /// are left.
    /// </summary>
    public void Add(string marker) => _markers.Add(marker);

    /// <summary>
    /// Kills all processes that have one of the registered or given environment variables, in a single scan of the process table.
    /// </summary>
    /// <param name="starting">
    /// The environment variables that identify programs which should no longer run but are still starting. Their processes may
    /// appear at any time.
    /// </param>
    /// <param name="lasting">
    /// The identifying environment variables of units that systemd has not stopped yet. Stopping may be slow, so these are
    /// checked only once a second.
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
