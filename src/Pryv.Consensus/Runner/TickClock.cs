using System.Diagnostics;

namespace Pryv.Consensus.Runner;

/// <summary>
/// Converts monotonic time into ticks. After the process was paused, only a few of the missed ticks are delivered. This lets the
/// member read queued messages from the leader before it starts an election.
/// </summary>
internal sealed class TickClock(TimeSpan tick)
{
    private readonly long _step = (long)(tick.TotalSeconds * Stopwatch.Frequency);
    private long _next = Stopwatch.GetTimestamp() + (long)(tick.TotalSeconds * Stopwatch.Frequency);

    /// <summary>
    /// Returns the milliseconds until <paramref name="ticks"/> ticks have passed, or 0 if they already have. The number of ticks
    /// is capped at <paramref name="most"/>.
    /// </summary>
    public int MillisecondsLeft(int ticks, int most)
    {
        var left = _next + ((Math.Min(ticks, most) - 1) * _step) - Stopwatch.GetTimestamp();
        return left <= 0 ? 0 : (int)Math.Max(1, left * 1000 / Stopwatch.Frequency);
    }

    /// <summary>Returns the number of elapsed ticks, at most <paramref name="most"/>. Any further ticks are discarded.</summary>
    public int TakeTicks(int most)
    {
        var late = Stopwatch.GetTimestamp() - _next;
        if (late < 0)
        {
            return 0;
        }

        var ticks = 1 + (late / _step);
        _next += ticks * _step;
        return (int)Math.Min(ticks, most);
    }
}
