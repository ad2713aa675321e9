using Pryvd.Agent.Drivers;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>Pauses the processes of an instance while the last changes are copied into a snapshot.</summary>
/// <param name="runningLimit">Maximum time for which a running instance may be paused.</param>
internal sealed class InstancePause(IDriver driver, InstanceId instance, TimeSpan runningLimit, string home)
{
    /// <summary>Pauses the instance while the action runs.</summary>
    /// <returns>The length of the pause in milliseconds.</returns>
    /// <exception cref="SnapshotException">The processes resumed before the action had finished.</exception>
    public int Run(Action<CancellationToken> work)
    {
        try
        {
            return RunAsync(work).GetAwaiter().GetResult();
        }
        catch (DriverException failure)
        {
            throw new SnapshotException(failure.Message);
        }
    }

    private async Task<int> RunAsync(Action<CancellationToken> work)
    {
        var runs = await driver.ListAsync(CancellationToken.None);
        var isRunning = runs.Any(run => run.Instance.Parent == instance && run.End is null);
        var limit = isRunning ? runningLimit : StandbySchedule.MaxHoldOfStopped;
        var pause = await driver.FreezeAsync(instance, limit, CancellationToken.None);
        using var timeout = new CancellationTokenSource(limit);
        FreezeResult result;
        try
        {
            work(timeout.Token);
        }
        catch (OperationCanceledException)
        {
            throw TooSlow(limit);
        }
        finally
        {
            result = await pause.ThawAsync();
        }

        if (result.Error is { } error)
        {
            throw result.Time >= limit ? TooSlow(limit) : new SnapshotException(error);
        }

        return (int)result.Time.TotalMilliseconds;
    }

    private SnapshotException TooSlow(TimeSpan limit)
    {
        var advice =
            FileSystem.KindOf(home) == FileSystemKind.Btrfs
                ? "Raise the limit, or move the project to another node and back. Its data folder then becomes a Btrfs "
                    + "subvolume with instant snapshots, unless that folder contains mount points"
                : "Raise the limit, or run 'pryvd node use-btrfs' on the project's node. Btrfs takes instant snapshots "
                    + "of any size, but can halve a busy database's throughput";
        return new SnapshotException(
            $"the last changes could not be copied within the pause limit of {JobMessages.Time(limit)} "
                + $"({SettingRule.PauseLimitMs.Key}). {advice}"
        );
    }
}
