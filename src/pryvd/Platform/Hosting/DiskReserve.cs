using System.Globalization;
using System.Runtime.Versioning;

namespace Pryvd.Hosting;

/// <summary>
/// Reserves disk space in the data folder as small files, so that the daemon can keep running on a full disk. When a write fails
/// for lack of space, one file is deleted and the write is retried immediately. Deleting a file also frees an inode.
/// </summary>
internal sealed class DiskReserve
{
    /// <summary>How urgent a write is.</summary>
    public enum Urgency
    {
        /// <summary>An urgent write: the node cannot continue until the data is on disk.</summary>
        Now,

        /// <summary>The write can be postponed, so it must not use the disk space reserved for urgent writes.</summary>
        CanWait,

        /// <summary>The write never uses the reserved disk space, and fails if the disk is full. Used for copying data.</summary>
        None,
    }

    public const long ChunkBytes = 256 << 10;
    public const int ChunkCount = 64;

    /// <summary>Number of reserve files that only urgent writes may delete to free disk space.</summary>
    public const int UrgentChunks = 24;

    /// <summary>A file that reserves disk space is created only if more than this many bytes remain free afterwards.</summary>
    private const long MinFreeBytes = 32 << 20;

    /// <summary>The errno ENOSPC: no space is left on the device.</summary>
    public const int FullDisk = 28;

    private const int QuotaExceeded = 122;
    private const int MaxAttempts = 8;

    private readonly Lock _lock = new();
    private readonly string _folder;
    private readonly HashSet<int> _chunks;

    private DiskReserve(string folder)
    {
        _folder = folder;
        _chunks = Directory.Exists(folder)
            ? [.. Enumerable.Range(0, ChunkCount).Where(number => File.Exists(PathOf(number)))]
            : [];
    }

    /// <summary>The disk reserve of this process, or null if the process has no data folder.</summary>
    public static DiskReserve? Current { get; set; }

    public int RemainingChunks
    {
        get
        {
            lock (_lock)
            {
                return _chunks.Count;
            }
        }
    }

    public static DiskReserve In(string dataDir) => new(Path.Combine(Path.GetFullPath(dataDir), "reserve"));

    /// <summary>Whether a write failed because the disk is full or the user's quota is exceeded.</summary>
    /// <param name="error">The errno, which .NET exposes as the HResult of an exception.</param>
    public static bool IsFull(int error) => error is FullDisk or QuotaExceeded;

    /// <summary>
    /// Runs an action that writes a small file. While the disk is full, frees some reserved disk space and retries the action.
    /// </summary>
    public static void RetryIfFull(Action write)
    {
        for (var tries = 1; ; tries++)
        {
            try
            {
                write();
                return;
            }
            catch (IOException failure) when (TryReleaseFor(failure, tries))
            {
                // Retry the write, because reserved disk space was just freed. The retry may still fail if another writer takes
                // that space first.
            }
        }
    }

    /// <summary>
    /// Deletes one of the files that reserve disk space, if the write failed because the disk is full. Returns whether the write
    /// should be retried.
    /// </summary>
    /// <param name="tries">Number of attempts so far.</param>
    public static bool TryReleaseFor(IOException failure, int tries) =>
        IsFull(failure.HResult) && tries < MaxAttempts && Current?.TryRelease(Urgency.Now) == true;

    /// <summary>
    /// Frees <see cref="ChunkBytes"/> of disk space by deleting a reserve file. Returns false if no reserve file is available for
    /// a write of this urgency.
    /// </summary>
    public bool TryRelease(Urgency urgency)
    {
        lock (_lock)
        {
            if (urgency == Urgency.None || _chunks.Count <= (urgency == Urgency.CanWait ? UrgentChunks : 0))
            {
                return false;
            }

            var number = _chunks.First();
            File.Delete(PathOf(number));
            return _chunks.Remove(number);
        }
    }

    /// <summary>Recreates the missing files that reserve disk space, as far as there is free space.</summary>
    /// <exception cref="IOException">A write failed for a reason other than a full disk.</exception>
    [SupportedOSPlatform("linux")]
    public void Fill()
    {
        try
        {
            CreateMissing();
        }
        catch (IOException full) when (IsFull(full.HResult))
        {
            // Creating a reserve file can fail even with free bytes, if the disk has no free inodes. The next disk check tries
            // again.
        }
    }

    [SupportedOSPlatform("linux")]
    private void CreateMissing()
    {
        lock (_lock)
        {
            // Forget reserve files that no longer exist. An operator may have deleted them to free space.
            _chunks.RemoveWhere(number => !File.Exists(PathOf(number)));
            Directory.CreateDirectory(_folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
            for (
                var number = 0;
                number < ChunkCount
                    && _chunks.Count < ChunkCount
                    && new DriveInfo(_folder).AvailableFreeSpace > MinFreeBytes + ChunkBytes;
                number++
            )
            {
                if (!_chunks.Contains(number))
                {
                    CreateChunk(PathOf(number));
                    _chunks.Add(number);
                }
            }
        }
    }

    [SupportedOSPlatform("linux")]
    private static void CreateChunk(string path)
    {
        using var file = new FileStream(
            path,
            new FileStreamOptions
            {
                Mode = FileMode.Create,
                Access = FileAccess.Write,
                UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
            }
        );
        if (Libc.Allocate(file.SafeFileHandle, 0, ChunkBytes) is not 0 and var error)
        {
            file.Dispose();
            File.Delete(path);
            throw new IOException($"{path} could not be allocated (error {error}).", error);
        }
    }

    private string PathOf(int number) => Path.Combine(_folder, number.ToString(CultureInfo.InvariantCulture));
}
