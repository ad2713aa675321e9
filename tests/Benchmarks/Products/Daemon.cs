using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using EndToEnd.Harness;

namespace Benchmarks.Products;

/// <summary>
/// A member's process, across restarts. It writes directly to a log file, so that the benchmark spends no time reading its
/// output.
/// </summary>
internal sealed class Daemon(string program, IReadOnlyList<string> arguments, string logFile) : IAsyncDisposable
{
    private const int Sigkill = 9;
    private const int Sigterm = 15;
    private const int Sigcont = 18;
    private const int Sigstop = 19;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);
    private Process? _process;

    public int ProcessId => Running.Id;

    public void Start()
    {
        string[] shell = ["-c", "log=$1; shift; exec \"$@\" >>\"$log\" 2>&1", "sh", logFile, program];
        var start = new ProcessStartInfo("sh", [.. shell, .. arguments]) { UseShellExecute = false };
        CleanEnvironment.Apply(start);
        _process = Process.Start(start)!;
        Orphans.Adopt(_process);
    }

    /// <summary>Sends SIGKILL and waits for the process to exit.</summary>
    public void Kill()
    {
        Signal(Sigkill);
        WaitAndDispose();
    }

    /// <summary>Sends SIGTERM and waits for the process to exit.</summary>
    public async Task TerminateAsync()
    {
        Signal(Sigterm);
        await Running.WaitForExitAsync().WaitAsync(Timeout);
        WaitAndDispose();
    }

    /// <summary>Sends SIGSTOP and waits until all threads have stopped.</summary>
    public void Suspend()
    {
        Signal(Sigstop);
        while (Tasks().Any(task => Stat(task)[0] != "T"))
        {
            Thread.Yield();
        }
    }

    public void Resume() => Signal(Sigcont);

    /// <summary>Resident memory in megabytes (10^6 bytes), file pages included, as the kernel counts them for the process.</summary>
    public double ResidentMegabytes()
    {
        var line = File.ReadLines($"/proc/{ProcessId}/status").First(l => l.StartsWith("VmRSS:", StringComparison.Ordinal));
        return long.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture) * 1024 / 1e6;
    }

    /// <summary>Returns the CPU time that the process has used since it started.</summary>
    public TimeSpan ProcessorTime() => ProcessorClock.Read(ProcessId);

    public string LogTail() =>
        File.Exists(logFile) ? string.Join('\n', File.ReadLines(logFile).TakeLast(5)) : "it logged nothing";

    /// <summary>Throws if the process has exited unexpectedly.</summary>
    public void EnsureRunning()
    {
        if (_process is not { HasExited: false })
        {
            throw new BenchException($"{Path.GetFileName(program)} exited unexpectedly; its log ends with:\n{LogTail()}");
        }
    }

    public ValueTask DisposeAsync()
    {
        if (_process is not null)
        {
            _process.Kill();
            WaitAndDispose();
        }

        return ValueTask.CompletedTask;
    }

    private Process Running
    {
        get
        {
            EnsureRunning();
            return _process!;
        }
    }

    private string[] Tasks() => Directory.GetDirectories($"/proc/{ProcessId}/task");

    /// <summary>
    /// Returns the fields of a /proc stat file, starting with the state. The process name before the state may contain spaces.
    /// </summary>
    private static string[] Stat(string folder)
    {
        var text = File.ReadAllText(Path.Combine(folder, "stat"));
        return text[(text.LastIndexOf(')') + 2)..].Split(' ');
    }

    private void WaitAndDispose()
    {
        _process!.WaitForExit();
        _process.Dispose();
        _process = null;
    }

    private void Signal(int signal)
    {
        if (SendSignal(ProcessId, signal) != 0)
        {
            throw new Win32Exception(Marshal.GetLastPInvokeError(), $"signal {signal} to process {ProcessId}");
        }
    }

    [DllImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static extern int SendSignal(int process, int signal);
}
