using System.Diagnostics;
using Benchmarks.Products;

namespace Benchmarks.Snapshots;

/// <summary>Runs standby.py, which measures standby rounds on real file systems and prints each round as it ends.</summary>
internal static class StandbyBench
{
    public static async Task<int> RunAsync(IEnumerable<string> arguments, CancellationToken stop)
    {
        var script = Path.Combine(AppContext.BaseDirectory, "Snapshots", "standby.py");
        using var python = Process.Start("python3", [script, .. arguments]);
        await python.WaitForExitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!python.HasExited)
        {
            // The script deletes its disk images when it is terminated.
            await Tool.RunAsync("sh", ["-c", $"kill {python.Id} || true"], CancellationToken.None);
            await python.WaitForExitAsync(CancellationToken.None);
        }

        return python.ExitCode;
    }
}
