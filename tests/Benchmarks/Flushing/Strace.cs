using System.Diagnostics;
using System.Globalization;
using Benchmarks.Products;
using EndToEnd.Harness;

namespace Benchmarks.Flushing;

/// <summary>
/// Runs strace on all threads of a running daemon to log each flush. On exit, strace appends its -c summary table.
/// </summary>
internal sealed class Strace
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);
    private readonly Process _process;
    private readonly string _file;

    private Strace(Process process, string file) => (_process, _file) = (process, file);

    /// <summary>Returns once strace is attached to every thread.</summary>
    public static async Task<Strace> AttachAsync(Daemon daemon, string file, CancellationToken stop)
    {
        var program = Tool.Find("strace")
            ?? throw new BenchException("strace is not installed; as root on Debian run tests/install-etcd.sh");
        string[] arguments = ["-C", "-f", "-ttt", "-T", "-e", "trace=fdatasync,fsync", "-o", file, "-p", $"{daemon.ProcessId}"];
        var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardError = true })!;
        Orphans.Adopt(process);
        process.ErrorDataReceived += (_, _) => { };
        process.BeginErrorReadLine();
        await Until.HoldsAsync("strace watches every thread", () => Task.FromResult(IsTraced(daemon)), Timeout, stop);
        return new Strace(process, file);
    }

    /// <summary>Detaches from the daemon and returns the lines that strace wrote.</summary>
    public async Task<string[]> DetachAsync(CancellationToken stop)
    {
        await Tool.RunAsync("kill", ["-INT", _process.Id.ToString(CultureInfo.InvariantCulture)], stop);
        await _process.WaitForExitAsync(stop).WaitAsync(Timeout, stop);
        _process.Dispose();
        return await File.ReadAllLinesAsync(_file, stop);
    }

    private static bool IsTraced(Daemon daemon) =>
        Directory
            .GetDirectories($"/proc/{daemon.ProcessId}/task")
            .All(task =>
                File.ReadLines(Path.Combine(task, "status"))
                    .Any(l =>
                        l.StartsWith("TracerPid:", StringComparison.Ordinal) && !l.EndsWith("\t0", StringComparison.Ordinal)
                    )
            );
}
