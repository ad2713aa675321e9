using Pryvd.Model;

namespace Pryvd.Agent.Monitoring;

/// <summary>
/// Repeats a probe that may hang, and reports a fault once it has lasted. Time is counted in ticks of a second, so that a pause of
/// this daemon is not blamed on the machine.
/// </summary>
internal sealed class FaultProbe
{
    private const int IntervalTicks = 3;
    private const int FaultTicks = 11;

    private Task<NodeWarning?> _attempt = Task.FromResult<NodeWarning?>(null);
    private int _ticksSinceAttempt;
    private int _failingTicks;

    public NodeWarning? Fault { get; private set; }

    /// <param name="isNeeded">If false, the probe runs only until a fault has ended.</param>
    /// <param name="findHang">Called while the probe has not returned. Returns null if it is only slow.</param>
    public void Tick(bool isNeeded, Func<NodeWarning?> probe, Func<NodeWarning?> findHang)
    {
        var hasEnded = _attempt.IsCompleted;
        var found = hasEnded ? _attempt.GetAwaiter().GetResult() : findHang();
        _failingTicks = found is null ? 0 : _failingTicks + 1;
        Fault = _failingTicks >= FaultTicks ? found : null;
        if (hasEnded && (isNeeded || found is not null) && ++_ticksSinceAttempt >= IntervalTicks)
        {
            _ticksSinceAttempt = 0;
            _attempt = Task.Factory.StartNew(
                probe,
                CancellationToken.None,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default
            );
        }
    }
}
