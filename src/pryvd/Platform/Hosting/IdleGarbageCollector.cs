namespace Pryvd.Hosting;

/// <summary>
/// Returns memory to the system when a busy daemon becomes idle. .NET collects only when the heap grows, so an idle daemon would
/// otherwise keep its peak memory.
/// </summary>
internal sealed class IdleGarbageCollector : IDisposable
{
    /// <summary>
    /// The daemon counts as idle if it allocates at most this many bytes between two checks. Heartbeats and reports stay below
    /// this limit.
    /// </summary>
    public const long MaxIdleBytes = 4 << 20;

    /// <summary>
    /// The minimum number of bytes that must be allocated between two forced garbage collections. Collections must be rare,
    /// because each pauses all threads for about 0.1 s when the cluster state is large.
    /// </summary>
    public const long MinBusyBytes = 32 << 20;

    /// <summary>Minimum number of checks between two forced garbage collections, which corresponds to half a minute.</summary>
    public const int MinChecksBetweenCollections = 15;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(2);

    private Timer? _timer;
    private long _lastAllocated;
    private int _checks = MinChecksBetweenCollections;

    /// <summary>
    /// Bytes allocated while the daemon was busy. The initial value is high enough that startup counts as busy.
    /// </summary>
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
