using System.Diagnostics;

namespace Pryvd.Agent.Monitoring;

/// <summary>Converts monotonic counters to rates. Not thread-safe.</summary>
internal sealed class Rates
{
    private Dictionary<(string Of, MetricKind Measure), (double Counter, long Timestamp)> _before = [];
    private Dictionary<(string Of, MetricKind Measure), (double Counter, long Timestamp)> _now = [];
    private (long? Before, long? Now) _roundStarts;

    /// <summary>Starts a sampling pass. Drops the counters that were not sampled in the previous pass.</summary>
    public void StartRound() => (_before, _now, _roundStarts) = (_now, [], (_roundStarts.Now, Stopwatch.GetTimestamp()));

    /// <summary>Records a counter value and returns its rate.</summary>
    /// <param name="key">Identifies the counter's owner. A counter that resets needs a new key.</param>
    /// <returns>The rate per second, or NaN for the first sample or an unknown value.</returns>
    public double PerSecond(string key, MetricKind measure, double counter)
    {
        var now = Stopwatch.GetTimestamp();
        _now[(key, measure)] = (counter, now);
        return _before.TryGetValue((key, measure), out var before)
            ? Math.Max(0, counter - before.Counter) / Stopwatch.GetElapsedTime(before.Timestamp, now).TotalSeconds
            : double.NaN;
    }

    /// <summary>
    /// Returns the rate of a counter, assuming that a counter seen for the first time was 0 in the previous sampling round.
    /// </summary>
    public double PerSecondFromZero(string key, MetricKind measure, double counter)
    {
        if (_roundStarts.Before is { } before)
        {
            _before.TryAdd((key, measure), (0, before));
        }

        return PerSecond(key, measure, counter);
    }
}
