using System.Globalization;
using Pryvd.Guard.Native;

namespace Pryvd.Guard.Holding;

/// <summary>
/// Freezes all processes of an instance with SIGSTOP until they are thawed or the timeout expires. It runs on its own thread, so
/// that nothing else in the guard can delay the thaw. The pids are written to a file first: if the guard dies, a helper shell
/// thaws them, and so does the next guard.
/// </summary>
/// <param name="file">The file for the pids.</param>
/// <param name="longestMs">Timeout, measured from when the first process is stopped.</param>
internal sealed class Hold(Family family, string file, int longestMs)
{
    private const string Script = "while read -r l; do :; done; while read -r p; do kill -s CONT \"$p\"; done <\"$1\"";
    private const int LookMs = 1;

    /// <summary>
    /// A process that has not stopped after this many polls may be waiting not for the disk but for a child that it has just
    /// started with vfork and that is already stopped.
    /// </summary>
    private const int LooksBeforeRelease = 20;

    private readonly ManualResetEventSlim _end = new();
    private readonly HashSet<int> _stopped = [];
    private long _beganBootMs;
    private string? _broken;

    /// <summary>Why the processes resumed, or may have resumed, before the caller thawed them. Empty if they did not.</summary>
    public string Broken => Volatile.Read(ref _broken) ?? "";

    public int Processes => _stopped.Count;

    /// <summary>Time from stopping the first process to the thaw.</summary>
    public int HeldMs { get; private set; }

    private int LeftMs => _beganBootMs == 0 ? longestMs : (int)Math.Max(0, _beganBootMs + longestMs - BootClock.NowMs());

    /// <summary>Thaws the processes. Callable from any thread.</summary>
    /// <param name="broken">The reason, if the caller did not request the thaw.</param>
    public void End(string? broken = null)
    {
        Interlocked.CompareExchange(ref _broken, broken, null);
        _end.Set();
    }

    /// <summary>Freezes the processes and returns when they have been thawed, even after a failure.</summary>
    /// <param name="held">Called when all processes are stopped.</param>
    public void Run(Action held)
    {
        LastWill? will = null;
        try
        {
            File.WriteAllText(file, "");
            will = LastWill.Start(Script, "pryvd-guard-hold", file);
            if (StopAll())
            {
                held();
                if (!_end.Wait(LeftMs))
                {
                    End($"the pause reached its limit of {longestMs} ms");
                }
            }
            else
            {
                End($"not all processes could be paused within {longestMs} ms; some are waiting for the disk");
            }
        }
        finally
        {
            GoOn();
            will?.Finish();
        }
    }

    /// <summary>Thaws processes that a previous guard left frozen.</summary>
    public static void LetFormerGo(IEnumerable<string> files)
    {
        foreach (var file in files)
        {
            foreach (var line in File.ReadLines(file))
            {
                _ = int.TryParse(line, NumberStyles.None, CultureInfo.InvariantCulture, out var pid) && pid > 1 ? Sys.Kill(pid, PosixSignals.GoOn) : 0;
            }

            File.Delete(file);
        }
    }

    /// <returns>Whether all processes of the instance are stopped.</returns>
    private bool StopAll()
    {
        // A stopped process cannot fork. So the set is complete once all known processes are stopped and a new scan finds no
        // others.
        for (var areStill = true; !_end.IsSet && LeftMs > 0;)
        {
            var found = family.Find();
            var more = found.Keys.Where(pid => !_stopped.Contains(pid) && !ProcessTable.StandsStill(pid)).ToList();
            if (areStill && more.Count == 0)
            {
                return true;
            }

            Stop(more);
            areStill = AwaitStill(found);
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
            _ = Sys.Kill(pid, PosixSignals.StandStill);
        }
    }

    /// <returns>Whether all signalled processes have stopped.</returns>
    private bool AwaitStill(IReadOnlyDictionary<int, ProcessFacts> found)
    {
        var moving = _stopped.ToList();
        for (var looks = 0; looks < LooksBeforeRelease && !_end.IsSet && LeftMs > 0; looks++)
        {
            moving.RemoveAll(ProcessTable.StandsStill);
            if (moving.Count == 0)
            {
                return true;
            }

            _ = Sys.Poll([], 0, LookMs);
        }

        Release(found.Where(process => moving.Contains(process.Value.Parent)).Select(process => process.Key));
        return false;
    }

    private void Release(IEnumerable<int> processes)
    {
        foreach (var pid in processes.Where(_stopped.Remove))
        {
            _ = Sys.Kill(pid, PosixSignals.GoOn);
        }

        _ = Sys.Poll([], 0, LookMs);
    }

    private void GoOn()
    {
        foreach (var pid in _stopped)
        {
            _ = Sys.Kill(pid, PosixSignals.GoOn);
        }

        HeldMs = _beganBootMs == 0 ? 0 : (int)(BootClock.NowMs() - _beganBootMs);
        File.Delete(file);
    }
}
