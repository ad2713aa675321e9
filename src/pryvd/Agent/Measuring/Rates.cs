using System.Diagnostics;

namespace Pryvd.Agent.Measuring;

/// <summary>Converts monotonic counters to rates. Not thread-safe.</summary>
internal sealed class Rates
{
    private Dictionary<(string Of, Measure Measure), (double Counter, long Timestamp)> _before = [];
    private Dictionary<(string Of, Measure Measure), (double Counter, long Timestamp)> _now = [];
    private (long? Before, long? Now) _begun;

    /// <summary>Starts a sampling round. Counters that the previous round did not include are dropped.</summary>
    public void Begin() => (_before, _now, _begun) = (_now, [], (_begun.Now, Stopwatch.GetTimestamp()));

    /// <summary>Records a counter value and returns its rate.</summary>
    /// <param name="of">Identifies the counter's owner. A counter that resets needs a new key.</param>
    /// <returns>The rate per second, or NaN for the first sample or an unknown value.</returns>
    public double Of(string of, Measure measure, double counter)
    {
        var now = Stopwatch.GetTimestamp();
        _now[(of, measure)] = (counter, now);
        return _before.TryGetValue((of, measure), out var before) ? Math.Max(0, counter - before.Counter) / Stopwatch.GetElapsedTime(before.Timestamp, now).TotalSeconds : double.NaN;
    }

    /// <summary>
    /// Returns the rate of a counter that is created by its first event, and was therefore 0 in the previous round.
    /// </summary>
    public double OfCount(string of, Measure measure, double counter)
    {
        if (_begun.Before is { } before)
        {
            _before.TryAdd((of, measure), (0, before));
        }

        return Of(of, measure, counter);
    }
}
