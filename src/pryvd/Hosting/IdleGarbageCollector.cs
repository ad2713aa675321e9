namespace Pryvd.Hosting;

/// <summary>
/// Returns memory to the system when a busy daemon becomes idle. .NET collects only when the heap grows, so an idle daemon would
/// otherwise keep its peak memory.
/// </summary>
internal sealed class IdleGarbageCollector : IDisposable
{
    /// <summary>Heartbeats and reports allocate less than this between two checks.</summary>
    public const long MaxIdleBytes = 4 << 20;

    /// <summary>
    /// A collection pauses all threads for about 0.1 s with a full state, so it runs only after this much was allocated since the
    /// last one.
    /// </summary>
    public const long MinBusyBytes = 32 << 20;

    /// <summary>At least half a minute between two collections.</summary>
    public const int MinChecksBetweenCollections = 15;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(2);

    private Timer? _timer;
    private long _lastAllocated;
    private int _checks = MinChecksBetweenCollections;

    /// <summary>Bytes allocated while busy. The daemon's startup counts as busy.</summary>
    private long _busyBytes = MinBusyBytes;

    public static IdleGarbageCollector Start()
    {
        var collector = new IdleGarbageCollector();
        collector._timer = new Timer(_ => collector.Check(), null, CheckInterval, CheckInterval);
        return collector;
    }

    public void Dispose() => _timer?.Dispose();

    /// <param name="allocated">Total bytes allocated since the process started, including freed ones.</param>
    internal bool IsDue(long allocated)
    {
        var more = allocated - _lastAllocated;
        (_lastAllocated, _checks) = (allocated, _checks + 1);
        if (more > MaxIdleBytes)
        {
            _busyBytes += more;
            return false;
        }

        var isDue = _busyBytes >= MinBusyBytes && _checks >= MinChecksBetweenCollections;
        (_busyBytes, _checks) = isDue ? (0, 0) : (_busyBytes, _checks);
        return isDue;
    }

    private void Check()
    {
        if (IsDue(GC.GetTotalAllocatedBytes()))
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        }
    }
}
