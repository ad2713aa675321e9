using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Pryvd.Hosting;

/// <summary>
/// The few libc functions that .NET does not offer, or offers without reporting failures. Each returns -1 on failure and sets
/// <see cref="Marshal.GetLastPInvokeError"/>.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class Libc
{
    /// <summary>AT_FDCWD: relative paths start at the working directory.</summary>
    public const int CurrentFolder = -100;

    /// <summary>The errno returned when another process holds the lock.</summary>
    public const int WouldBlock = 11;

    // Flags of open, the same numbers on every Linux architecture that .NET runs on.
    public const int ReadWrite = 2;
    public const int CreateIfMissing = 0x40;
    public const int CloseOnExec = 0x80000;

    /// <summary>O_PATH: refers to the file without opening it, so there is no effect on a device or a pipe.</summary>
    public const int PathOnly = 0x200000;

    /// <summary>O_NOFOLLOW: does not follow a symbolic link. The value depends on the architecture.</summary>
    public static readonly int NoFollow = RuntimeInformation.ProcessArchitecture
        is Architecture.Arm64
            or Architecture.Arm
            or Architecture.Ppc64le
        ? 0x8000
        : 0x20000;

    /// <summary>AT_SYMLINK_NOFOLLOW, for calls that would otherwise follow a symbolic link.</summary>
    public const int SymlinkNoFollow = 0x100;

    /// <summary>FALLOC_FL_KEEP_SIZE: allocating beyond the end of a file does not change its length.</summary>
    public const int KeepSize = 1;

    /// <summary>FALLOC_FL_PUNCH_HOLE: the range reads as zeros and no longer uses disk space.</summary>
    public const int PunchHole = KeepSize | 2;

    /// <summary>The errno ENOENT: the file or folder does not exist.</summary>
    public const int NoSuchFile = 2;

    /// <summary>The errno ENOTDIR: a component of the path is not a folder.</summary>
    public const int NotFolder = 20;

    /// <summary>F_SETPIPE_SZ: sets the capacity of a pipe in bytes.</summary>
    public const int SetPipeSize = 1_031;

    private const string Library = "libc";

    [DllImport(Library, EntryPoint = "fsync", SetLastError = true)]
    public static extern int Flush(SafeFileHandle file);

    /// <summary>Flushes the whole file system that contains the file.</summary>
    [DllImport(Library, EntryPoint = "syncfs", SetLastError = true)]
    public static extern int FlushAll(SafeFileHandle file);

    [DllImport(Library, EntryPoint = "kill")]
    public static extern int Kill(int pid, int signal);

    [DllImport(Library, EntryPoint = "renameat2", SetLastError = true)]
    public static extern int Rename(
        int fromFolder,
        [MarshalAs(UnmanagedType.LPUTF8Str)] string from,
        int toFolder,
        [MarshalAs(UnmanagedType.LPUTF8Str)] string to,
        uint flags
    );

    [DllImport(Library, EntryPoint = "open", SetLastError = true)]
    public static extern SafeFileHandle Open([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags);

    [DllImport(Library, EntryPoint = "open", SetLastError = true)]
    public static extern SafeFileHandle OpenOrCreate([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags, int mode);

    /// <summary>Returns the error number, or 0 on success.</summary>
    [DllImport(Library, EntryPoint = "posix_fallocate")]
    public static extern int Allocate(SafeFileHandle file, long offset, long length);

    /// <param name="mode"><see cref="KeepSize"/> or <see cref="PunchHole"/>.</param>
    [DllImport(Library, EntryPoint = "fallocate", SetLastError = true)]
    public static extern int Allocate(int file, int mode, long offset, long length);

    [DllImport(Library, EntryPoint = "fcntl", SetLastError = true)]
    public static extern int Control(int file, int command, int argument);

    [DllImport(Library, EntryPoint = "flock", SetLastError = true)]
    public static extern int Lock(SafeFileHandle file, int operation);

    [DllImport(Library, EntryPoint = "lchown", SetLastError = true)]
    public static extern int ChangeOwner([MarshalAs(UnmanagedType.LPUTF8Str)] string path, uint user, uint group);

    /// <summary>
    /// Like <see cref="Open"/>, but relative to an open folder. The name is zero-terminated and need not be UTF-8.
    /// </summary>
    [DllImport(Library, EntryPoint = "openat", SetLastError = true)]
    public static extern SafeFileHandle OpenIn(SafeFileHandle folder, byte[] name, int flags);

    /// <summary>Changes the owner of a file relative to an open folder.</summary>
    /// <param name="flags">For example <see cref="SymlinkNoFollow"/>.</param>
    [DllImport(Library, EntryPoint = "fchownat", SetLastError = true)]
    public static extern int ChangeOwnerIn(SafeFileHandle folder, byte[] name, uint user, uint group, int flags);

    /// <summary>Returns a pointer to the struct group, or zero if there is no such group. Not thread-safe.</summary>
    [DllImport(Library, EntryPoint = "getgrnam", SetLastError = true)]
    public static extern nint FindGroup([MarshalAs(UnmanagedType.LPUTF8Str)] string name);

    [DllImport(Library, EntryPoint = "geteuid")]
    public static extern uint EffectiveUser();

    /// <summary>Reads file metadata into a struct statx, which has the same layout on every architecture.</summary>
    [DllImport(Library, EntryPoint = "statx", SetLastError = true)]
    public static extern int Statx(
        int folder,
        [MarshalAs(UnmanagedType.LPUTF8Str)] string path,
        int flags,
        uint mask,
        [Out] byte[] record
    );

    [DllImport(Library, EntryPoint = "statvfs", SetLastError = true)]
    public static extern int Statvfs([MarshalAs(UnmanagedType.LPUTF8Str)] string path, [Out] byte[] record);

    /// <summary>Reads a struct statfs, which starts with the type of the file system.</summary>
    [DllImport(Library, EntryPoint = "fstatfs", SetLastError = true)]
    public static extern int Statfs(SafeFileHandle file, [Out] byte[] record);

    [DllImport(Library, EntryPoint = "ioctl", SetLastError = true)]
    public static extern int Ioctl(SafeFileHandle file, nuint request, [In, Out] byte[] argument);

    [DllImport(Library, EntryPoint = "mlock2", SetLastError = true)]
    public static extern int LockMemory(nuint address, nuint length, uint flags);

    /// <summary>Returns the error message of the last failed call, for example "Permission denied".</summary>
    public static string LastError() => Marshal.GetPInvokeErrorMessage(Marshal.GetLastPInvokeError());
}
