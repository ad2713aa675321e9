using System.Diagnostics;
using Pryvd.Mirror.Control;

namespace Pryvd.Mirror.Sender;

/// <summary>Adds up the time for which calls or packets have waited for the standby. It is not thread-safe.</summary>
internal sealed class WaitMeter
{
    private long _count;
    private TimeSpan _total;

    public WaitTotals Totals => new(_count, _total.TotalSeconds);

    /// <param name="since">A timestamp of <see cref="Stopwatch"/>.</param>
    public void Add(long since) => (_count, _total) = (_count + 1, _total + Stopwatch.GetElapsedTime(since));
}
