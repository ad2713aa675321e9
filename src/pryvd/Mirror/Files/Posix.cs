using System.Runtime.InteropServices;
using System.Text;

namespace Pryvd.Mirror.Files;

/// <summary>The libc functions that the mirror uses, under their C names.</summary>
internal static unsafe class Posix
{
    public const int ReadOnly = 0;
    public const int ReadWrite = 2;
    public const int Create = 0x40;
    public const int Exclusive = 0x80;
    public const int Truncate = 0x200;
    public const int NonBlocking = 0x800;
    public const int DataSync = 0x1000;
    public const int NoAccessTime = 0x40000;
    public const int CloseOnExec = 0x80000;
    public const int PathOnly = 0x200000;
    public const int CurrentFolder = -100;

    private const string Library = "libc";

    private static readonly bool IsArm = RuntimeInformation.ProcessArchitecture == Architecture.Arm64;

    public static readonly int Direct = IsArm ? 0x10000 : 0x4000;
    public static readonly int Folder = IsArm ? 0x4000 : 0x10000;
    public static readonly int NoFollow = IsArm ? 0x8000 : 0x20000;
    public static readonly int Unnamed = 0x400000 | Folder;

    public static Errno LastError => (Errno)Marshal.GetLastPInvokeError();

    /// <summary>The earliest time that a file can get now.</summary>
    public static long FileTimeNs
    {
        get
        {
            const int coarseClock = 5;
            var time = stackalloc long[2];
            Check(clock_gettime(coarseClock, time), "clock_gettime");
            return (time[0] * 1_000_000_000) + time[1];
        }
    }

    /// <summary>CLOCK_BOOTTIME, which also runs while the machine is suspended.</summary>
    public static long BootTimeMs
    {
        get
        {
            const int bootClock = 7;
            var time = stackalloc long[2];
            Check(clock_gettime(bootClock, time), "clock_gettime");
            return (time[0] * 1_000) + (time[1] / 1_000_000);
        }
    }

    /// <summary>glibc has a wrapper for gettid only since 2.30.</summary>
    public static uint ThreadId => (uint)syscall(IsArm ? 178 : 186, 0, null, 0);

    public static bool WaitUntilReadable(Descriptor file, int timeoutMs)
    {
        const int readable = 1;
        var item = stackalloc int[] { file.Number, readable };
        return poll(item, 1, timeoutMs) > 0;
    }

    /// <summary>File names need not be UTF-8, so their strings have one character for each byte.</summary>
    public static byte[] Name(string name)
    {
        var bytes = new byte[name.Length + 1];
        Encoding.Latin1.GetBytes(name, bytes);
        return bytes;
    }

    /// <summary>Encodes ordinary text, such as a path from the command line.</summary>
    public static byte[] Text(string text) => Encoding.UTF8.GetBytes(text + '\0');

    public static long Check(long result, string call) => result >= 0 ? result : throw new PosixException(LastError, call);

    /// <summary>glibc has a wrapper for getdents64 only since 2.30.</summary>
    public static nint ReadEntries(int folder, byte* buffer, nint size) => syscall(IsArm ? 61 : 217, folder, buffer, size);

    /// <summary>glibc has a wrapper for open_tree only since 2.36.</summary>
    public static nint OpenTree(byte[] path, int flags)
    {
        fixed (byte* start = path)
        {
            return syscall(428, CurrentFolder, start, flags);
        }
    }

    [DllImport(Library, SetLastError = true)]
    public static extern int openat(int folder, byte[] name, int flags, uint mode);

    [DllImport(Library, SetLastError = true)]
    public static extern int close(int file);

    [DllImport(Library, SetLastError = true)]
    public static extern nint read(int file, byte* buffer, nint count);

    [DllImport(Library, SetLastError = true)]
    public static extern nint write(int file, byte* buffer, nint count);

    [DllImport(Library, SetLastError = true)]
    public static extern nint pread(int file, byte* buffer, nint count, long offset);

    [DllImport(Library, SetLastError = true)]
    public static extern nint pwrite(int file, byte* buffer, nint count, long offset);

    [DllImport(Library, SetLastError = true)]
    public static extern long lseek(int file, long offset, int whence);

    [DllImport(Library, SetLastError = true)]
    public static extern int ftruncate(int file, long size);

    [DllImport(Library, SetLastError = true)]
    public static extern int fallocate(int file, int mode, long offset, long length);

    [DllImport(Library, SetLastError = true)]
    public static extern int posix_fadvise(int file, long offset, long length, int advice);

    [DllImport(Library, SetLastError = true)]
    public static extern int sync_file_range(int file, long offset, long length, uint flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int fsync(int file);

    [DllImport(Library, SetLastError = true)]
    public static extern int fdatasync(int file);

    [DllImport(Library, SetLastError = true)]
    public static extern int syncfs(int file);

    [DllImport(Library, SetLastError = true)]
    public static extern int flock(int file, int operation);

    [DllImport(Library, SetLastError = true)]
    public static extern int statx(int folder, byte[] name, int flags, uint mask, FileStatus* status);

    [DllImport(Library, SetLastError = true)]
    public static extern int fstatvfs(int file, DiskStatus* status);

    [DllImport(Library, SetLastError = true)]
    public static extern int fstatfs(int file, long* status);

    [DllImport(Library, SetLastError = true)]
    public static extern int ioctl(int file, nuint request, void* argument);

    [DllImport(Library, SetLastError = true)]
    public static extern int mkdirat(int folder, byte[] name, uint mode);

    [DllImport(Library, SetLastError = true)]
    public static extern int mknodat(int folder, byte[] name, uint mode, ulong device);

    [DllImport(Library, SetLastError = true)]
    public static extern int symlinkat(byte[] target, int folder, byte[] name);

    [DllImport(Library, SetLastError = true)]
    public static extern nint readlinkat(int folder, byte[] name, byte* buffer, nint size);

    [DllImport(Library, SetLastError = true)]
    public static extern int linkat(int folder, byte[] name, int newFolder, byte[] newName, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int unlinkat(int folder, byte[] name, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int renameat2(int folder, byte[] name, int newFolder, byte[] newName, uint flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int chmod(byte[] path, uint mode);

    [DllImport(Library, SetLastError = true)]
    public static extern int fchownat(int folder, byte[] name, uint user, uint group, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int utimensat(int folder, byte[] name, long* times, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern nint listxattr(byte[] path, byte* names, nint size);

    [DllImport(Library, SetLastError = true)]
    public static extern nint getxattr(byte[] path, byte[] name, byte* value, nint size);

    [DllImport(Library, SetLastError = true)]
    public static extern int setxattr(byte[] path, byte[] name, byte* value, nint size, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int removexattr(byte[] path, byte[] name);

    [DllImport(Library, SetLastError = true)]
    public static extern int mount(byte[] source, byte[] target, byte[] type, nuint flags, byte[] options);

    [DllImport(Library, SetLastError = true)]
    public static extern int umount2(byte[] target, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int unshare(int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int setns(int file, int kind);

    [DllImport(Library, SetLastError = true)]
    public static extern int socket(int family, int type, int protocol);

    [DllImport(Library, SetLastError = true)]
    public static extern int setsockopt(int socket, int level, int name, void* value, int length);

    [DllImport(Library, SetLastError = true)]
    public static extern nint recv(int socket, byte* buffer, nint count, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int recvmmsg(int socket, void* messages, uint count, int flags, void* timeout);

    [DllImport(Library, SetLastError = true)]
    public static extern int memfd_create(byte[] name, uint flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int prctl(int option, nuint value, nuint third, nuint fourth, nuint fifth);

    /// <summary>Returns pages that <see cref="munmap"/> gives back to the system. The C library would keep them.</summary>
    public static byte* MapMemory(nuint length)
    {
        const int readWrite = 0x3;
        const int privateAnonymous = 0x22;
        var start = mmap(null, length, readWrite, privateAnonymous, file: -1, offset: 0);
        return start == (byte*)-1 ? throw new PosixException(LastError, "mmap") : start;
    }

    [DllImport(Library, SetLastError = true)]
    public static extern byte* mmap(byte* start, nuint length, int protection, int flags, int file, long offset);

    [DllImport(Library, SetLastError = true)]
    public static extern int munmap(byte* start, nuint length);

    [DllImport(Library, SetLastError = true)]
    public static extern int capget(uint* header, uint* sets);

    [DllImport(Library, SetLastError = true)]
    public static extern int capset(uint* header, uint* sets);

    [DllImport(Library, SetLastError = true)]
    public static extern int setfsuid(uint user);

    [DllImport(Library, SetLastError = true)]
    public static extern int setfsgid(uint group);

    [DllImport(Library, SetLastError = true)]
    public static extern uint umask(uint mask);

    [DllImport(Library)]
    public static extern uint geteuid();

    [DllImport(Library)]
    public static extern uint getegid();

    [DllImport(Library, SetLastError = true)]
    private static extern int poll(int* items, nuint count, int timeoutMs);

    [DllImport(Library, SetLastError = true)]
    private static extern int clock_gettime(int clock, long* time);

    [DllImport(Library, SetLastError = true)]
    private static extern nint syscall(nint number, nint file, byte* buffer, nint size);
}
