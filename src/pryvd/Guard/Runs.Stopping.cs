using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// Stops instances. Every process of an instance receives the stop signal and gets the full grace period, even if the main
/// process (such as a start script) exits first. The main process is reaped last, so that its pid, which is also the process
/// group id, cannot be reused.
/// </summary>
internal sealed partial class Runs
{
    /// <summary>
    /// Maximum number of processes per instance that are monitored after the main process has exited. When these have exited,
    /// another scan finds any further processes.
    /// </summary>
    private const int MaxAwaited = 64;

    /// <summary>
    /// Instances whose process group has received the stop signal. Processes that left the group must still be signalled
    /// separately.
    /// </summary>
    private readonly HashSet<Run> _signalled = [];

    /// <summary>
    /// Instances whose main process has exited. Units and containers are excluded, because systemd or the container engine cleans
    /// up their remaining processes.
    /// </summary>
    private IEnumerable<Run> Exiting =>
        _runs.Values.Where(run => run is { IsAlive: true, EndedBootMs: > 0, IsUnit: false, IsContainer: false });

    /// <summary>
    /// Finds the remaining processes of stopping instances in a single scan of the process table. An instance counts as ended
    /// when no process remains or its grace period has expired.
    /// </summary>
    public void ProcessStops()
    {
        var ended = Exiting.Where(run => run.Remaining.Count == 0 || fence.HasKilled(run.Key)).ToList();
        if (ended.Count == 0 && _signalled.Count == 0)
        {
            return;
        }

        var processes = ProcessesOf([.. ended, .. _signalled]);
        foreach (var run in _signalled)
        {
            SignalAll(processes[run].Where(process => process.Group != run.Record.Run.Pid), run.SentSignal);
        }

        _signalled.Clear();
        foreach (var run in ended)
        {
            HandleRemaining(run, [.. processes[run]]);
        }
    }

    /// <summary>
    /// Takes over an instance's leftover processes, if its main process exited while no supervisor was running.
    /// </summary>
    public void AdoptRemaining(Run run)
    {
        run.EndedBootMs = BootClock.NowMs();
        fence.Add(run.Key, run.Record.Run.Pid, leaseEndBootMs: null);
        AddOutput(run);
    }

    private void HandleRemaining(Run run, IReadOnlyList<(int Pid, int Group)> remaining)
    {
        if (remaining.Count == 0 || fence.HasKilled(run.Key))
        {
            Finish(run, remaining);
            return;
        }

        if (run.SentSignal == 0)
        {
            // The main process exited on its own. Stop its children gracefully, because they may have data to save.
            run.SentSignal = run.StopPolicy.Signal;
            SignalAll(remaining, run.SentSignal);
            fence.LimitGrace(run.Key, BootClock.NowMs() + run.StopPolicy.GraceMs);
        }

        run.Await(remaining.Take(MaxAwaited).Select(process => ProcessHandle.Open(process.Pid)).OfType<ProcessHandle>());
    }

    private void Finish(Run run, IReadOnlyList<(int Pid, int Group)> remaining)
    {
        var exit = run.IsChild ? run.Process?.PeekExit() : null;
        var pid = run.Record.Run.Pid;

        // Kills the process group before reaping the main process, because the pid cannot be reused while the process is a
        // zombie.
        _ = Sys.Kill(-pid, PosixSignals.Kill);
        SignalAll(remaining, PosixSignals.Kill);
        var killed = fence.Remove(run.Key);
        deathWatch.Remove(pid);
        run.Await([]);
        run.Process?.Reap();
        run.Process?.Dispose();
        run.Process = null;
        End(run, RunEnds.Create(run, exit, killed, BootClock.NowMs()), mayHaveMore: remaining.Count > 0);
    }

    private static void SignalAll(IEnumerable<(int Pid, int Group)> processes, int signal)
    {
        foreach (var (pid, _) in processes)
        {
            _ = Sys.Kill(pid, signal);
        }
    }

    /// <summary>
    /// Returns the live processes of each instance. A process belongs to an instance if it is in the instance's Unix session or
    /// has the environment variable that identifies the instance's processes.
    /// </summary>
    private ILookup<Run, (int Pid, int Group)> ProcessesOf(HashSet<Run> wanted)
    {
        var sessions = Alive
            .Where(run => run is { IsContainer: false, Process: not null } or { IsContainer: false, IsUnit: false })
            .DistinctBy(run => run.Record.Run.Pid)
            .ToDictionary(run => run.Record.Run.Pid);
        var markers = wanted.ToDictionary(run => MarkerOf(run.Key), StringComparer.Ordinal);
        return ProcessTable
            .All()
            .Select(process =>
                (
                    Run: sessions.GetValueOrDefault(process.Stat.Session)
                        ?? markers.GetValueOrDefault(ProcessTable.VariableOf(process.Pid, MarkerVariable) ?? ""),
                    process.Pid,
                    process.Stat.Group
                )
            )
            .Where(process => process.Run is { } run && wanted.Contains(run))
            .ToLookup(process => process.Run!, process => (process.Pid, process.Group));
    }
}
