using Pryvd.Hosting;

namespace Pryvd.Snapshots;

/// <summary>
/// Determines which file change times (ctime) can be trusted while a folder is in use. A write to a memory-mapped page updates
/// ctime only if the page was flushed since its previous write. Therefore only change times from before a file system flush are
/// trusted.
/// </summary>
internal sealed class FlushTimes
{
    /// <summary>Upper bound on how far the kernel's file timestamp clock lags behind the real time.</summary>
    private const long MarginNanos = 100_000_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<uint, long> _byDevice = [];

    public static long NowNanos() => (DateTime.UtcNow - DateTime.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick;

    /// <summary>Flushes the folder's file system unless this object has already done so.</summary>
    /// <returns>The time before which change times can be trusted, in nanoseconds.</returns>
    /// <exception cref="IOException">The flush failed.</exception>
    public long Flush(DiskFolder folder, uint device)
    {
        lock (_lock)
        {
            if (_byDevice.TryGetValue(device, out var time))
            {
                return time;
            }

            // Return 0 for an in-memory file system, so that none of its change times are trusted. Such file systems never update
            // ctime for memory-mapped writes.
            time = FileSystem.KindOf(folder.Handle) == FileSystemKind.Memory ? 0 : NowNanos() - MarginNanos;
            if (Libc.FlushAll(folder.Handle) != 0)
            {
                throw new IOException($"The written data could not be flushed to the disk: {Libc.LastError()}.");
            }

            return _byDevice[device] = time;
        }
    }

    /// <summary>Like <see cref="Flush"/>, but never flushes. Returns 0 for a file system that was not flushed.</summary>
    public long Find(uint device)
    {
        lock (_lock)
        {
            return _byDevice.GetValueOrDefault(device);
        }
    }
}
