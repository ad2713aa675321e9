namespace Pryvd.Mirror;

/// <summary>Returns the memory that a busy period has left behind. An idle process would never collect its garbage.</summary>
internal static class IdleMemory
{
    private const long MaxIdleBytes = 256 << 10;
    private const long MinGarbageBytes = 1 << 20;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(3);

    /// <param name="progress">Returns a number that changes while the process has work.</param>
    /// <param name="dropBuffers">Called while the process is idle. Returns the number of bytes that have become garbage.</param>
    public static void Start(Func<long> progress, Func<long> dropBuffers) => Threads.Start("memory", () =>
        {
            var (seenProgress, seenBytes, collectedAt, liveBytes) = (0L, 0L, 0L, 0L);
            using var timer = new ManualResetEventSlim(initialState: false, spinCount: 0);
            while (!timer.Wait(Interval))
            {
                var (position, allocated) = (progress(), GC.GetTotalAllocatedBytes());
                var isIdle = position == seenProgress && allocated - seenBytes < MaxIdleBytes;
                (seenProgress, seenBytes) = (position, allocated);
                if (!isIdle)
                {
                    continue;
                }

                // The pause grows with the live objects, so the garbage must outweigh them.
                collectedAt -= dropBuffers();
                if (allocated - collectedAt > Math.Max(MinGarbageBytes, liveBytes))
                {
                    GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
                    (collectedAt, liveBytes) = (allocated, GC.GetTotalMemory(forceFullCollection: false));
                }
            }
        });
}
