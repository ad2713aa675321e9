using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text.Json;
using Pryvd.Backup.Snapshots;
using Pryvd.Model.Messages;

namespace Pryvd.Backup;

/// <summary>Hooks that keep a component's files consistent during a backup.</summary>
public interface IBackupHooks
{
    /// <summary>Runs the component's hooks around a backup that reads the live files directly.</summary>
    Task<string> DuringAsync(Func<CancellationToken, Task<string>> save, CancellationToken cancel);

    /// <summary>The time limit of each attempt to finish a snapshot.</summary>
    IReadOnlyList<TimeSpan> PauseLimits { get; }

    /// <summary>Blocks all writes to the files and runs a callback.</summary>
    /// <param name="work">Runs while writes are blocked, and is cancelled if it takes too long.</param>
    /// <returns>Null if writes stayed blocked until the callback finished. Otherwise, the reason why writes resumed
    /// early.</returns>
    Task<string?> FreezeAsync(TimeSpan limit, Func<CancellationToken, Task> work, CancellationToken cancel);
}

/// <summary>The process that runs one backup task. Its last line of output is the result.</summary>
[SupportedOSPlatform("linux")]
public static class BackupProcess
{
    public const int NoSpaceExitCode = 4;

    /// <summary>The exit code if <see cref="BackupTaskSpec.SkipsUnchanged"/> applied.</summary>
    public const int UnchangedExitCode = 5;

    internal const int DamagedExitCode = 6;

    /// <summary>The exit code if <see cref="BackupTaskSpec.MayLeaveToStandby"/> applied.</summary>
    internal const int LeftToStandbyExitCode = 7;

    /// <summary>The exit code if <see cref="BackupTaskSpec.RequiresCache"/> applied. The last line has the reason.</summary>
    internal const int DeclinedExitCode = 8;

    /// <summary>The exit code if <see cref="BackupTaskSpec.MaxDownloadBytes"/> applied, and the sample was intact.</summary>
    internal const int SampledExitCode = 9;

    /// <param name="environment">Reads this process's environment, which holds the task, the repository and its key.</param>
    /// <param name="report">Prints a line.</param>
    /// <param name="hooks">The component's hooks, or null if it has none.</param>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(
        Func<string, string?> environment,
        Action<string> report,
        IBackupHooks? hooks,
        CancellationToken cancel
    )
    {
        var started = Stopwatch.GetTimestamp();
        try
        {
            var task = BackupTaskSpec.Parse(environment(BackupTaskSpec.Variable) ?? "");
            string[] needed = [Repository.KeyVariable, SftpLocation.KeyVariable, SftpLocation.HostKeyVariable];
            var repository = new Repository(
                environment(Repository.NameVariable) ?? environment(Repository.LocationVariable) ?? "",
                needed.ToDictionary(name => name, name => environment(name) ?? ""),
                task.Options
            )
            {
                InheritsEnvironment = true,
            };
            repository = repository with { LockTimeout = task.LockTimeout ?? repository.LockTimeout };
            if (task.Action == BackupTaskSpec.Save)
            {
                if (task.MayLeaveToStandby && MirrorFlush.TryFlush(Environment.CurrentDirectory))
                {
                    report("the standby has all writes");
                    return LeftToStandbyExitCode;
                }

                var folder = environment(Repository.LocationVariable) is ['/', ..] path ? path : null;
                var writer = new BackupWriter(repository, report) { Now = Now, Folder = folder };
                var cached = new CachedBackup(writer, task, Environment.CurrentDirectory, hooks);
                if (await cached.TryRunAsync(cancel) is { } isSaved)
                {
                    return isSaved ? 0 : UnchangedExitCode;
                }

                if (task.RequiresCache)
                {
                    report(cached.Obstacle);
                    return DeclinedExitCode;
                }

                report(await SaveAsync(writer, task, Environment.CurrentDirectory, hooks, report, cancel));
                return 0;
            }

            if (task.Action == BackupTaskSpec.Fetch)
            {
                var (summary, isSample) = await BackupRestorer.FetchAsync(repository, task, report, cancel);
                report(summary);
                return isSample ? SampledExitCode : 0;
            }

            report(
                task.Action switch
                {
                    BackupTaskSpec.Prune when task.IsAppendOnly => await new PruneRounds(repository, report).CheckAsync(cancel),
                    BackupTaskSpec.Prune => await new BackupPruner(repository)
                    {
                        Subjects = task.Subjects ?? BackupSubjects.Unknown,
                        ToleratesUnused = task.ToleratesUnused,
                        ReportWaiting = report,
                    }.RunAsync(task.Subject, task.Keep, Now(), cancel),
                    BackupTaskSpec.Forget => await new UserBackupEraser(repository, report).RunAsync(task, Now(), cancel),
                    _ => throw new JsonException($"This version does not support the backup action '{task.Action}'."),
                }
            );
            return 0;

            DateTimeOffset Now() =>
                task.TimeMs > 0
                    ? DateTimeOffset.FromUnixTimeMilliseconds(task.TimeMs) + Stopwatch.GetElapsedTime(started)
                    : DateTimeOffset.UtcNow;
        }
        catch (Exception failure) when (failure is ResticException or IOException or UnauthorizedAccessException or JsonException)
        {
            report(failure.Message);
            return failure switch
            {
                ResticException { LacksSpace: true } => NoSpaceExitCode,
                ResticException { IsDamaged: true } => DamagedExitCode,
                _ => 1,
            };
        }
        catch (OperationCanceledException)
        {
            report("it was stopped");
            return 1;
        }
    }

    /// <summary>
    /// Creates a backup. Waits for the repository lock first, so that the component's writes are not blocked during the wait.
    /// </summary>
    /// <returns>A summary of the backup.</returns>
    /// <exception cref="IOException">The files could not be saved at one point in time.</exception>
    internal static async Task<string> SaveAsync(
        BackupWriter writer,
        BackupTaskSpec task,
        string folder,
        IBackupHooks? hooks,
        Action<string> report,
        CancellationToken cancel
    )
    {
        await writer.WaitAsync(cancel);
        if (task.RepairsIndex)
        {
            await writer.RepairAsync(task, cancel);
        }

        var pointInTime = task with { Tags = [.. task.Tags, StoredBackup.PointInTimeTag] };
        if (hooks is null && task.DataTimeMs > 0)
        {
            // Nothing writes to an earlier state.
            return (await writer.RunAsync(LogArchive.WithLogStart(pointInTime, folder), folder, null, cancel)).Summary;
        }

        if (hooks is null || task.Beside.Length == 0)
        {
            return await SaveInPlaceAsync(writer, pointInTime, folder, hooks, cancel);
        }

        if (task.IsStopped && await TrySaveUnchangedAsync(writer, pointInTime, folder, cancel) is { } unchanged)
        {
            return unchanged;
        }

        var (saved, reason) = await new SnapshotBackup(writer, pointInTime, folder, hooks).RunAsync(cancel);
        if (saved is not null)
        {
            return saved;
        }

        reason = reason.TrimEnd('.');
        if (task.Tags.Contains(StoredBackup.FrequentTag))
        {
            throw new IOException($"{reason}. With 'standby: continuous', the files need no long pause");
        }

        report($"backing up without a point-in-time snapshot: {reason}");
        if (!task.IsWritten)
        {
            return await SaveInPlaceAsync(writer, pointInTime, folder, hooks, cancel);
        }

        var salvage = await SalvageAsync(writer, task, folder, hooks, cancel);
        throw new IOException(
            $"no point-in-time copy was possible: {reason}. A backup after "
                + $"'{Suggestion.Stop.For(StoredBackup.ComponentOf(task.Subject)!)}' needs no snapshot. {salvage}"
        );
    }

    /// <summary>Saves the live files. Most of them are usually good, and they may be all that is left when the disk fails.</summary>
    /// <returns>A sentence about the outcome.</returns>
    private static async Task<string> SalvageAsync(
        BackupWriter writer,
        BackupTaskSpec task,
        string folder,
        IBackupHooks hooks,
        CancellationToken cancel
    )
    {
        try
        {
            var saved = await SaveInPlaceAsync(
                writer,
                task with
                {
                    Tags = [.. task.Tags, StoredBackup.TornTag],
                },
                folder,
                hooks,
                cancel
            );
            return $"The live files ({saved}) may be inconsistent, and are restored only with --from";
        }
        catch (ResticException failure) when (!failure.IsDamaged)
        {
            return failure.Message;
        }
    }

    /// <summary>A schedule, a restart or an operator can start a stopped instance while restic reads its files.</summary>
    /// <returns>Null if a file has changed, so that a snapshot is needed.</returns>
    private static async Task<string?> TrySaveUnchangedAsync(
        BackupWriter writer,
        BackupTaskSpec task,
        string folder,
        CancellationToken cancel
    )
    {
        var unseen = new UnseenWrites(folder, task.Paths, DateTimeOffset.UtcNow);
        try
        {
            bool HasChanged() => unseen.HasChanges(DateTimeOffset.UtcNow);
            return (await writer.TryRunAsync(LogArchive.WithLogStart(task, folder), folder, null, HasChanged, cancel))?.Summary;
        }
        finally
        {
            unseen.TouchChangedFiles();
        }
    }

    private static async Task<string> SaveInPlaceAsync(
        BackupWriter writer,
        BackupTaskSpec task,
        string folder,
        IBackupHooks? hooks,
        CancellationToken cancel
    )
    {
        var unseen = new UnseenWrites(folder, task.Paths, DateTimeOffset.UtcNow);
        try
        {
            async Task<string> RunAsync(CancellationToken stop) =>
                (await writer.RunAsync(LogArchive.WithLogStart(task, folder), folder, null, stop)).Summary;
            return await (hooks?.DuringAsync(RunAsync, cancel) ?? RunAsync(cancel));
        }
        finally
        {
            // Touch the changed files even if the backup failed. Restic may have stored the backup anyway. The next backup would
            // then use it as its baseline and could miss these changes.
            unseen.TouchChangedFiles();
        }
    }
}
