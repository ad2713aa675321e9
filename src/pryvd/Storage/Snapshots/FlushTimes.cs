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

    /// <summary>Flushes the folder's file system, at most once per file system.</summary>
    /// <returns>A cutoff time in nanoseconds. File change times (ctime) before the cutoff can be trusted.</returns>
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

    /// <summary>
    /// Returns the result of the last <see cref="Flush"/> for this device without flushing again, or 0 if there was none.
    /// </summary>
    public long Find(uint device)
    {
        lock (_lock)
        {
            return _byDevice.GetValueOrDefault(device);
        }
    }
}
