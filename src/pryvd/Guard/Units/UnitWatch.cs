using Pryv.Internal.V1;
using Pryvd.Guard.Native;

namespace Pryvd.Guard.Units;

/// <summary>
/// Polls systemd for the state of units. It has its own thread, so that nothing else in the guard, above all lease enforcement,
/// waits for systemd or its bus. The callbacks run on that thread.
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

    /// <param name="onStarted">Called with the pid of the main process when a run has started or its main process has
    /// changed.</param>
    /// <param name="onFailed">Called when a run did not start, with the reason, or with null if it was asked to stop.</param>
    /// <param name="onEnded">Called when a run has ended.</param>
    public UnitWatch(Action<Run, int> onStarted, Action<Run, string?> onFailed, Action<Run, GuardEnd> onEnded, GuardLog log)
    {
        (_onStarted, _onEnded, _log) = (onStarted, onEnded, log);
        (_ended, _starts) = (new UnitExitTracker(log), new UnitStartTracker(onStarted, onFailed, log));
        new Thread(Run, StackBytes) { Name = "units", IsBackground = true }.Start();
    }

    /// <summary>Adds a run whose unit was told to start.</summary>
    public void AddStart(Run run) => Post(() => _starts.Add(run));

    /// <summary>Adds a run whose main process has exited.</summary>
    public void AddEnd(Run run, FenceCause killed)
    {
        var now = BootClock.NowMs();
        Post(() => _ended.Add(run, killed, now));
    }

    /// <summary>Records a unit that may or may not have been started. It is terminated as soon as systemd responds.</summary>
    public void MarkInDoubt(string unit)
    {
        // Record it immediately rather than through the queue, because the next start may come while the thread waits for
        // systemd.
        _ended.MarkInDoubt(unit);
        Post(() => { });
    }

    /// <summary>Whether a unit recorded by <see cref="MarkInDoubt"/> may still be running. Never blocks.</summary>
    public bool IsInDoubt(string unit) => _ended.IsInDoubt(unit);

    /// <summary>May block on systemd.</summary>
    /// <exception cref="GuardException">It is unknown whether an earlier start of the unit happened. A new start would be
    /// terminated together with it.</exception>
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
