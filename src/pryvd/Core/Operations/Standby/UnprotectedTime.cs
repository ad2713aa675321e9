using Pryvd.Model.Copies;

namespace Pryvd.Operations;

/// <summary>Measures for how long one instance lacks a standby in sync. The caller passes the time of a monotonic clock.</summary>
internal sealed class UnprotectedTime
{
    public static readonly TimeSpan DropoutPeriod = TimeSpan.FromMinutes(10);

    private const int MaxDropouts = 5;

    private static readonly TimeSpan MaxGap = TimeSpan.FromMinutes(1);

    private readonly Queue<TimeSpan> _dropouts = [];
    private StandbySync _last;
    private TimeSpan? _observedAt;

    /// <summary>The time since the standby was last in sync.</summary>
    public TimeSpan Current { get; private set; }

    public TimeSpan Total { get; private set; }

    public bool IsTooLong => Current >= MaxGap;

    public bool KeepsDroppingOut => _dropouts.Count >= MaxDropouts;

    public void Observe(StandbySync sync, TimeSpan now)
    {
        var elapsed = sync.InSync ? TimeSpan.Zero : now - (_observedAt ?? now);
        (Current, Total) = (sync.InSync ? TimeSpan.Zero : Current + elapsed, Total + elapsed);

        // The epoch also reveals a dropout between two observations. A new sender is no fault of the standby.
        if (_last.InSync && sync.Epoch != _last.Epoch && sync.Stream == _last.Stream)
        {
            _dropouts.Enqueue(now);
        }

        while (_dropouts.TryPeek(out var oldest) && (now - oldest > DropoutPeriod || _dropouts.Count > MaxDropouts))
        {
            _dropouts.Dequeue();
        }

        (_last, _observedAt) = (sync, now);
    }
}
