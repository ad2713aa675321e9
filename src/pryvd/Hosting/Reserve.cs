using System.Globalization;
using System.Runtime.Versioning;

namespace Pryvd.Hosting;

/// <summary>
/// Disk space in the data folder that the daemon reserves as small files. When a write fails because the disk is full, one file
/// is deleted and the write is retried immediately. Each file also frees an inode. The daemon needs little space, so it keeps
/// running for a long time on a disk that others have filled.
/// </summary>
internal sealed class Reserve
{
    /// <summary>How urgent a write is.</summary>
    public enum Urgency
    {
        /// <summary>The node must persist the data before it can act.</summary>
        Now,

        /// <summary>The write can be done later, so it may not use the last chunks.</summary>
        CanWait,

        /// <summary>A copy, which simply fails when there is no space.</summary>
        None,
    }

    public const long PieceBytes = 256 << 10;
    public const int Pieces = 64;

    /// <summary>Number of chunks that only urgent writes may use.</summary>
    public const int LastPieces = 24;

    /// <summary>A chunk is created only if more than this stays free for others.</summary>
    private const long LeftBytes = 32 << 20;

    /// <summary>ENOSPC.</summary>
    public const int FullDisk = 28;

    private const int UsedUpQuota = 122;
    private const int MostTries = 8;

    private readonly Lock _turn = new();
    private readonly string _folder;
    private readonly HashSet<int> _pieces;

    private Reserve(string folder)
    {
        _folder = folder;
        _pieces = Directory.Exists(folder) ? [.. Enumerable.Range(0, Pieces).Where(number => File.Exists(PathOf(number)))] : [];
    }

    /// <summary>The reserve of this process's data folder, or null in a process without one.</summary>
    public static Reserve? Own { get; set; }

    public int Left
    {
        get
        {
            lock (_turn)
            {
                return _pieces.Count;
            }
        }
    }

    public static Reserve In(string dataDir) => new(Path.Combine(Path.GetFullPath(dataDir), "reserve"));

    /// <summary>Whether a write failed because the disk is full or the user's quota is exceeded.</summary>
    /// <param name="error">The errno, which .NET exposes as the HResult of an exception.</param>
    public static bool IsFull(int error) => error is FullDisk or UsedUpQuota;

    /// <summary>
    /// Runs an action that writes a small file, and retries it with space from the reserve while the disk is full.
    /// </summary>
    public static void For(Action write)
    {
        for (var tries = 1; ; tries++)
        {
            try
            {
                write();
                return;
            }
            catch (IOException failure) when (Helps(failure, tries))
            {
                // The released space is available now, unless another writer took it first.
            }
        }
    }

    /// <summary>
    /// Releases a chunk if the write failed because the disk is full. Returns whether the write should be retried.
    /// </summary>
    /// <param name="tries">Number of attempts so far.</param>
    public static bool Helps(IOException failure, int tries) => IsFull(failure.HResult) && tries < MostTries && Own?.GiveUp(Urgency.Now) == true;

    /// <summary>Frees <see cref="PieceBytes"/> of disk space. Returns false if no chunk is available for this urgency.</summary>
    public bool GiveUp(Urgency urgency)
    {
        lock (_turn)
        {
            if (urgency == Urgency.None || _pieces.Count <= (urgency == Urgency.CanWait ? LastPieces : 0))
            {
                return false;
            }

            var number = _pieces.First();
            File.Delete(PathOf(number));
            return _pieces.Remove(number);
        }
    }

    /// <summary>Recreates missing chunks, as far as there is free space.</summary>
    /// <exception cref="IOException">A write failed for a reason other than a full disk.</exception>
    [SupportedOSPlatform("linux")]
    public void Fill()
    {
        try
        {
            MakeMissing();
        }
        catch (IOException full) when (IsFull(full.HResult))
        {
            // The disk may have free bytes but no free inodes. The next disk check retries.
        }
    }

    [SupportedOSPlatform("linux")]
    private void MakeMissing()
    {
        lock (_turn)
        {
            // Operators may have deleted chunks to free space.
            _pieces.RemoveWhere(number => !File.Exists(PathOf(number)));
            Directory.CreateDirectory(_folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
            for (var number = 0; number < Pieces && _pieces.Count < Pieces && new DriveInfo(_folder).AvailableFreeSpace > LeftBytes + PieceBytes; number++)
            {
                if (!_pieces.Contains(number))
                {
                    Make(PathOf(number));
                    _pieces.Add(number);
                }
            }
        }
    }

    [SupportedOSPlatform("linux")]
    private static void Make(string path)
    {
        using var file = new FileStream(path, new FileStreamOptions
        {
            Mode = FileMode.Create,
            Access = FileAccess.Write,
            UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        });
        if (Libc.Allocate(file.SafeFileHandle, 0, PieceBytes) is not 0 and var error)
        {
            file.Dispose();
            File.Delete(path);
            throw new IOException($"{path} could not be allocated (error {error}).", error);
        }
    }

    private string PathOf(int number) => Path.Combine(_folder, number.ToString(CultureInfo.InvariantCulture));
}
