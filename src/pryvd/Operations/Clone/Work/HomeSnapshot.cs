using System.Diagnostics;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Backup.Snapshots;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// Takes a point-in-time copy of a running instance's data folder. This code runs in a separate process under pryvd's supervisor
/// (the guard process), because the daemon is not allowed to set all file permission bits.
/// </summary>
/// <param name="pauseLimit">How long the instance may be paused while the last changes are copied.</param>
internal sealed class HomeSnapshot(AgentPaths paths, InstanceId instance, TimeSpan pauseLimit)
{
    /// <summary>The hidden CLI subcommand that takes the snapshot.</summary>
    public const string Verb = "snapshot-home";

    private const int MaxAttempts = 3;
    private const int MaxLivePasses = 5;
    private static readonly TimeSpan TargetPassDuration = TimeSpan.FromMilliseconds(200);

    /// <param name="folder">The folder for the copy, which must not exist.</param>
    /// <exception cref="IOException">No consistent copy could be made.</exception>
    /// <exception cref="DriverException">The instance could not be paused.</exception>
    public async Task TakeAsync(string folder, CancellationToken cancel)
    {
        if (!Directory.Exists(paths.Home(instance)))
        {
            throw new DirectoryNotFoundException($"{paths.Home(instance)} does not exist");
        }

        await using var driver = new GuardDriver(paths.Data);
        if (TrySnapshotSubvolume(driver, folder))
        {
            return;
        }

        DurableFile.CreateFolder(folder);

        // A clone must not share any file with the original instance. TreeCopy hard-links only files older than the given date,
        // so passing the Unix epoch disables hard links.
        var tree = new TreeCopy(paths.Home(instance), folder, DateTimeOffset.UnixEpoch, readAt: DateTimeOffset.UnixEpoch);
        for (var attempt = 1; attempt <= MaxAttempts; attempt++)
        {
            CopyWhileRunning(tree, cancel);
            try
            {
                if (await TryCopyWhilePausedAsync(driver, tree, cancel))
                {
                    return;
                }
            }
            catch (DriverException) when (attempt < MaxAttempts)
            {
                // Try again. The time limit for the pause can expire before all processes have been paused, for example if one is
                // waiting for the disk.
            }
        }

        throw new IOException(
            $"the last changes could not be copied within the pause limit of {JobMessages.Time(pauseLimit)}. "
                + $"Raise {SettingRule.PauseLimitMs.Key}, or clone an earlier copy with --at"
        );
    }

    /// <returns>False if the home is no Btrfs subvolume or no pause was short enough. Nothing is created then.</returns>
    private bool TrySnapshotSubvolume(GuardDriver driver, string folder)
    {
        var (home, isTaken) = (paths.Home(instance), false);
        var pause = new InstancePause(driver, instance, pauseLimit, home);
        for (var attempt = 1; attempt <= MaxAttempts && Subvolumes.CanSnapshot(home); attempt++)
        {
            try
            {
                // Flush the file system now, so that little is left to flush while the instance is paused.
                DurableFile.FlushAll(home);
                pause.Run(_ => isTaken = Subvolumes.TrySnapshot(home, folder));
                return isTaken;
            }
            catch (SnapshotException)
            {
                CopyStore.Delete(folder);
            }
        }

        return false;
    }

    private static void CopyWhileRunning(TreeCopy tree, CancellationToken cancel)
    {
        for (var pass = 1; pass <= MaxLivePasses; pass++)
        {
            var startedAt = Stopwatch.GetTimestamp();
            tree.Update(isFrozen: false, cancel);
            if (Stopwatch.GetElapsedTime(startedAt) < TargetPassDuration)
            {
                return;
            }
        }
    }

    /// <returns>False if the instance resumed before the remaining changes were copied.</returns>
    private async Task<bool> TryCopyWhilePausedAsync(GuardDriver driver, TreeCopy tree, CancellationToken cancel)
    {
        var pause = await driver.FreezeAsync(instance, pauseLimit, cancel)
            ?? throw new DriverException("the guard process is too old to pause an instance; restart pryvd-guard");
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(pauseLimit);
        try
        {
            tree.Update(isFrozen: true, limit.Token);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            await pause.ThawAsync();
            return false;
        }

        return (await pause.ThawAsync()).Error is null;
    }
}
