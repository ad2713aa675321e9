using Pryv.Internal.V1;
using Pryvd.Guard.Native;

namespace Pryvd.Guard.Units;

/// <summary>
/// Tracks units whose main process has exited. systemd reports the exit status once no process of the unit is left. Used only by
/// <see cref="UnitWatch"/>, although starting threads also query the in-doubt units through it.
/// </summary>
internal sealed class UnitRuns(GuardLog log)
{
    private const int FirstPauseMs = 10;
    private const int LongestPauseMs = 1_000;

    /// <summary>After this time, systemd is assumed to have missed the exit of the main process.</summary>
    private const int MissedMs = 1_000;

    private readonly Dictionary<RunKey, Ending> _looks = [];
    private readonly Lock _doubting = new();
    private readonly HashSet<string> _doubts = [];
    private readonly List<(Run Run, int Pid)> _moved = [];
    private long _doubtsAtBootMs;

    // 0 while systemd is responsive.
    private long _quietUntilBootMs;

    /// <summary>Time of the next poll on CLOCK_BOOTTIME, or null if none is needed.</summary>
    public long? NextBootMs
    {
        get
        {
            if (_doubts.Count > 0)
            {
                return Math.Max(_quietUntilBootMs, _doubtsAtBootMs);
            }

            return _looks.Count > 0 ? Math.Max(_quietUntilBootMs, _looks.Values.Min(l => l.AtBootMs)) : null;
        }
    }

    /// <summary>Adds a run whose main process has exited.</summary>
    public void Add(Run run, FenceCause killed, long endedBootMs) => _looks[run.Key] = new Ending(run, killed, endedBootMs);

    /// <summary>Records a unit that may or may not have been started. It is terminated as soon as systemd responds.</summary>
    public void Doubt(string unit)
    {
        lock (_doubting)
        {
            _doubts.Add(unit);
        }
    }

    /// <summary>Whether a unit recorded by <see cref="Doubt"/> may still be running. Never blocks.</summary>
    public bool IsInDoubt(string unit)
    {
        // The lock holder is calling systemd, so some units are still in doubt.
        if (!_doubting.TryEnter())
        {
            return true;
        }

        try
        {
            return _doubts.Contains(unit);
        }
        finally
        {
            _doubting.Exit();
        }
    }

    /// <exception cref="GuardException">It is unknown whether an earlier start of the unit happened. A new start would be
    /// terminated together with it.</exception>
    public void RequireNoDoubt(string unit)
    {
        lock (_doubting)
        {
            if (_doubts.Contains(unit) && !Systemd.IsEnded(unit))
            {
                throw new GuardException($"It is not known whether an earlier start of {unit} succeeded, so that one is being stopped. The start will be retried.");
            }

            _doubts.Remove(unit);
        }
    }

    /// <summary>Returns the runs whose main process has changed since the last call.</summary>
    public IReadOnlyList<(Run Run, int Pid)> Moved()
    {
        var moved = _moved.ToList();
        _moved.Clear();
        return moved;
    }

    /// <summary>Returns the runs that have ended since the last call.</summary>
    public IReadOnlyList<(Run Run, GuardEnd End)> Ended()
    {
        var now = BootClock.NowMs();
        List<(Run Run, GuardEnd End)> ended = [];
        if (now < _quietUntilBootMs)
        {
            return ended;
        }

        try
        {
            EndDoubts(now);
            foreach (var look in _looks.Values.Where(l => l.AtBootMs <= now).ToList())
            {
                Look(look, now, ended);
            }

            _quietUntilBootMs = 0;
        }
        catch (GuardException silence)
        {
            // Back off, so that an unresponsive systemd costs one timeout per second, not one per unit.
            Say(silence);
            _quietUntilBootMs = BootClock.NowMs() + LongestPauseMs;
        }

        return ended;
    }

    private void EndDoubts(long now)
    {
        // The lock blocks new starts, which would otherwise be terminated too.
        lock (_doubting)
        {
            if (_doubts.Count > 0 && now >= _doubtsAtBootMs)
            {
                _doubts.RemoveWhere(Systemd.IsEnded);
                _doubtsAtBootMs = now + FirstPauseMs;
            }
        }
    }

    /// <summary>
    /// A program may replace its main process, for example to upgrade itself. systemd tracks that, but may miss the exit of a
    /// process that is not its child.
    /// </summary>
    private bool GoesOn(Ending look, UnitState state, long now)
    {
        var run = look.Run;
        var main = run.Record.StopAsked ? 0 : Systemd.MainOf(run.Record.Run.Unit, state);
        var isMoved = main > 0 && main != run.Record.Run.Pid && (state.Pid == 0 || main == state.Pid);
        if (isMoved)
        {
            _looks.Remove(run.Key);
            _moved.Add((run, main));
        }
        else if (now - look.SinceBootMs > MissedMs)
        {
            Systemd.Stop(run.Record.Run.Unit);
        }

        return isMoved;
    }

    private void Look(Ending look, long now, List<(Run Run, GuardEnd End)> ended)
    {
        var unit = look.Run.Record.Run.Unit;
        var state = Systemd.Read(unit);
        if (look.Run.HasSettings && state.IsRunning && GoesOn(look, state, now))
        {
            return;
        }

        if (state.IsOver)
        {
            // Save the exit status now: after the release, systemd stops the leftover processes and discards the status. If it
            // has to kill them, the unit becomes failed.
            look.Last ??= state;
            Systemd.Release(unit, state);
            state = Systemd.Read(unit);
        }

        // During a shutdown, systemd stops units in its own order, and this one may have exited long before its turn.
        if (!state.IsInactive && !(state.IsOver && (look.Run.LeavesOthers || Systemd.ProcessesOf(unit).Count == 0)))
        {
            // Leftover processes are still running. systemd would give them another grace period, which neither a lease nor an
            // expired grace period allows.
            var leaseEnd = look.Run.IsLeased ? look.Run.Record.Run.LeaseEndBootMs : long.MaxValue;
            if ((look.Killed != FenceCause.None && !look.Run.LeavesOthers) || leaseEnd <= now)
            {
                Systemd.Kill(unit);
            }

            look.EndedBootMs = look.Last is null ? look.EndedBootMs : now;
            look.PauseMs = Math.Min(LongestPauseMs, look.PauseMs * 2);
            look.AtBootMs = Math.Min(now + look.PauseMs, leaseEnd > now ? leaseEnd : long.MaxValue);
            return;
        }

        var last = look.Last ?? state;
        _looks.Remove(look.Run.Key);
        ended.Add((look.Run, RunEnds.Of(look.Run, last.Exit, look.Killed, look.EndedBootMs, last.IsOutOfMemory)));
    }

    private void Say(GuardException silence)
    {
        if (_quietUntilBootMs == 0)
        {
            log.Say($"systemd did not report the exit status of {_looks.Count} units; retrying once a second: {silence.Message}");
        }
    }

    private sealed class Ending(Run run, FenceCause killed, long endedBootMs)
    {
        public Run Run { get; } = run;

        public FenceCause Killed { get; } = killed;

        public long SinceBootMs { get; } = endedBootMs;

        public long EndedBootMs { get; set; } = endedBootMs;

        /// <summary>The unit's state when the main process exited, or null if not read yet.</summary>
        public UnitState? Last { get; set; }

        public long AtBootMs { get; set; }

        public int PauseMs { get; set; } = FirstPauseMs;
    }
}
