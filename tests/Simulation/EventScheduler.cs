namespace Simulation;

/// <summary>
/// A discrete-event scheduler with logical time. Actions run in order of (time, sequence number), so a seed always produces the
/// same run.
/// </summary>
public sealed class EventScheduler
{
    private readonly PriorityQueue<Action, (long Time, long Number)> _due = new();
    private long _sequence;

    public long Now { get; private set; }

    public void After(long delay, Action action) => _due.Enqueue(action, (Now + delay, _sequence++));

    /// <summary>Runs the next scheduled action. Returns false if there is none.</summary>
    public bool RunNext()
    {
        if (!_due.TryDequeue(out var action, out var at))
        {
            return false;
        }

        Now = at.Time;
        action();
        return true;
    }
}
