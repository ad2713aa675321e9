using Pryv.Internal.V1;
using Pryvd.Guard.Native;

namespace Pryvd.Guard.Units;

/// <summary>
/// Polls systemd for the state of units on a dedicated thread, so that other threads never wait for systemd. This matters most
/// for the thread that enforces leases. The callbacks run on the polling thread.
/// </summary>
internal sealed class UnitWatch
{
    private const int StackBytes = 256 << 10;

    private readonly Queue<Action> _actions = new();
    private readonly UnitExitTracker _ended;
    private readonly UnitStartTracker _starts;
    private readonly Action<Run, int> _onStarted;
    private readonly Action<Run, GuardEnd> _onEnded;
    private readonly GuardLog _log;

    /// <summary>Starts the polling thread.</summary>
    /// <param name="onStarted">Called with the main pid when a unit has started or its main process has changed.</param>
    /// <param name="onFailed">Called when a unit did not start, with the reason, or with null if a stop was requested.</param>
    /// <param name="onEnded">Called when a unit has ended.</param>
    public UnitWatch(Action<Run, int> onStarted, Action<Run, string?> onFailed, Action<Run, GuardEnd> onEnded, GuardLog log)
    {
        (_onStarted, _onEnded, _log) = (onStarted, onEnded, log);
        (_ended, _starts) = (new UnitExitTracker(log), new UnitStartTracker(onStarted, onFailed, log));
        new Thread(Run, StackBytes) { Name = "units", IsBackground = true }.Start();
    }

    /// <summary>Starts tracking a unit whose start was requested.</summary>
    public void AddStart(Run run) => Post(() => _starts.Add(run));

    /// <summary>Starts tracking a unit whose main process has exited.</summary>
    public void AddEnd(Run run, FenceCause killed)
    {
        var now = BootClock.NowMs();
        Post(() => _ended.Add(run, killed, now));
    }

    /// <summary>
    /// Records that systemd did not confirm the start of a unit, so the unit may or may not be running. The unit is terminated as
    /// soon as systemd responds.
    /// </summary>
    public void MarkInDoubt(string unit)
    {
        // Record the unit now, not on the polling thread. That thread may still be waiting for systemd when the next start
        // request arrives.
        _ended.MarkInDoubt(unit);
        Post(() => { });
    }

    /// <summary>Whether a unit recorded by <see cref="MarkInDoubt"/> may still be running. Never blocks.</summary>
    public bool IsInDoubt(string unit) => _ended.IsInDoubt(unit);

    /// <summary>
    /// If an earlier start of the unit was never confirmed, terminates the unit so that it can be started again. May block on
    /// systemd.
    /// </summary>
    /// <exception cref="GuardException">
    /// The systemd unit is still being stopped, so a newly started process would be terminated too.
    /// </exception>
    public void RequireNotInDoubt(string unit) => _ended.RequireNotInDoubt(unit);

    private int NextTimeoutMs =>
        (_ended.NextBootMs, _starts.NextBootMs) switch
        {
            (null, null) => Timeout.Infinite,
            var (ended, started) => (int)
                Math.Clamp(Math.Min(ended ?? long.MaxValue, started ?? long.MaxValue) - BootClock.NowMs(), 0, int.MaxValue),
        };

    private void Run()
    {
        while (true)
        {
            var action = Next();
            _log.RunGuarded("monitoring units", () =>
            {
                action?.Invoke();
                Poll();
            });
        }
    }

    private void Post(Action action)
    {
        lock (_actions)
        {
            _actions.Enqueue(action);
            Monitor.Pulse(_actions);
        }
    }

    /// <summary>Waits for the next queued action. Returns null when it is time to poll.</summary>
    private Action? Next()
    {
        lock (_actions)
        {
            return
                _actions.TryDequeue(out var action) || (Monitor.Wait(_actions, NextTimeoutMs) && _actions.TryDequeue(out action))
                ? action
                : null;
        }
    }

    private void Poll()
    {
        _starts.Poll();
        foreach (var (run, end) in _ended.PollEnded())
        {
            _onEnded(run, end);
        }

        foreach (var (run, pid) in _ended.TakeMoved())
        {
            _onStarted(run, pid);
        }
    }
}
