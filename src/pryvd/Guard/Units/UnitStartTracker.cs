using Pryvd.Guard.Native;
using Pryvd.Model;

namespace Pryvd.Guard.Units;

/// <summary>
/// Tracks systemd units that are starting. A unit with custom settings may run commands first, wait for readiness, or daemonize,
/// so the start can take any amount of time. Used only by <see cref="UnitWatch"/>.
/// </summary>
/// <param name="started">Called with the pid of the main process.</param>
/// <param name="failed">Called with the reason, or with null if a stop was requested.</param>
internal sealed class UnitStartTracker(Action<Run, int> started, Action<Run, string?> failed, GuardLog log)
{
    private const int MinBackoffMs = 10;
    private const int MaxBackoffMs = 500;

    private readonly Dictionary<RunKey, Start> _starts = [];

    /// <summary>Time of the next poll on CLOCK_BOOTTIME, or null if none is needed.</summary>
    public long? NextBootMs => _starts.Count == 0 ? null : _starts.Values.Min(start => start.AtBootMs);

    public void Add(Run run) => _starts[run.Key] = new Start(run, BootClock.NowMs());

    public void Poll()
    {
        var now = BootClock.NowMs();
        foreach (var start in _starts.Values.Where(start => start.AtBootMs <= now).ToList())
        {
            start.BackoffMs = Backoff.NextMs(start.BackoffMs, MaxBackoffMs);
            start.AtBootMs = now + start.BackoffMs;
            try
            {
                if (IsSettled(start))
                {
                    _starts.Remove(start.Run.Key);
                }

                start.IsUnresponsive = false;
            }
            catch (GuardException failure)
            {
                LogUnresponsive(start, failure);
            }
        }
    }

    private bool IsSettled(Start start)
    {
        var unit = start.Run.Record.Run.Unit;
        var state = Systemd.Read(unit);
        if (start.IsStopping)
        {
            var isReleased = Systemd.TryRelease(unit, state);
            if (isReleased)
            {
                failed(start.Run, start.Failure);
            }

            return isReleased;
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
            (start.IsStopping, start.Failure) = (
                true,
                start.Run.IsWanted
                    ? $"{unit} could not be started: {FailureOf(unit, state)}. For systemd's log: journalctl -u {unit} -n 20"
                    : null
            );
            Systemd.Stop(unit);
        }

        return false;
    }

    /// <summary>Returns why the unit failed to start, or null while it may still start.</summary>
    private static string? FailureOf(string unit, UnitState state) =>
        state.StartFailure ?? (state.IsInactive && !Systemd.IsLoaded(unit) ? "a condition under 'unit' is not met" : null);

    private void LogUnresponsive(Start start, GuardException failure)
    {
        if (!start.IsUnresponsive)
        {
            log.Log($"systemd did not report the start of {start.Run.Key}; retrying: {failure.Message}");
        }

        start.IsUnresponsive = true;
    }

    private sealed class Start(Run run, long atBootMs)
    {
        public Run Run { get; } = run;

        public long AtBootMs { get; set; } = atBootMs;

        public int BackoffMs { get; set; } = MinBackoffMs;

        /// <summary>Why the start failed, or null if the start was cancelled.</summary>
        public string? Failure { get; set; }

        /// <summary>Whether the unit was told to stop, so that it can no longer start.</summary>
        public bool IsStopping { get; set; }

        public bool IsUnresponsive { get; set; }
    }
}
