using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace EndToEnd.Harness;

/// <summary>Sends signals to a process by its id.</summary>
internal static class Signals
{
    private const nint Default = 0;

    private const int HangUp = 1;
    public const int Interrupt = 2;
    public const int Kill = 9;
    public const int Terminate = 15;
    public const int Continue = 18;
    public const int Stop = 19;

    public static void Send(Process process, int signal)
    {
        if (SendSignal(process.Id, signal) != 0)
        {
            throw new Win32Exception(Marshal.GetLastPInvokeError(), $"signal {signal} to process {process.Id}");
        }
    }

    /// <summary>Sends a signal and ignores errors, because the process may have exited.</summary>
    public static void Send(int process, int signal) => _ = SendSignal(process, signal);

    // A shell starts background jobs with SIGINT ignored, and nohup ignores SIGHUP. Child processes inherit that, so a test could
    // not interrupt a watch.
    [ModuleInitializer]
    internal static void RestoreDefaultHandlers()
    {
        _ = SetHandler(Interrupt, Default);
        _ = SetHandler(HangUp, Default);
    }

    [DllImport("libc", EntryPoint = "signal")]
    private static extern nint SetHandler(int signal, nint handler);

    [DllImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static extern int SendSignal(int process, int signal);
}
