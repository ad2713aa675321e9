using Pryvd.Agent.Drivers;
using Pryvd.Guard;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// Stops an instance's processes that are still running after the daemon has died. A flag in the instance's data folder keeps a
/// restarted daemon from starting them again.
/// </summary>
/// <param name="data">This node's data directory.</param>
internal sealed class OrphanedRuns(string data, InstanceId instance)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Stops the processes and waits for them to exit.</summary>
    /// <returns>False if a daemon is running, because it may be starting the instance.</returns>
    /// <exception cref="DriverException">pryvd's supervisor (the guard process) does not respond.</exception>
    public async Task<bool> StopAsync()
    {
        if (IsDaemonRunning())
        {
            return false;
        }

        if (!Directory.Exists(GuardFolder.In(data).Path))
        {
            return true;
        }

        await using var driver = new GuardDriver(data);
        for (var stopRequested = new HashSet<long>(); ; await Task.Delay(PollInterval, TimeProvider.System))
        {
            var runs = (await driver.ListAsync(CancellationToken.None))
                .Where(run => run.Instance.Parent == instance && run.End is null)
                .ToList();
            if (runs.Count == 0)
            {
                return true;
            }

            foreach (var run in runs.Where(run => stopRequested.Add(run.Run)))
            {
                await driver.StopAsync(run.Instance, run.Run, run.Stop ?? StopPolicy.Default, CancellationToken.None);
            }
        }
    }

    private bool IsDaemonRunning()
    {
        try
        {
            using var free = DataFolderLock.Acquire(data);
            return false;
        }
        catch (StartupException)
        {
            return true;
        }
    }
}
