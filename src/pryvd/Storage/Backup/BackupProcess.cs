using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text.Json;
using Pryvd.Backup.Snapshots;
using Pryvd.Model;

namespace Pryvd.Backup;

/// <summary>Hooks that keep a component's files consistent during a backup.</summary>
public interface IBackupHooks
{
    /// <summary>Runs the component's hooks around a backup that reads the live files directly.</summary>
    Task<string> DuringAsync(Func<CancellationToken, Task<string>> save, CancellationToken cancel);

    /// <summary>Briefly blocks all writes to the files and runs a callback.</summary>
    /// <param name="work">Runs while writes are blocked, and is cancelled if it takes too long.</param>
    /// <returns>Null if writes stayed blocked until the callback finished. Otherwise, the reason why writes resumed
    /// early.</returns>
    Task<string?> FreezeAsync(Func<CancellationToken, Task> work, CancellationToken cancel);
}

/// <summary>The process that runs one backup task. Its last line of output is the result.</summary>
[SupportedOSPlatform("linux")]
public static class BackupProcess
{
    /// <summary>The exit code after a backup that was saved, but whose files may have changed while they were read.</summary>
    public const int InconsistentExitCode = 3;

    public const int NoSpaceExitCode = 4;

    /// <summary>The exit code if <see cref="BackupTaskSpec.SkipsUnchanged"/> applied.</summary>
    public const int UnchangedExitCode = 5;

    internal const int DamagedExitCode = 6;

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
                var writer = new BackupWriter(repository, report) { Now = Now };
                if (await new CachedBackup(writer, task, Environment.CurrentDirectory, hooks).TryRunAsync(cancel) is { } isSaved)
                {
                    return isSaved ? 0 : UnchangedExitCode;
                }

                var (summary, isInconsistent) = await SaveAsync(
                    writer,
                    task,
                    Environment.CurrentDirectory,
                    hooks,
                    report,
                    cancel
                );
                report(summary);
                return isInconsistent ? InconsistentExitCode : 0;
            }

            report(
                task.Action switch
                {
                    BackupTaskSpec.Fetch => await BackupRestorer.FetchAsync(repository, task, report, cancel),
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
    internal static async Task<(string Summary, bool IsInconsistent)> SaveAsync(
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
            await writer.RepairAsync(task.FindsChangedFiles, cancel);
        }

        var reason = "";
        if (hooks is not null && task.Beside.Length > 0)
        {
            (var saved, reason) = await new SnapshotBackup(writer, task, folder, hooks.FreezeAsync).RunAsync(cancel);
            if (saved is not null)
            {
                return (saved, false);
            }

            if (task.Tags.Contains(StoredBackup.FrequentTag))
            {
                throw new IOException($"{reason.TrimEnd('.')}. With 'standby: continuous', the files need no long pause");
            }

            report($"backing up without a point-in-time snapshot: {reason}");
        }

        var tagged = task with { Tags = [.. task.Tags, task.IsWritten ? StoredBackup.TornTag : StoredBackup.PointInTimeTag] };
        var summary = await SaveInPlaceAsync(writer, tagged, folder, hooks, cancel);
        return task.IsWritten ? ($"{summary}; {BackupSettings.Inconsistent}: {reason}", true) : (summary, false);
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
