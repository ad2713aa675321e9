using System.Runtime.InteropServices;

namespace Pryvd.Guard.Native;

/// <summary>
/// A pidfd for a process. The descriptor becomes readable when the process exits, and never refers to another process.
/// </summary>
internal sealed class ProcessHandle : IDisposable
{
    private const nint PidfdOpenSyscall = 434;
    private const int ById = 1;
    private const int NoHang = 1;
    private const int Exited = 4;
    private const int NoWait = 0x1000000;
    private const int SignalInfoBytes = 128;
    private const int CodeOffset = 8;
    private const int PidOffset = 16;
    private const int StatusOffset = 24;
    private const int CodeExited = 1;

    private ProcessHandle(int pid, int descriptor) => (Pid, Descriptor) = (pid, descriptor);

    public int Pid { get; }

    public int Descriptor { get; private set; }

    /// <summary>Opens a pidfd for the process. Returns null if the process does not exist.</summary>
    public static ProcessHandle? Open(int pid)
    {
        var descriptor = (int)Sys.Call(PidfdOpenSyscall, pid, 0);
        if (descriptor >= 0)
        {
            return new ProcessHandle(pid, descriptor);
        }

        if (Marshal.GetLastPInvokeError() == Sys.NoProcess)
        {
            return null;
        }

        throw new GuardException(
            $"Process {pid} cannot be monitored: {Sys.LastError()}. Linux 5.3 or later is required (pidfd_open)."
        );
    }

    /// <summary>Returns whether the process exited within the timeout.</summary>
    public bool WaitForExit(int milliseconds)
    {
        Sys.PollItem[] items = [new() { Descriptor = Descriptor, Events = Sys.Readable }];
        return Sys.PollUninterrupted(items, milliseconds) > 0;
    }

    /// <summary>Reads a child's exit status without reaping it, so that its pid is not reused.</summary>
    public (int? ExitCode, int Signal)? PeekExit() => Wait(Exited | NoHang | NoWait);

    /// <summary>Reaps a child that has exited.</summary>
    public void Reap() => Wait(Exited | NoHang);

    public void Dispose()
    {
        if (Descriptor >= 0)
        {
            _ = Sys.Close(Descriptor);
            Descriptor = -1;
        }
    }

    private (int? ExitCode, int Signal)? Wait(int options)
    {
        var info = new byte[SignalInfoBytes];
        if (Sys.Wait(ById, Pid, info, options) != 0 || BitConverter.ToInt32(info, PidOffset) == 0)
        {
            return null;
        }

        var status = BitConverter.ToInt32(info, StatusOffset);
        return BitConverter.ToInt32(info, CodeOffset) == CodeExited ? (status, 0) : (null, status);
    }
}
