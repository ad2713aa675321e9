using System.Diagnostics;

namespace Pryvd.Agent.Monitoring;

/// <summary>Converts monotonic counters to rates. Not thread-safe.</summary>
internal sealed class Rates
{
    private Dictionary<(string Of, MetricKind Measure), (double Counter, long Timestamp)> _before = [];
    private Dictionary<(string Of, MetricKind Measure), (double Counter, long Timestamp)> _now = [];
    private (long? Before, long? Now) _roundStarts;

    /// <summary>Starts a new sample of all counters. Forgets the counters that were missing from the previous sample.</summary>
    public void StartRound() => (_before, _now, _roundStarts) = (_now, [], (_roundStarts.Now, Stopwatch.GetTimestamp()));

    /// <summary>Records a counter value and returns its rate.</summary>
    /// <param name="key">
    /// Identifies what the counter measures, such as a process. If the counter is reset, the caller must use a new key.
    /// </param>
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
    /// Records a counter value and returns its rate per second. A counter that is seen for the first time is assumed to have been
    /// 0 at the previous sample.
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
