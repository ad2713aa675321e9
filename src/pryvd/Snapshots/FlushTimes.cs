using Pryvd.Hosting;

namespace Pryvd.Snapshots;

/// <summary>
/// Decides which change times of a folder in use can be trusted. A write to a memory-mapped page alters the change time only if
/// the page was flushed since its last write, so only times from before a flush of the file system count.
/// </summary>
internal sealed class FlushTimes
{
    /// <summary>The kernel's clock for file timestamps lags by less than this.</summary>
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

            // File systems in memory never update the change time for mapped writes.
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
