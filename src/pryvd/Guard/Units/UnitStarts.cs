using Pryvd.Guard.Native;

namespace Pryvd.Guard.Units;

/// <summary>
/// Tracks units that are starting. A unit with its own settings may run commands first, wait for readiness, or daemonize, so the
/// start can take any amount of time. Used only by <see cref="UnitWatch"/>.
/// </summary>
/// <param name="started">Called with the pid of the main process.</param>
/// <param name="failed">Called with the reason, or with null if the run was asked to stop.</param>
internal sealed class UnitStarts(Action<Run, int> started, Action<Run, string?> failed, GuardLog log)
{
    private const int FirstPauseMs = 10;
    private const int LongestPauseMs = 500;

    private readonly Dictionary<RunKey, Start> _starts = [];

    /// <summary>Time of the next poll on CLOCK_BOOTTIME, or null if none is needed.</summary>
    public long? NextBootMs => _starts.Count == 0 ? null : _starts.Values.Min(start => start.AtBootMs);

    public void Add(Run run) => _starts[run.Key] = new Start(run, BootClock.NowMs());

    public void Look()
    {
        var now = BootClock.NowMs();
        foreach (var start in _starts.Values.Where(start => start.AtBootMs <= now).ToList())
        {
            start.PauseMs = Math.Min(LongestPauseMs, start.PauseMs * 2);
            start.AtBootMs = now + start.PauseMs;
            try
            {
                if (IsOver(start))
                {
                    _starts.Remove(start.Run.Key);
                }

                start.IsSilent = false;
            }
            catch (GuardException silence)
            {
                Say(start, silence);
            }
        }
    }

    private bool IsOver(Start start)
    {
        var unit = start.Run.Record.Run.Unit;
        var state = Systemd.Read(unit);
        if (start.IsEnding)
        {
            var hasGone = Systemd.HasGone(unit, state);
            if (hasGone)
            {
                failed(start.Run, start.Failure);
            }

            return hasGone;
        }

        var main = 0;
        if (start.Run.IsWanted && !state.IsStarting && state.StartFailure is null)
        {
            main = state.IsRunning ? Systemd.MainOf(unit, state) : state.Pid;
        }

        if (main > 0)
        {
            started(start.Run, main);
            return true;
        }

        if (!start.Run.IsWanted || FailureOf(unit, state) is not null)
        {
            (start.IsEnding, start.Failure) = (true, start.Run.IsWanted ? $"{unit} could not be started: {FailureOf(unit, state)}. For systemd's log: journalctl -u {unit} -n 20" : null);
            Systemd.Stop(unit);
        }

        return false;
    }

    /// <summary>Returns null while the unit may still start.</summary>
    private static string? FailureOf(string unit, UnitState state) => state.StartFailure ?? (state.IsInactive && !Systemd.IsLoaded(unit) ? "a condition under 'unit' is not met" : null);

    private void Say(Start start, GuardException silence)
    {
        if (!start.IsSilent)
        {
            log.Say($"systemd did not report the start of {start.Run.Key}; retrying: {silence.Message}");
        }

        start.IsSilent = true;
    }

    private sealed class Start(Run run, long atBootMs)
    {
        public Run Run { get; } = run;

        public long AtBootMs { get; set; } = atBootMs;

        public int PauseMs { get; set; } = FirstPauseMs;

        /// <summary>Null if the start was cancelled rather than failed.</summary>
        public string? Failure { get; set; }

        /// <summary>Whether the unit was told to stop, so that it can no longer start.</summary>
        public bool IsEnding { get; set; }

        public bool IsSilent { get; set; }
    }
}
