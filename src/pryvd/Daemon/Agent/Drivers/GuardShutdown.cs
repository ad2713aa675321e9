using Pryvd.Agent.Networking;
using Pryvd.Guard;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// Stops a node's guard process and all its instances when a development cluster shuts down. In a normal cluster, instances
/// outlive the daemon.
/// </summary>
public static class GuardShutdown
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly StopPolicy Stop = new("SIGTERM", 3_000);

    /// <summary>
    /// Stops all instance processes, then the guard process that supervises them, and then their mirrors. Returns a warning if a
    /// process may still be running, and otherwise null.
    /// </summary>
    public static async Task<string?> RunAsync(string dataDir)
    {
        var warning = await StopGuardAsync(dataDir);
        try
        {
            await new NodeProcesses(dataDir).KillMirrorsAsync();
            return warning;
        }
        catch (IOException failure)
        {
            return warning ?? failure.Message;
        }
    }

    private static async Task<string?> StopGuardAsync(string dataDir)
    {
        var folder = GuardFolder.In(dataDir);
        using var timeout = new CancellationTokenSource(Timeout);
        if (await GuardConnection.TryOpenAsync(folder.Address(), timeout.Token) is not { } connection)
        {
            return null;
        }

        await connection.DisposeAsync();
        try
        {
            await using var driver = new GuardDriver(dataDir);
            await StopRunsAsync(driver, timeout.Token);
            var warning = await TryRemoveForwardingAsync(NetworkTools.For(driver, dataDir), timeout.Token);
            await new ChildProcess("kill", "-TERM", folder.LockHolderPid()).RunAsync(timeout.Token);
            return warning;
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

            await Task.Delay(PollInterval, TimeProvider.System, ct);
        }
    }

    private static async Task<string?> TryRemoveForwardingAsync(NetworkTools tools, CancellationToken ct)
    {
        try
        {
            await ContainerForwarder.RemoveAsync(tools, ct);
            return null;
        }
        catch (NetworkException failure)
        {
            return $"Some ports may be forwarded to stopped containers until the next reboot: {failure.Message}";
        }
    }
}
