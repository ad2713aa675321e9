using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Benchmarks.Load.Polling;

/// <summary>
/// The libc calls for reading many sockets on one thread. They return -1 on failure; <see cref="Marshal.GetLastPInvokeError"/>
/// has the error.
/// </summary>
internal static unsafe partial class Libc
{
    public const int Interrupted = 4;
    public const int WouldBlock = 11;
    public const int CloseOnExec = 0x80000;
    public const int NonBlocking = 0x800;

    /// <summary>EPOLL_CTL_ADD.</summary>
    public const int Add = 1;

    private const int DoNotWait = 0x40;
    private const int Sending = 1;
    private const int BothDirections = 2;
    private const string Library = "libc";

    [LibraryImport(Library, EntryPoint = "epoll_create1", SetLastError = true)]
    public static partial int CreatePoll(int flags);

    [LibraryImport(Library, EntryPoint = "epoll_ctl", SetLastError = true)]
    public static partial int ControlPoll(SafeFileHandle poll, int what, SafeHandle socket, byte* item);

    [LibraryImport(Library, EntryPoint = "epoll_wait", SetLastError = true)]
    public static partial int WaitPoll(SafeFileHandle poll, byte* items, int count, int timeoutMs);

    [LibraryImport(Library, EntryPoint = "eventfd", SetLastError = true)]
    public static partial int CreateEvent(uint count, int flags);

    [LibraryImport(Library, EntryPoint = "write", SetLastError = true)]
    public static partial nint Write(SafeFileHandle file, byte* from, nint count);

    [LibraryImport(Library, EntryPoint = "recv", SetLastError = true)]
    private static partial nint Receive(SafeHandle socket, byte* to, nint count, int flags);

    [LibraryImport(Library, EntryPoint = "shutdown", SetLastError = true)]
    private static partial int ShutDown(SafeHandle socket, int how);

    /// <summary>Receives the available data without blocking.</summary>
    public static int Receive(SafeHandle socket, Span<byte> to)
    {
        fixed (byte* buffer = to)
        {
            return (int)Receive(socket, buffer, to.Length, DoNotWait);
        }
    }

    /// <summary>Shuts down both directions. Does nothing if the socket is already closed.</summary>
    public static void ShutDown(SafeHandle socket) => ShutDownIfOpen(socket, BothDirections);

    /// <summary>
    /// Shuts down the sending direction. The peer sees the end of the stream after the data already sent. Receiving still works.
    /// </summary>
    public static void EndSending(SafeHandle socket) => ShutDownIfOpen(socket, Sending);

    private static void ShutDownIfOpen(SafeHandle socket, int how)
    {
        try
        {
            _ = ShutDown(socket, how);
        }
        catch (ObjectDisposedException)
        {
            // The socket is already closed.
        }
    }
}
