using System.Diagnostics;

namespace Pryvd.Agent.Measuring;

/// <summary>Makes rates of counters that only grow. For one thread.</summary>
internal sealed class Rates
{
    private Dictionary<(string Of, Measure Measure), (double Counter, long Timestamp)> _before = [];
    private Dictionary<(string Of, Measure Measure), (double Counter, long Timestamp)> _now = [];
    private (long? Before, long? Now) _begun;

    /// <summary>A new look begins. What the former one did not see is forgotten.</summary>
    public void Begin() => (_before, _now, _begun) = (_now, [], (_begun.Now, Stopwatch.GetTimestamp()));

    /// <param name="of">Whose counter it is. One that begins anew needs another name.</param>
    /// <param name="measure">Which.</param>
    /// <param name="counter">Its value.</param>
    /// <returns>A second; NaN when it is seen for the first time, or is not known.</returns>
    public double Of(string of, Measure measure, double counter)
    {
        var now = Stopwatch.GetTimestamp();
        _now[(of, measure)] = (counter, now);
        return _before.TryGetValue((of, measure), out var before) ? Math.Max(0, counter - before.Counter) / Stopwatch.GetElapsedTime(before.Timestamp, now).TotalSeconds : double.NaN;
    }

    /// <summary>The same of a counter that appears with the first thing that it counts, and so was 0 at the former look.</summary>
    public double OfCount(string of, Measure measure, double counter)
    {
        if (_begun.Before is { } before)
        {
            _before.TryAdd((of, measure), (0, before));
        }

        return Of(of, measure, counter);
    }
}
