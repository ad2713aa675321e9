using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Pryvd.Guard.Native;

/// <summary>
/// The libc functions that the guard process uses. Each returns -1 on failure and sets <see cref="Marshal.GetLastPInvokeError"/>.
/// All file descriptors are opened close-on-exec, so that children do not inherit them.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class Sys
{
    public const int ReadOnly = 0;
    public const int WriteOnly = 1;
    public const int ReadWrite = 2;
    public const int Create = 0x40;
    public const int Append = 0x400;
    public const int NonBlocking = 0x800;
    public const int CloseOnExec = 0x80000;

    public const int NoProcess = 3;
    public const int Interrupted = 4;
    public const int WouldBlock = 11;

    public const short Readable = 1;
    public const short Writable = 4;
    public const short Closed = 8 | 16 | 32;

    private const string Library = "libc";

    [StructLayout(LayoutKind.Sequential)]
    public struct PollItem
    {
        public int Descriptor;
        public short Events;
        public short ReturnedEvents;
    }

    [StructLayout(LayoutKind.Sequential)]
    public struct TimeSpec
    {
        public long Seconds;
        public long Nanoseconds;
    }

    [StructLayout(LayoutKind.Sequential)]
    public struct TimerSpec
    {
        public TimeSpec Interval;
        public TimeSpec At;
    }

    /// <summary>A soft and a hard resource limit, with the layout of the C struct rlimit.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public record struct Limits
    {
        public ulong Soft;
        public ulong Hard;
    }

    [DllImport(Library, EntryPoint = "getrlimit", SetLastError = true)]
    public static extern int GetLimits(int resource, out Limits limits);

    /// <summary>Checks whether this process may access the file in the given mode. Mode 1 means execute.</summary>
    [DllImport(Library, EntryPoint = "access", SetLastError = true)]
    public static extern int Access([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int mode);

    [DllImport(Library, EntryPoint = "poll", SetLastError = true)]
    public static extern int Poll([In, Out] PollItem[] items, nuint count, int timeoutMs);

    [DllImport(Library, EntryPoint = "open", SetLastError = true)]
    public static extern int Open([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags, uint mode);

    [DllImport(Library, EntryPoint = "close", SetLastError = true)]
    public static extern int Close(int descriptor);

    [DllImport(Library, EntryPoint = "read", SetLastError = true)]
    public static extern nint Read(int descriptor, [Out] byte[] buffer, nint count);

    [DllImport(Library, EntryPoint = "write", SetLastError = true)]
    public static extern nint Write(int descriptor, byte[] buffer, nint count);

    [DllImport(Library, EntryPoint = "ftruncate", SetLastError = true)]
    public static extern int Truncate(int descriptor, long length);

    [DllImport(Library, EntryPoint = "lseek", SetLastError = true)]
    public static extern long Seek(int descriptor, long offset, int whence);

    [DllImport(Library, EntryPoint = "mkfifo", SetLastError = true)]
    public static extern int MakePipe([MarshalAs(UnmanagedType.LPUTF8Str)] string path, uint mode);

    [DllImport(Library, EntryPoint = "unlink", SetLastError = true)]
    public static extern int Unlink([MarshalAs(UnmanagedType.LPUTF8Str)] string path);

    [DllImport(Library, EntryPoint = "fchown", SetLastError = true)]
    public static extern int ChangeOwner(int descriptor, uint user, uint group);

    [DllImport(Library, EntryPoint = "pipe2", SetLastError = true)]
    public static extern int Pipe([Out] int[] ends, int flags);

    [DllImport(Library, EntryPoint = "dup2", SetLastError = true)]
    public static extern int Duplicate(int from, int to);

    [DllImport(Library, EntryPoint = "eventfd", SetLastError = true)]
    public static extern int EventCounter(uint initial, int flags);

    [DllImport(Library, EntryPoint = "timerfd_create", SetLastError = true)]
    public static extern int Timer(int clock, int flags);

    [DllImport(Library, EntryPoint = "timerfd_settime", SetLastError = true)]
    public static extern int SetTimer(int descriptor, int flags, in TimerSpec at, nint old);

    [DllImport(Library, EntryPoint = "clock_gettime", SetLastError = true)]
    public static extern int Now(int clock, out TimeSpec now);

    [DllImport(Library, EntryPoint = "kill", SetLastError = true)]
    public static extern int Kill(int process, int signal);

    [DllImport(Library, EntryPoint = "waitid", SetLastError = true)]
    public static extern int Wait(int kind, int process, [Out] byte[] record, int options);

    /// <summary>Makes a raw system call, for calls that have no wrapper in older C libraries.</summary>
    [DllImport(Library, EntryPoint = "syscall", SetLastError = true)]
    public static extern nint Call(nint number, nint first, nint second);

    [DllImport(Library, EntryPoint = "umask")]
    public static extern uint FileModeMask(uint mask);

    [DllImport(Library, EntryPoint = "chdir", SetLastError = true)]
    public static extern int ChangeFolder([MarshalAs(UnmanagedType.LPUTF8Str)] string path);

    [DllImport(Library, EntryPoint = "setsid", SetLastError = true)]
    public static extern int NewSession();

    [DllImport(Library, EntryPoint = "geteuid")]
    public static extern uint EffectiveUser();

    /// <summary>
    /// Returns a pointer to the user's struct passwd, or zero. Not thread-safe: <see cref="SystemUser.Find"/> serializes the
    /// calls.
    /// </summary>
    [DllImport(Library, EntryPoint = "getpwnam", SetLastError = true)]
    public static extern nint FindUser([MarshalAs(UnmanagedType.LPUTF8Str)] string name);

    /// <summary>Looks up a user by uid. Not thread-safe.</summary>
    [DllImport(Library, EntryPoint = "getpwuid", SetLastError = true)]
    public static extern nint FindUser(uint number);

    [DllImport(Library, EntryPoint = "socket", SetLastError = true)]
    public static extern int NewSocket(int domain, int type, int protocol);

    [DllImport(Library, EntryPoint = "bind", SetLastError = true)]
    public static extern int Bind(int socket, byte[] address, uint length);

    [DllImport(Library, EntryPoint = "connect", SetLastError = true)]
    public static extern int Connect(int socket, byte[] address, uint length);

    [DllImport(Library, EntryPoint = "listen", SetLastError = true)]
    public static extern int Listen(int socket, int backlog);

    [DllImport(Library, EntryPoint = "accept4", SetLastError = true)]
    public static extern int Accept(int socket, nint address, nint length, int flags);

    [DllImport(Library, EntryPoint = "getsockopt", SetLastError = true)]
    public static extern int GetOption(int socket, int level, int name, [Out] byte[] value, ref uint length);

    [DllImport(Library, EntryPoint = "send", SetLastError = true)]
    public static extern nint Send(int socket, in byte buffer, nint count, int flags);

    /// <summary>Polls for the full timeout, retrying when a signal such as SIGCHLD interrupts the call.</summary>
    public static int PollUninterrupted(PollItem[] items, int timeoutMs)
    {
        var deadline = BootClock.NowMs() + timeoutMs;
        while (true)
        {
            var remainingMs = Math.Max(0, deadline - BootClock.NowMs());
            var ready = Poll(items, (nuint)items.Length, (int)remainingMs);
            if (ready >= 0 || Marshal.GetLastPInvokeError() != Interrupted)
            {
                return ready;
            }
        }
    }

    /// <summary>The reason of the last failure, for example "No such file or directory".</summary>
    public static string LastError() => Marshal.GetLastPInvokeErrorMessage();
}
