using System.Diagnostics;
using System.Globalization;
using System.Runtime.Versioning;
using System.Text.Json;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Copies;

namespace Pryvd.Backup;

/// <summary>
/// Restores one backup into its own folder. Restic verifies every chunk against its hash, and every file again after writing it.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class BackupRestorer(Repository repository, Action<string> report)
{
    private long MinFreeBytes { get; init; } = FreeSpaceGuard.MinFreeBytes;

    /// <summary>Runs a <see cref="BackupTaskSpec.Fetch"/> task.</summary>
    public static async Task<(string Summary, bool IsSample)> FetchAsync(
        Repository repository,
        BackupTaskSpec task,
        Action<string> report,
        CancellationToken cancel
    )
    {
        var restorer = new BackupRestorer(repository, report)
        {
            MinFreeBytes = Math.Max(FreeSpaceGuard.MinFreeBytes, task.ReserveBytes),
        };
        var copy = task.Copy == BackupTaskSpec.Newest ? await restorer.ChooseAsync(task, cancel) : task.Copy;
        copy = task.FailedBases > 0 ? await restorer.ChooseEarlierAsync(task, cancel) : copy;
        if (task.MaxDownloadBytes > 0)
        {
            var id = RecoveryPoint.Parse(copy).Backup;
            var size = await restorer.RecordedSizeAsync(id, cancel) ?? await restorer.FullSizeAsync(id, cancel);
            if (size > task.MaxDownloadBytes)
            {
                var sample = await new RepositorySample(repository).ReadAsync(task.MaxDownloadBytes, cancel);
                return ($"it has {Quantities.FormatApproximateSize(size)}. {sample}", IsSample: true);
            }
        }

        return (await restorer.RunAsync(copy, task.Target, cancel), IsSample: false);
    }

    /// <returns>A readable summary with the size and duration.</returns>
    /// <exception cref="ResticException">The backup could not be restored completely; the folder has been deleted.</exception>
    public async Task<string> RunAsync(string copy, string target, CancellationToken cancel)
    {
        var started = Stopwatch.GetTimestamp();
        (copy, var untilMs) = RecoveryPoint.Parse(copy);
        var isSparse = ResticOutput.WritesSparse(await new Restic(repository).QueryAsync(["version"], cancel));
        var size = (isSparse ? await RecordedSizeAsync(copy, cancel) : null) ?? await FullSizeAsync(copy, cancel);
        DirectoryTree.Delete(target);
        Subvolumes.CreateFolder(target);
        var free = new DataDisk(target).AvailableFreeSpace;
        try
        {
            if (free < size + MinFreeBytes)
            {
                throw new ResticException(
                    $"Not enough space for {Quantities.FormatApproximateSize(size)} on the disk of {target}: "
                        + $"{Quantities.FormatApproximateSize(free)} are free, of which "
                        + $"{Quantities.FormatApproximateSize(MinFreeBytes)} are reserved for this node. Free "
                        + "space on that disk."
                )
                {
                    LacksSpace = true,
                };
            }

            var restic = new Restic(repository)
            {
                OnPoll = process =>
                    report(
                        $"{Math.Min(0.99, (new ProcessTraffic(process).Written() ?? 0) / (double)Math.Max(1, size)):P0} "
                            + $"of {Quantities.FormatApproximateSize(size)}"
                    ),
            };
            string[] options = isSparse ? ["--verify", "--sparse"] : ["--verify"];
            using var freeSpace = new FreeSpaceGuard(target, MinFreeBytes, cancel);
            try
            {
                await restic.RunAsync(["restore", copy, "--target", target, .. options], "/", _ => { }, freeSpace.Token);
            }
            catch (OperationCanceledException) when (freeSpace.AbortReason is not null)
            {
                throw new ResticException(
                    $"The backup could not be restored completely: {freeSpace.AbortReason}. Free space on that disk."
                )
                {
                    LacksSpace = true,
                };
            }

            if (untilMs is { } ms)
            {
                report("fetching the archived log");
                await new LogArchive(repository).FetchAsync(copy, DateTimeOffset.FromUnixTimeMilliseconds(ms), target, cancel);
            }

            return string.Create(
                CultureInfo.InvariantCulture,
                $"{Quantities.FormatApproximateSize(size)} in {Stopwatch.GetElapsedTime(started).TotalSeconds:0.#} s"
            );
        }
        catch
        {
            DirectoryTree.Delete(target);
            throw;
        }
    }

    private async Task<string> ChooseAsync(BackupTaskSpec task, CancellationToken cancel)
    {
        var own = (await new BackupCatalog(repository).ListAsync(cancel)).Where(backup =>
            backup.Cluster == task.Cluster && backup.Subject == task.Subject
        );
        var candidates = ProjectLives.Mark([.. own], task.Cluster, _ => task.Life);
        var query = new RestoreQuery(task.TimeMs, AtMs: null) { ReplaysLog = false };
        var choice = CopyPolicy.ChooseForRestore(candidates, task.Cluster, onNodes: [], query);
        return choice.Copy?.Id ?? throw new ResticException(RestoreCodes.Explain(choice.Codes[0], task.Subject));
    }

    private async Task<string> ChooseEarlierAsync(BackupTaskSpec task, CancellationToken cancel)
    {
        var (backups, copy) = (await new BackupCatalog(repository).ListAsync(cancel), task.Copy);
        for (var skipped = 0; skipped < task.FailedBases; skipped++)
        {
            copy = CopyPolicy.ChooseEarlierBase(backups, RecoveryPoint.Parse(copy), task.TimeMs)?.Id
                ?? throw new ResticException("No earlier backup that starts reaches that time.");
        }

        return copy;
    }

    /// <summary>Returns the disk usage that was recorded when the backup was created.</summary>
    private async Task<long?> RecordedSizeAsync(string copy, CancellationToken cancel) =>
        StoredBackup.ReadAll(await new Restic(repository).QueryAsync(["snapshots", "--json", "--no-lock", copy], cancel))
            is [{ Size: { } size }]
            ? size
            : null;

    private async Task<long> FullSizeAsync(string copy, CancellationToken cancel)
    {
        var answer = await new Restic(repository).QueryAsync(["stats", "--json", "--mode", "restore-size", copy], cancel);
        using var stats = JsonDocument.Parse(answer);
        return (long)stats.RootElement.Number("total_size");
    }
}
