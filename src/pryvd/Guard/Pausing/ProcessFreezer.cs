using System.Globalization;
using Pryvd.Guard.Native;

namespace Pryvd.Guard.Pausing;

/// <summary>
/// Pauses all processes of an instance with SIGSTOP until the caller resumes them or the timeout expires. A dedicated thread
/// ensures that nothing delays resuming them. The pids are first written to a file, so that a helper shell or a restarted guard
/// process can resume the processes after a crash.
/// </summary>
/// <param name="file">The file to which the pids of the paused processes are written.</param>
/// <param name="timeoutMs">Timeout, measured from when the first process is stopped.</param>
internal sealed class ProcessFreezer(InstanceProcesses processes, string file, int timeoutMs)
{
    private const string Script = "while read -r l; do :; done; while read -r p; do kill -s CONT \"$p\"; done <\"$1\"";
    private const int PollIntervalMs = 1;

    /// <summary>
    /// If a process has not stopped after this many polls, its children are resumed. The process may be blocked in vfork, waiting
    /// for a child that is already stopped.
    /// </summary>
    private const int PollsBeforeRelease = 20;

    private readonly ManualResetEventSlim _end = new();
    private readonly HashSet<int> _stopped = [];
    private long _beganBootMs;
    private string? _abortReason;

    /// <summary>
    /// Why the processes were, or may have been, resumed early. Empty if they stayed paused until the caller asked to resume
    /// them.
    /// </summary>
    public string AbortReason => Volatile.Read(ref _abortReason) ?? "";

    public int Processes => _stopped.Count;

    /// <summary>
    /// How long the project was paused, measured from when its first process was stopped until it was resumed.
    /// </summary>
    public int FrozenMs { get; private set; }

    private int RemainingMs => _beganBootMs == 0 ? timeoutMs : (int)Math.Max(0, _beganBootMs + timeoutMs - BootClock.NowMs());

    /// <summary>Resumes the paused processes. Callable from any thread.</summary>
    /// <param name="abortReason">Why the processes are resumed early, or null if the caller asked to resume them.</param>
    public void End(string? abortReason = null)
    {
        Interlocked.CompareExchange(ref _abortReason, abortReason, null);
        _end.Set();
    }

    /// <summary>
    /// Pauses the processes and returns after they have been resumed. They are resumed even if an error occurs.
    /// </summary>
    /// <param name="onFrozen">Called when all processes are stopped.</param>
    public void Run(Action onFrozen)
    {
        CleanupShell? cleanup = null;
        try
        {
            File.WriteAllText(file, "");
            cleanup = CleanupShell.Start(Script, "pryvd-guard-hold", file);
            if (StopAll())
            {
                onFrozen();
                if (!_end.Wait(RemainingMs))
                {
                    End($"the project was paused for the maximum of {timeoutMs} ms");
                }
            }
            else
            {
                End($"not all processes could be paused within {timeoutMs} ms; some are waiting for the disk");
            }
        }
        finally
        {
            ThawAll();
            cleanup?.Finish();
        }
    }

    /// <summary>Resumes the processes that a previous guard process left paused.</summary>
    public static void ThawOrphans(IEnumerable<string> files)
    {
        foreach (var file in files)
        {
            foreach (var line in File.ReadLines(file))
            {
                _ =
                    int.TryParse(line, NumberStyles.None, CultureInfo.InvariantCulture, out var pid) && pid > 1
                        ? Sys.Kill(pid, PosixSignals.Continue)
                        : 0;
            }

            File.Delete(file);
        }
    }

    /// <returns>Whether all processes of the instance are now paused.</returns>
    private bool StopAll()
    {
        // A stopped process cannot fork. All processes have therefore been found once every known process is stopped and a new
        // scan finds no others.
        for (var allStopped = true; !_end.IsSet && RemainingMs > 0; )
        {
            var found = processes.Find();
            var more = found.Keys.Where(pid => !_stopped.Contains(pid) && !ProcessTable.IsStopped(pid)).ToList();
            if (allStopped && more.Count == 0)
            {
                return true;
            }

            Stop(more);
            allStopped = WaitUntilStopped(found);
        }

        return false;
    }

    private void Stop(List<int> processes)
    {
        File.AppendAllLines(file, processes.Select(pid => pid.ToString(CultureInfo.InvariantCulture)));
        _beganBootMs = _beganBootMs == 0 ? BootClock.NowMs() : _beganBootMs;
        foreach (var pid in processes)
        {
            _stopped.Add(pid);
            _ = Sys.Kill(pid, PosixSignals.Stop);
        }
    }

    /// <returns>Whether all signalled processes have stopped.</returns>
    private bool WaitUntilStopped(IReadOnlyDictionary<int, ProcessStat> found)
    {
        var running = _stopped.ToList();
        for (var polls = 0; polls < PollsBeforeRelease && !_end.IsSet && RemainingMs > 0; polls++)
        {
            running.RemoveAll(ProcessTable.IsStopped);
            if (running.Count == 0)
            {
                return true;
            }

            _ = Sys.Poll([], 0, PollIntervalMs);
        }

        Release(found.Where(process => running.Contains(process.Value.Parent)).Select(process => process.Key));
        return false;
    }

    private void Release(IEnumerable<int> processes)
    {
        foreach (var pid in processes.Where(_stopped.Remove))
        {
            _ = Sys.Kill(pid, PosixSignals.Continue);
        }

        _ = Sys.Poll([], 0, PollIntervalMs);
    }

    private void ThawAll()
    {
        foreach (var pid in _stopped)
        {
            _ = Sys.Kill(pid, PosixSignals.Continue);
        }

        FrozenMs = _beganBootMs == 0 ? 0 : (int)(BootClock.NowMs() - _beganBootMs);
        File.Delete(file);
    }
}
