using System.Diagnostics;
using Pryvd.Guard;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// Stops a guard and all its runs. Instances normally outlive the daemon (invariant 9), but they should stop together with a
/// development cluster.
/// </summary>
public static class GuardEnding
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private static readonly StopPolicy Stop = new("SIGTERM", 3_000);

    /// <summary>
    /// Stops all runs of the node's guard, then the guard itself. Does nothing if there is no guard. Returns a warning if
    /// something may still be running, or null.
    /// </summary>
    public static async Task<string?> RunAsync(string dataDir)
    {
        var folder = GuardFolder.In(dataDir);
        using var patience = new CancellationTokenSource(Patience);
        if (await GuardConnection.TryOpenAsync(folder.Address(), patience.Token) is not { } connection)
        {
            return null;
        }

        await connection.DisposeAsync();
        try
        {
            await using var driver = new GuardDriver(dataDir);
            await StopRunsAsync(driver, patience.Token);
            using var kill = Process.Start(new ProcessStartInfo("kill", ["-TERM", folder.Holder()]) { RedirectStandardError = true })!;
            await kill.WaitForExitAsync(patience.Token);
            return null;
        }
        catch (Exception failure) when (failure is DriverException or OperationCanceledException)
        {
            return $"Some components of {dataDir} may still run: {failure.Message}";
        }
    }

    private static async Task StopRunsAsync(GuardDriver driver, CancellationToken ct)
    {
        for (; ; )
        {
            var runs = await driver.ListAsync(ct);
            var alive = runs.Where(r => r.End is null).ToList();
            if (alive.Count == 0)
            {
                return;
            }

            foreach (var run in alive)
            {
                await driver.StopAsync(run.Instance, run.Run, Stop, ct);
            }

            await Task.Delay(Pause, ct);
        }
    }
}
