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

    private readonly Queue<Action> _orders = new();
    private readonly UnitRuns _ended;
    private readonly UnitStarts _starts;
    private readonly Action<Run, int> _began;
    private readonly Action<Run, GuardEnd> _over;
    private readonly GuardLog _log;

    /// <param name="began">Called with the pid of the main process when a run has started or its main process has
    /// changed.</param>
    /// <param name="failed">Called when a run did not start, with the reason, or with null if it was asked to stop.</param>
    /// <param name="over">Called when a run has ended.</param>
    public UnitWatch(Action<Run, int> began, Action<Run, string?> failed, Action<Run, GuardEnd> over, GuardLog log)
    {
        (_began, _over, _log) = (began, over, log);
        (_ended, _starts) = (new UnitRuns(log), new UnitStarts(began, failed, log));
        new Thread(Run, StackBytes) { Name = "units", IsBackground = true }.Start();
    }

    /// <summary>Adds a run whose unit was told to start.</summary>
    public void AddStart(Run run) => Do(() => _starts.Add(run));

    /// <summary>Adds a run whose main process has exited.</summary>
    public void AddEnd(Run run, FenceCause killed)
    {
        var now = BootClock.NowMs();
        Do(() => _ended.Add(run, killed, now));
    }

    /// <summary>Records a unit that may or may not have been started. It is terminated as soon as systemd responds.</summary>
    public void Doubt(string unit)
    {
        // Record it immediately rather than through the queue, because the next start may come while the thread waits for
        // systemd.
        _ended.Doubt(unit);
        Do(() => { });
    }

    /// <summary>Whether a unit recorded by <see cref="Doubt"/> may still be running. Never blocks.</summary>
    public bool IsInDoubt(string unit) => _ended.IsInDoubt(unit);

    /// <summary>May block on systemd.</summary>
    /// <exception cref="GuardException">It is unknown whether an earlier start of the unit happened. A new start would be
    /// terminated together with it.</exception>
    public void RequireNoDoubt(string unit) => _ended.RequireNoDoubt(unit);

    private int QuietMs => (_ended.NextBootMs, _starts.NextBootMs) switch
    {
        (null, null) => Timeout.Infinite,
        var (ended, started) => (int)Math.Clamp(Math.Min(ended ?? long.MaxValue, started ?? long.MaxValue) - BootClock.NowMs(), 0, int.MaxValue),
    };

    private void Run()
    {
        while (true)
        {
            var order = Next();
            _log.GoOnAfter("monitoring units", () =>
            {
                order?.Invoke();
                Look();
            });
        }
    }

    private void Do(Action order)
    {
        lock (_orders)
        {
            _orders.Enqueue(order);
            Monitor.Pulse(_orders);
        }
    }

    /// <summary>Waits for the next queued action. Returns null when it is time to poll.</summary>
    private Action? Next()
    {
        lock (_orders)
        {
            return _orders.TryDequeue(out var order) || (Monitor.Wait(_orders, QuietMs) && _orders.TryDequeue(out order)) ? order : null;
        }
    }

    private void Look()
    {
        _starts.Look();
        foreach (var (run, end) in _ended.Ended())
        {
            _over(run, end);
        }

        foreach (var (run, pid) in _ended.Moved())
        {
            _began(run, pid);
        }
    }
}
