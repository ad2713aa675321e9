using System.Runtime.InteropServices;
using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// Shares the end of a container's lease with the mirror, whose gate can silence the container instead of a kill. The memory is on
/// no disk, so the fence never waits for it. Both processes outlive upgrades, so the layout never changes.
/// </summary>
internal sealed class LeaseCell : IDisposable
{
    private const int EndOffset = 0;
    private const int PidOffset = 8;
    private const int EnforcedOffset = 16;
    private const int Bytes = 24;

    private readonly int _file;
    private readonly nint _memory;

    private LeaseCell(int file, nint memory) => (_file, _memory) = (file, memory);

    public string Path => $"/proc/{Environment.ProcessId}/fd/{_file}";

    /// <summary>Whether no packet leaves the container after the end. Only the mirror sets this.</summary>
    public bool IsEnforced => Marshal.ReadInt64(_memory, EnforcedOffset) != 0;

    /// <summary>Returns null on any failure, which only leaves the container to be killed at the end of its lease.</summary>
    public static LeaseCell? TryCreate(int pid)
    {
        const uint closeOnExec = 1;
        const int readWrite = 0x3;
        const int shared = 0x1;
        var file = CreateFile("lease\0"u8.ToArray(), closeOnExec);
        var memory = file >= 0 && Sys.Truncate(file, Bytes) == 0 ? Map(0, Bytes, readWrite, shared, file, offset: 0) : -1;
        if (memory == -1)
        {
            _ = Sys.Close(file);
            return null;
        }

        Marshal.WriteInt64(memory, PidOffset, pid);
        return new LeaseCell(file, memory);
    }

    public void SetEnd(long endBootMs) => Marshal.WriteInt64(_memory, EndOffset, endBootMs);

    public void Dispose() => _ = (Unmap(_memory, Bytes), Sys.Close(_file));

    [DllImport("libc", EntryPoint = "memfd_create")]
    private static extern int CreateFile(byte[] name, uint flags);

    [DllImport("libc", EntryPoint = "mmap")]
    private static extern nint Map(nint start, nuint length, int protection, int flags, int file, long offset);

    [DllImport("libc", EntryPoint = "munmap")]
    private static extern int Unmap(nint start, nuint length);
}
