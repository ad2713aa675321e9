using Pryv.Internal.V1;
using Pryvd.Guard.Native;
using Pryvd.Model;

namespace Pryvd.Guard.Units;

/// <summary>
/// Tracks systemd units whose main process has exited, until systemd reports the exit status. systemd does that only once all of
/// a unit's processes are gone. Only <see cref="UnitWatch"/> uses this class. The methods for unconfirmed starts may be called
/// from other threads.
/// </summary>
internal sealed class UnitExitTracker(GuardLog log)
{
    private const int MinBackoffMs = 10;
    private const int MaxBackoffMs = 1_000;

    /// <summary>
    /// If systemd has not noticed the exit of a unit's main process after this time, it is assumed to have missed the exit.
    /// </summary>
    private const int MissedMs = 1_000;

    private readonly Dictionary<RunKey, PendingExit> _pending = [];
    private readonly Lock _inDoubtLock = new();
    private readonly HashSet<string> _inDoubt = [];
    private readonly List<(Run Run, int Pid)> _moved = [];
    private long _nextInDoubtCheckBootMs;

    // Time until which systemd is not polled, or 0 while systemd is responsive.
    private long _backoffUntilBootMs;

    /// <summary>Time of the next poll on CLOCK_BOOTTIME, or null if none is needed.</summary>
    public long? NextBootMs
    {
        get
        {
            if (_inDoubt.Count > 0)
            {
                return Math.Max(_backoffUntilBootMs, _nextInDoubtCheckBootMs);
            }

            return _pending.Count > 0 ? Math.Max(_backoffUntilBootMs, _pending.Values.Min(l => l.AtBootMs)) : null;
        }
    }

    /// <summary>Starts tracking a systemd unit whose main process has exited.</summary>
    public void Add(Run run, FenceCause killed, long endedBootMs) =>
        _pending[run.Key] = new PendingExit(run, killed, endedBootMs);

    /// <summary>
    /// Records that systemd did not confirm the start of a unit, so the unit may or may not be running. The unit is terminated as
    /// soon as systemd responds.
    /// </summary>
    public void MarkInDoubt(string unit)
    {
        lock (_inDoubtLock)
        {
            _inDoubt.Add(unit);
        }
    }

    /// <summary>Whether a unit recorded by <see cref="MarkInDoubt"/> may still be running. Never blocks.</summary>
    public bool IsInDoubt(string unit)
    {
        // If the lock is held, another thread is still stopping the units that systemd may or may not have started. Assume that
        // this unit is running.
        if (!_inDoubtLock.TryEnter())
        {
            return true;
        }

        try
        {
            return _inDoubt.Contains(unit);
        }
        finally
        {
            _inDoubtLock.Exit();
        }
    }

    /// <summary>
    /// If an earlier start of the unit was never confirmed, terminates the unit so that it can be started again.
    /// </summary>
    /// <exception cref="GuardException">
    /// An earlier start of the unit is still being terminated, and a new start would be terminated with it.
    /// </exception>
    public void RequireNotInDoubt(string unit)
    {
        lock (_inDoubtLock)
        {
            if (_inDoubt.Contains(unit) && !Systemd.TryTerminate(unit))
            {
                throw new GuardException(
                    $"The result of an earlier start of {unit} is unknown, so the unit is being stopped. The start will "
                        + "be retried."
                );
            }

            _inDoubt.Remove(unit);
        }
    }

    /// <summary>Returns the units whose main process has changed since the last call.</summary>
    public IReadOnlyList<(Run Run, int Pid)> TakeMoved()
    {
        var moved = _moved.ToList();
        _moved.Clear();
        return moved;
    }

    /// <summary>Returns the units that have ended since the last call.</summary>
    public IReadOnlyList<(Run Run, GuardEnd End)> PollEnded()
    {
        var now = BootClock.NowMs();
        List<(Run Run, GuardEnd End)> ended = [];
        if (now < _backoffUntilBootMs)
        {
            return ended;
        }

        try
        {
            TerminateInDoubt(now);
            foreach (var pending in _pending.Values.Where(l => l.AtBootMs <= now).ToList())
            {
                Poll(pending, now, ended);
            }

            _backoffUntilBootMs = 0;
        }
        catch (GuardException failure)
        {
            // Pause polling, so that an unresponsive systemd causes one timeout per second instead of one timeout per unit.
            LogUnresponsive(failure);
            _backoffUntilBootMs = BootClock.NowMs() + MaxBackoffMs;
        }

        return ended;
    }

    private void TerminateInDoubt(long now)
    {
        // Hold the lock so that no systemd unit starts meanwhile. A new unit with the same name as one of these would be
        // terminated by mistake.
        lock (_inDoubtLock)
        {
            if (_inDoubt.Count > 0 && now >= _nextInDoubtCheckBootMs)
            {
                _inDoubt.RemoveWhere(Systemd.TryTerminate);
                _nextInDoubtCheckBootMs = now + MinBackoffMs;
            }
        }
    }

    /// <summary>
    /// Whether the systemd unit has a new main process, for example after the program upgraded itself. systemd notices the
    /// change, but may miss that process's exit, because it is not systemd's child.
    /// </summary>
    private bool HasNewMainProcess(PendingExit pending, UnitState state, long now)
    {
        var run = pending.Run;
        var main = run.Record.StopAsked ? 0 : Systemd.MainOf(run.Record.Run.Unit, state);
        var isMoved = main > 0 && main != run.Record.Run.Pid && (state.Pid == 0 || main == state.Pid);
        if (isMoved)
        {
            _pending.Remove(run.Key);
            _moved.Add((run, main));
        }
        else if (now - pending.SinceBootMs > MissedMs)
        {
            Systemd.Stop(run.Record.Run.Unit);
        }

        return isMoved;
    }

    private void Poll(PendingExit pending, long now, List<(Run Run, GuardEnd End)> ended)
    {
        var unit = pending.Run.Record.Run.Unit;
        var state = Systemd.Read(unit);
        if (pending.Run.HasSettings && state.IsRunning && HasNewMainProcess(pending, state, now))
        {
            return;
        }

        if (state.HasExited)
        {
            // Save the exit status before the unit is stopped or reset, because systemd then discards the status and stops the
            // leftover processes. If systemd has to kill those processes, the unit's state changes to failed.
            pending.Last ??= state;
            Systemd.Release(unit, state);
            state = Systemd.Read(unit);
        }

        // Do not wait for an exited unit to become inactive. During a shutdown, systemd stops units in its own order, which may
        // take a long time.
        if (!state.IsInactive && !(state.HasExited && (pending.Run.LeavesOthers || Systemd.ProcessesOf(unit).Count == 0)))
        {
            // Some processes are left. Kill them if the lease or the grace period has expired, because systemd would give them a
            // second grace period.
            var leaseEnd = pending.Run.IsLeased ? pending.Run.Record.Run.LeaseEndBootMs : long.MaxValue;
            if ((pending.Killed != FenceCause.None && !pending.Run.LeavesOthers) || leaseEnd <= now)
            {
                Systemd.Kill(unit);
            }

            pending.EndedBootMs = pending.Last is null ? pending.EndedBootMs : now;
            pending.BackoffMs = Backoff.NextMs(pending.BackoffMs, MaxBackoffMs);
            pending.AtBootMs = Math.Min(now + pending.BackoffMs, leaseEnd > now ? leaseEnd : long.MaxValue);
            return;
        }

        var last = pending.Last ?? state;
        _pending.Remove(pending.Run.Key);
        ended.Add((pending.Run, RunEnds.Create(pending.Run, last.Exit, pending.Killed, pending.EndedBootMs, last.IsOutOfMemory)));
    }

    private void LogUnresponsive(GuardException failure)
    {
        if (_backoffUntilBootMs == 0)
        {
            log.Log(
                $"systemd did not report the exit status of {_pending.Count} units; retrying once a second: {failure.Message}"
            );
        }
    }

    private sealed class PendingExit(Run run, FenceCause killed, long endedBootMs)
    {
        public Run Run { get; } = run;

        public FenceCause Killed { get; } = killed;

        public long SinceBootMs { get; } = endedBootMs;

        public long EndedBootMs { get; set; } = endedBootMs;

        /// <summary>The unit's state when the main process exited, or null if not read yet.</summary>
        public UnitState? Last { get; set; }

        public long AtBootMs { get; set; }

        public int BackoffMs { get; set; } = MinBackoffMs;
    }
}
