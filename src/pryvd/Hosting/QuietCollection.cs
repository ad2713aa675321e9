namespace Pryvd.Hosting;

/// <summary>
/// Returns memory to the system when a busy daemon becomes idle. .NET collects only when the heap grows, so an idle daemon would
/// otherwise keep its peak memory.
/// </summary>
internal sealed class QuietCollection : IDisposable
{
    /// <summary>Heartbeats and reports allocate less than this between two checks.</summary>
    public const long QuietBytes = 4 << 20;

    /// <summary>
    /// A collection pauses all threads for about 0.1 s with a full state, so it runs only after this much was allocated since the
    /// last one.
    /// </summary>
    public const long WorthBytes = 32 << 20;

    /// <summary>At least half a minute between two collections.</summary>
    public const int LeastLooks = 15;

    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(2);

    private Timer? _timer;
    private long _seen;
    private int _looks = LeastLooks;

    /// <summary>Bytes allocated while busy. The daemon's startup counts as busy.</summary>
    private long _worked = WorthBytes;

    public static QuietCollection Start()
    {
        var collection = new QuietCollection();
        collection._timer = new Timer(_ => collection.Look(), null, Pace, Pace);
        return collection;
    }

    public void Dispose() => _timer?.Dispose();

    /// <param name="allocated">Total bytes allocated since the process started, including freed ones.</param>
    internal bool IsDue(long allocated)
    {
        var more = allocated - _seen;
        (_seen, _looks) = (allocated, _looks + 1);
        if (more > QuietBytes)
        {
            _worked += more;
            return false;
        }

        var isDue = _worked >= WorthBytes && _looks >= LeastLooks;
        (_worked, _looks) = isDue ? (0, 0) : (_worked, _looks);
        return isDue;
    }

    private void Look()
    {
        if (IsDue(GC.GetTotalAllocatedBytes()))
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        }
    }
}
