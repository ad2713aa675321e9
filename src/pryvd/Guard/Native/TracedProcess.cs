using System.Runtime.InteropServices;

namespace Pryvd.Guard.Native;

/// <summary>
/// Stops the main thread of a process with ptrace, and lets it advance one system call at a time. The kernel accepts ptrace
/// requests only from the thread that attached, and releases the process when that thread exits.
/// </summary>
internal sealed class TracedProcess : IDisposable
{
    private const int Detach = 17;
    private const int RunToSystemCall = 24;
    private const int Seize = 0x4206;
    private const int Interrupt = 0x4207;
    private const int MarkSystemCalls = 1;
    private const int AllThreadsWithoutBlocking = 0x40000001;
    private const int StoppedStatus = 0x7f;
    private const int SystemCallStop = 0x85;
    private const int DetachTimeoutMs = 2_000;

    private readonly int _pid;
    private bool _isStopped;
    private bool _hasEnded;
    private int _pendingSignal;

    private TracedProcess(int pid) => _pid = pid;

    /// <summary>
    /// Attaches to the process with ptrace and asks it to stop. Returns null if the system forbids ptrace or another tracer is
    /// attached.
    /// </summary>
    public static TracedProcess? Attach(int pid)
    {
        if (Trace(Seize, pid, 0, MarkSystemCalls) != 0)
        {
            return null;
        }

        _ = Trace(Interrupt, pid, 0, 0);
        return new TracedProcess(pid);
    }

    /// <summary>Returns whether the process is stopped, without waiting.</summary>
    public bool PollStopped()
    {
        if (_isStopped || _hasEnded)
        {
            return _isStopped;
        }

        var result = WaitFor(_pid, out var status, AllThreadsWithoutBlocking);
        if (result != 0)
        {
            var signal = (status >> 8) & 0xff;
            var isSignalDelivery = status >> 16 == 0 && signal != SystemCallStop;
            _pendingSignal = isSignalDelivery ? signal : 0;
            _isStopped = result == _pid && (status & 0xff) == StoppedStatus;
            _hasEnded = !_isStopped;
        }

        return _isStopped;
    }

    /// <summary>Lets a stopped process run until it enters or leaves the next system call.</summary>
    public void Step()
    {
        _ = Trace(RunToSystemCall, _pid, 0, _pendingSignal);
        _isStopped = false;
    }

    /// <summary>
    /// Waits until the process has stopped or died, then detaches. The kernel can detach only a stopped process. If the process
    /// died, its parent is notified only after the tracer has collected the exit status.
    /// </summary>
    public void Dispose()
    {
        var deadline = BootClock.NowMs() + DetachTimeoutMs;
        while (!_hasEnded && BootClock.NowMs() < deadline)
        {
            if (PollStopped() && Trace(Detach, _pid, 0, _pendingSignal) == 0)
            {
                return;
            }

            _isStopped = false;
            _ = Trace(Interrupt, _pid, 0, 0);
            _ = Sys.Poll([], 0, 1);
        }
    }

    [DllImport("libc", EntryPoint = "ptrace")]
    private static extern nint Trace(int request, int process, nint address, nint data);

    [DllImport("libc", EntryPoint = "waitpid")]
    private static extern int WaitFor(int process, out int status, int options);
}
