using static Pryvd.Mirror.Files.Posix;

namespace Pryvd.Mirror.Files;

/// <summary>An open file, which is closed when its last user disposes it. Failures are <see cref="PosixException"/>s.</summary>
internal sealed unsafe class Descriptor(int number) : IDisposable
{
    /// <summary>The basic fields of statx, and the time of creation.</summary>
    public const uint StatusMask = 0xFFF;

    public const int EmptyPath = 0x1000;

    private static readonly byte[] NoName = [0];

    private int _users = 1;

    public int Number => number;

    /// <summary>A path for calls that take no descriptor. It leads to a symbolic link itself, not to the link's target.</summary>
    public byte[] ProcPath => field ??= Name($"/proc/self/fd/{number}");

    public static Descriptor OpenPath(string path, int flags) =>
        new((int)Check(openat(CurrentFolder, Text(path), flags | CloseOnExec, FolderCalls.PrivateFile), $"opening {path}"));

    /// <summary>Opens a folder of the disk, also if a mirror is mounted over it.</summary>
    public static Descriptor OpenBelowMount(string path)
    {
        const int withoutInnerMounts = 1;
        var number = OpenTree(Text(Path.GetDirectoryName(path)!), withoutInnerMounts | CloseOnExec);
        using var parent = new Descriptor((int)Check(number, $"opening {path}"));
        return parent.Open(Path.GetFileName(path), Folder);
    }

    /// <summary>Adds a user, who must dispose the result.</summary>
    public Descriptor Share()
    {
        Interlocked.Increment(ref _users);
        return this;
    }

    /// <summary>Follows links, and takes the status from the kernel's cache, so that the mirror's own mount gets no request.</summary>
    public static FileId? FindCachedId(string path)
    {
        const int withoutSync = 0x4000;
        FileStatus status;
        return statx(CurrentFolder, Text(path), withoutSync, mask: 0x100, &status) == 0 ? status.Id : null;
    }

    public Descriptor Reopen(int flags) =>
        new((int)Check(openat(CurrentFolder, ProcPath, flags | NoAccessTime | CloseOnExec, 0), "open"));

    public FileStatus Stat()
    {
        FileStatus status;
        Check(statx(number, NoName, EmptyPath, StatusMask, &status), "stat");
        return status;
    }

    public DiskStatus StatDisk()
    {
        DiskStatus status;
        Check(fstatvfs(number, &status), "statvfs");
        return status;
    }

    public DiskType StatDiskType()
    {
        var status = stackalloc long[16];
        Check(fstatfs(number, status), "statfs");
        return (DiskType)status[0];
    }

    /// <summary>Reads once. After a short direct read, the next offset would not be aligned.</summary>
    public int ReadSome(Span<byte> buffer, long offset)
    {
        fixed (byte* start = buffer)
        {
            return (int)Check(pread(number, start, buffer.Length, offset), "read");
        }
    }

    /// <summary>Fills the buffer, unless the file ends first.</summary>
    public int Read(Span<byte> buffer, long offset)
    {
        var total = 0;
        while (total < buffer.Length && ReadSome(buffer[total..], offset + total) is > 0 and var count)
        {
            total += count;
        }

        return total;
    }

    public void ReadExactly(Span<byte> buffer, long offset)
    {
        if (Read(buffer, offset) != buffer.Length)
        {
            throw new EndOfStreamException("a file is shorter than it was");
        }
    }

    /// <summary>Writes once. A disk that becomes full takes only a part of the data.</summary>
    public int WriteSome(ReadOnlySpan<byte> data, long offset)
    {
        fixed (byte* start = data)
        {
            return (int)Check(pwrite(number, start, data.Length, offset), "write");
        }
    }

    public void Write(ReadOnlySpan<byte> data, long offset)
    {
        for (var total = 0; total < data.Length; )
        {
            total += WriteSome(data[total..], offset + total);
        }
    }

    public void Resize(long size) => Check(ftruncate(number, size), "truncate");

    public void PunchHole(long offset, long length)
    {
        const int punchAndKeepSize = 3;
        Check(fallocate(number, punchAndKeepSize, offset, length), "fallocate");
    }

    /// <summary>Returns the first offset from the given one that is not in a hole, or <see cref="long.MaxValue"/>.</summary>
    public long NextData(long offset)
    {
        const int seekData = 3;
        var found = lseek(number, offset, seekData);
        return found < 0 && LastError == Errno.NoAddress ? long.MaxValue : Check(found, "seek");
    }

    /// <summary>Returns the first offset from the given one that is in a hole or beyond the end.</summary>
    public long NextHole(long offset)
    {
        const int seekHole = 4;
        var found = lseek(number, offset, seekHole);
        return found < 0 && LastError == Errno.NoAddress ? offset : Check(found, "seek");
    }

    /// <summary>Asks the kernel to start reading a range.</summary>
    public void Prefetch(long offset, long length) => _ = posix_fadvise(number, offset, length, advice: 3);

    /// <summary>Asks the kernel to drop a range from its cache. A length of 0 means the rest of the file.</summary>
    public void DropCache(long offset, long length) => _ = posix_fadvise(number, offset, length, advice: 4);

    /// <summary>Waits until the disk has taken the file's modified pages. This is no flush.</summary>
    public void WriteBack() => Check(sync_file_range(number, 0, 0, flags: 7), "writeback");

    public void Flush() => Check(fsync(number), "fsync");

    public void FlushData() => Check(fdatasync(number), "fdatasync");

    public void FlushDisk() => Check(syncfs(number), "syncfs");

    /// <summary>Takes an exclusive lock, which ends when the file is closed.</summary>
    public bool TryLock()
    {
        const int exclusiveWithoutWaiting = 6;
        return flock(number, exclusiveWithoutWaiting) == 0;
    }

    public bool IsLockedByOther()
    {
        const int sharedWithoutWaiting = 5;
        if (flock(number, sharedWithoutWaiting) != 0)
        {
            return true;
        }

        Unlock();
        return false;
    }

    public void WaitForLock()
    {
        const int exclusive = 2;
        Check(flock(number, exclusive), "flock");
    }

    public void Unlock()
    {
        const int unlock = 8;
        _ = flock(number, unlock);
    }

    public void SetOwner(uint user, uint group) => Check(fchownat(number, NoName, user, group, EmptyPath), "chown");

    public void SetPermissions(uint permissions) => Check(chmod(ProcPath, permissions), "chmod");

    /// <summary>A time that is null stays as it is.</summary>
    public void SetTimes(Timestamp? accessed, Timestamp? modified)
    {
        const uint omit = (1 << 30) - 2;
        var times = stackalloc long[]
        {
            accessed?.Seconds ?? 0,
            accessed?.Nanoseconds ?? omit,
            modified?.Seconds ?? 0,
            modified?.Nanoseconds ?? omit,
        };
        Check(utimensat(CurrentFolder, ProcPath, times, 0), "utimensat");
    }

    public void Dispose()
    {
        if (Interlocked.Decrement(ref _users) == 0)
        {
            _ = close(number);
        }
    }
}
