using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Pryvd.Guard.Native;
using Pryvd.Hosting;

namespace Pryvd.Guard.Containers.Shells;

/// <summary>The guard's non-blocking end of a pipe that a process in a container has open.</summary>
internal sealed class ShellPipe : IDisposable
{
    private readonly SafeFileHandle _file;

    private ShellPipe(SafeFileHandle file) => _file = file;

    private int Descriptor => (int)_file.DangerousGetHandle();

    /// <summary>
    /// Returns null unless the descriptor is an anonymous pipe. The container decides what its descriptors refer to, and the guard
    /// must not open a file or a device for it with the guard's privileges.
    /// </summary>
    /// <param name="access">One of the access modes of <see cref="Sys"/>.</param>
    public static ShellPipe? Open(int pid, int descriptor, int access)
    {
        using var found = Libc.Open($"/proc/{pid}/fd/{descriptor}", Libc.PathOnly | Libc.CloseOnExec);
        if (found.IsInvalid)
        {
            return null;
        }

        var path = CallerFile.PathOf(found);
        if (new FileInfo(path).LinkTarget?.StartsWith("pipe:", StringComparison.Ordinal) != true)
        {
            return null;
        }

        var file = Libc.Open(path, access | Sys.NonBlocking | Sys.CloseOnExec);
        return file.IsInvalid ? null : new ShellPipe(file);
    }

    public Sys.PollItem PollFor(short events) => new() { Descriptor = Descriptor, Events = events };

    /// <returns>The number of bytes, which is 0 if the pipe is empty, or null if it has no writer any more.</returns>
    public int? Read(byte[] buffer)
    {
        var length = (int)Sys.Read(Descriptor, buffer, buffer.Length);
        return length == 0 ? null : CountOf(length);
    }

    /// <returns>The number of bytes, which is 0 if the pipe is full, or null if it has no reader any more.</returns>
    public int? Write(byte[] bytes) => CountOf((int)Sys.Write(Descriptor, bytes, bytes.Length));

    public void Dispose() => _file.Dispose();

    private static int? CountOf(int result)
    {
        if (result >= 0)
        {
            return result;
        }

        return Marshal.GetLastPInvokeError() is Sys.WouldBlock or Sys.Interrupted ? 0 : null;
    }
}
