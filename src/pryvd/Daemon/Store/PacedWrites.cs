using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Pryvd.Hosting;
using SQLitePCL;

namespace Pryvd.Store;

/// <summary>
/// Flushes SQLite's writes to disk in small steps. One large flush would delay the Raft log's flushes, which would delay every
/// write to the cluster. On a full disk, space is released from the <see cref="DiskReserve"/>.
/// </summary>
internal static unsafe class PacedWrites
{
    /// <summary>
    /// Number of bytes that one thread writes between two flushes to disk. Writing this amount takes about a millisecond.
    /// </summary>
    private const long StepBytes = 256 << 10;

    private const int WaitBefore = 1;
    private const int StartWriting = 2;
    private const int WaitAfter = 4;
    private const int ErrnoNoSys = 38;
    private const int ErrnoIo = 5;

    private static delegate* unmanaged[Cdecl]<int, byte*, nint, long, nint> _write;

    private static long _steps;

    /// <summary>
    /// Determines whether the current thread's writes may use pryvd's reserved disk space when the disk is full.
    /// </summary>
    [ThreadStatic]
    private static DiskReserve.Urgency _urgency;

    [ThreadStatic]
    private static int _file;

    [ThreadStatic]
    private static long _from;

    [ThreadStatic]
    private static long _to;

    [ThreadStatic]
    private static long _bytes;

    /// <summary>Number of flushes to disk so far.</summary>
    public static long Steps => Volatile.Read(ref _steps);

    /// <summary>
    /// Runs an action with the given disk reserve priority. The priority decides whether this thread's writes may use reserved
    /// space on a full disk.
    /// </summary>
    public static T With<T>(DiskReserve.Urgency urgency, Func<T> action)
    {
        var before = _urgency;
        _urgency = urgency;
        try
        {
            return action();
        }
        finally
        {
            _urgency = before;
        }
    }

    /// <summary>
    /// Installs the pwrite replacement for all SQLite connections. Has no effect if SQLite does not use pwrite.
    /// </summary>
    public static void Install()
    {
        if (!OperatingSystem.IsLinux())
        {
            return;
        }

        var find = (delegate* unmanaged[Cdecl]<byte*, FileSystem*>)
            NativeLibrary.GetExport(SqliteLibrary.Handle, "sqlite3_vfs_find");
        var system = find(null);
        if (system->Version >= FileSystem.Replaceable && !TryReplace(system, "pwrite64"u8))
        {
            TryReplace(system, "pwrite"u8);
        }
    }

    private static bool TryReplace(FileSystem* system, ReadOnlySpan<byte> call)
    {
        fixed (byte* name = call)
        {
            _write = (delegate* unmanaged[Cdecl]<int, byte*, nint, long, nint>)system->GetSystemCall(system, name);
            delegate* unmanaged[Cdecl]<int, byte*, nint, long, nint> paced = &Write;
            return _write != null && system->SetSystemCall(system, name, (nint)paced) == raw.SQLITE_OK;
        }
    }

    /// <summary>
    /// Replaces pwrite for SQLite, and periodically flushes earlier writes to disk. If that flush fails, this write fails too,
    /// because the kernel may not report the error again at the next flush.
    /// </summary>
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static nint Write(int file, byte* bytes, nint count, long offset)
    {
        var written = _write(file, bytes, count, offset);
        while (written < 0 && DiskReserve.IsFull(Marshal.GetLastSystemError()))
        {
            if (!TryFreeSpace(file, offset))
            {
                // Report an exceeded quota as a full disk. SQLite would otherwise treat it as a disk failure.
                Marshal.SetLastSystemError(DiskReserve.FullDisk);
                return written;
            }

            written = _write(file, bytes, count, offset);
        }

        if (written < 0 || SyncIfDue(file, offset, written))
        {
            return written;
        }

        // Report a failed sync as an I/O error, never as a full disk. Callers treat a full disk as recoverable. A failed sync is
        // not recoverable, because pages that were already reported as written may be lost.
        Marshal.SetLastSystemError(ErrnoIo);
        return -1;
    }

    /// <summary>
    /// Releases space from the disk reserve and preallocates it to the file, so that other processes cannot use the space first.
    /// </summary>
    private static bool TryFreeSpace(int file, long offset)
    {
        try
        {
            if (DiskReserve.Current?.TryRelease(_urgency) != true)
            {
                return false;
            }

            _ = Libc.Allocate(file, Libc.KeepSize, offset, DiskReserve.ChunkBytes);
            return true;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private static bool SyncIfDue(int file, long offset, long count)
    {
        if (file != _file)
        {
            (_file, _from, _to, _bytes) = (file, offset, offset, 0);
        }

        (_from, _to, _bytes) = (Math.Min(_from, offset), Math.Max(_to, offset + count), _bytes + count);
        if (_bytes < StepBytes)
        {
            return true;
        }

        var (from, length) = (_from, _to - _from);
        _file = -1;
        Interlocked.Increment(ref _steps);
        return SyncRange(file, from, length, WaitBefore | StartWriting | WaitAfter) == 0
            || Marshal.GetLastSystemError() == ErrnoNoSys;
    }

    [DllImport("libc", EntryPoint = "sync_file_range")]
    private static extern int SyncRange(int file, long from, long length, int flags);

    /// <summary>The fields of SQLite's sqlite3_vfs (sqlite3.h) that are used here, with 64-bit offsets.</summary>
    [StructLayout(LayoutKind.Explicit)]
    private struct FileSystem
    {
        /// <summary>The first VFS version that allows replacing system calls.</summary>
        public const int Replaceable = 3;

        [FieldOffset(0)]
        public int Version;

        [FieldOffset(144)]
        public delegate* unmanaged[Cdecl]<FileSystem*, byte*, nint, int> SetSystemCall;

        [FieldOffset(152)]
        public delegate* unmanaged[Cdecl]<FileSystem*, byte*, nint> GetSystemCall;
    }
}
