using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// Stops runs. Every process of a run is signalled and gets the full grace period, even if the main process exits first, as a
/// start script does. An exited child stays a zombie until then, so that its pid, by which the fence kills the group, cannot be
/// reused.
/// </summary>
internal sealed partial class Runs
{
    /// <summary>Per run. Any further processes are found by another scan after these have exited.</summary>
    private const int MaxAwaited = 64;

    /// <summary>Runs whose process group was signalled. Processes that left the group still need the signal.</summary>
    private readonly HashSet<Run> _signalled = [];

    /// <summary>
    /// Runs whose main process has exited. Units and containers are excluded, because their parents clean up the remaining
    /// processes.
    /// </summary>
    private IEnumerable<Run> Exiting =>
        _runs.Values.Where(run => run is { IsAlive: true, EndedBootMs: > 0, IsUnit: false, IsContainer: false });

    /// <summary>
    /// Finds the remaining processes of runs, and ends the runs that have none or whose grace period has expired. A single scan
    /// of the process table covers all runs.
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

    /// <summary>Adopts a run whose main process exited while no guard was running.</summary>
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

        // The pid of a zombie is not reused, so everything that needs the pid happens before reaping.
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

    /// <summary>Returns the live processes of each run: those in its session and those that have its marker.</summary>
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
                    Run: sessions.GetValueOrDefault(process.Facts.Session)
                        ?? markers.GetValueOrDefault(ProcessTable.VariableOf(process.Pid, MarkerVariable) ?? ""),
                    process.Pid,
                    process.Facts.Group
                )
            )
            .Where(process => process.Run is { } run && wanted.Contains(run))
            .ToLookup(process => process.Run!, process => (process.Pid, process.Group));
    }
}
