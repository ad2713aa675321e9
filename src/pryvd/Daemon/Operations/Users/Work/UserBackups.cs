using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;

namespace Pryvd.Operations.Work;

/// <summary>
/// Backs up and restores single users on this node. The component's hooks export a user's data to a file and import it again, and
/// restic stores the file. The files are kept until the job ends, so that a restarted daemon can resume.
/// </summary>
internal sealed class UserBackups(AgentContext context, BackupProcessRunner backupRunner)
{
    /// <summary>
    /// Name of the file that holds the exported data. In a backup, the file is in the folder user/COMPONENT/NAME.
    /// </summary>
    private const string DataFile = "data";

    /// <summary>
    /// Name of a file next to the exported data. It stores <see cref="User.CreatedAt"/>, which tells apart users who have had the
    /// same name.
    /// </summary>
    private const string IdentityFile = "given";

    private const int MaxOutputBytes = 64 << 10;
    private static readonly TimeSpan ResticTimeout = TimeSpan.FromDays(20);
    private static readonly Dictionary<string, string> BaseEnvironment = new(StringComparer.Ordinal)
    {
        ["PATH"] = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
        ["HOME"] = "/root",
    };

    private readonly UserHooks _hooks = new(context);

    public IEnumerable<WorkKind> Kinds =>
        new[] { JobWork.UserSave, JobWork.UserFetch, JobWork.UserPut, JobWork.UserBack }.Select(action => new WorkKind(
            action,
            RunAsync
        ));

    /// <returns>The result message for the job.</returns>
    private async Task<string> RunAsync(WorkRequest request, CancellationToken cancel)
    {
        var (job, work) = (request.Job, request.Work);
        DurableFile.CreateFolder(context.Self.Paths.UserBackups);
        if (work.Action == JobWork.UserSave)
        {
            return await SaveAsync(job.Id, work.Arguments.BackupSubject, cancel);
        }

        var move = UserRestoreJob.Read(job) ?? throw new WorkException($"job {job.Id} is not a user restore");
        if (work.Action == JobWork.UserFetch)
        {
            await ResticAsync(
                new BackupTaskSpec
                {
                    Action = BackupTaskSpec.Fetch,
                    Copy = UserRestoreJob.CopyOf(job),
                    Target = FolderOf(job.Id, "fetched"),
                },
                "/",
                cancel
            );
            if (!File.Exists(FetchedFile(job, move)))
            {
                throw new WorkException($"the backup does not contain the data of {move.User}");
            }

            if (job.Kind != UserRestoreJob.Verification.Name && BelongsToEarlierUser(job, move))
            {
                throw new WorkException(
                    $"the backup belongs to a removed user who was also called {move.User}. To restore that user, first "
                        + $"remove the current {move.User}"
                );
            }

            return "";
        }

        using var userLock = await context.UserLocks.EnterAsync(move.To, move.User, cancel);
        return work.Action == JobWork.UserPut ? await PutAsync(job, move, cancel) : await RollBackAsync(job, move, cancel);
    }

    /// <summary>Deletes the files of finished jobs.</summary>
    public static void Prune(AgentPaths paths, ClusterState state)
    {
        foreach (var folder in Directory.Exists(paths.UserBackups) ? Directory.GetDirectories(paths.UserBackups) : [])
        {
            if (
                long.TryParse(Path.GetFileName(folder), CultureInfo.InvariantCulture, out var job)
                && CopyPolicy.IsJobOver(state, job)
            )
            {
                CopyStore.Delete(folder);
            }
        }
    }

    private async Task<string> SaveAsync(long job, string name, CancellationToken cancel)
    {
        var user = BackupJob.UserOf(name) is var (component, key) ? context.Session.Store.Users.Get(component, key) : null;
        var (move, folder) = user is null
            ? throw new WorkException("the user no longer exists")
            : (new UserMove(user.Name, user.Instance, user.Instance, "", IsFinalPass: false), FolderOf(job, "saved"));

        // Remove files left by an earlier attempt of this job, or by a job for another user.
        CopyStore.Delete(folder);
        using (await context.UserLocks.EnterAsync(move.From, move.User, cancel))
        {
            await ExportAsync(move, FileIn(folder, move), cancel);
        }

        return await BackUpAsync(move, folder, cancel);
    }

    private async Task<string> PutAsync(Job job, UserMove move, CancellationToken cancel)
    {
        var summary = await FreezeAndExportAsync(job, move, cancel)
            ? await BackUpAsync(move, FolderOf(job.Id, "former"), cancel)
            : "";
        await ImportAsync(move, FetchedFile(job, move), cancel);
        return summary.Length == 0 ? "" : $"; the previous data was backed up: {summary}";
    }

    /// <summary>
    /// Freezes the user's writes and exports the current data, so that no write is lost when the backup replaces the data.
    /// </summary>
    /// <returns>Whether the instance stores data for the user. False is possible only for a user unknown to the
    /// cluster.</returns>
    private async Task<bool> FreezeAndExportAsync(Job job, UserMove move, CancellationToken cancel)
    {
        var (previous, noDataMarker, mayHaveNoData) = (
            PreviousFile(job, move),
            NoDataMarker(job),
            UserRestoreJob.MayHaveNoData(job)
        );
        try
        {
            await _hooks.RunLockedAsync(move, move.To, HookNames.Freeze, cancel);
        }
        catch (WorkException) when (mayHaveNoData)
        {
            // Ignore the hook's failure. The cluster does not know this user, so the user may have no data here and receives no
            // writes.
        }

        if (File.Exists(previous) || File.Exists(noDataMarker))
        {
            return !File.Exists(noDataMarker);
        }

        try
        {
            await ExportAsync(move, previous, cancel);
            return true;
        }
        catch (WorkException) when (mayHaveNoData)
        {
            DurableFile.Write(noDataMarker, [], UnixFileMode.UserRead | UnixFileMode.UserWrite);
            return false;
        }
    }

    /// <summary>
    /// Undoes the import of a backup by importing the user's previous data again. If the user had no data before the restore, the
    /// imported data is deleted instead.
    /// </summary>
    private async Task<string> RollBackAsync(Job job, UserMove move, CancellationToken cancel)
    {
        if (File.Exists(PreviousFile(job, move)))
        {
            await ImportAsync(move, PreviousFile(job, move), cancel);
        }
        else if (File.Exists(NoDataMarker(job)))
        {
            await _hooks.RunLockedAsync(move, move.To, HookNames.Delete, cancel);
        }

        await _hooks.RunLockedAsync(move, move.To, HookNames.Thaw, cancel);
        return "";
    }

    /// <summary>Exports the user's data to a temporary file, and renames the file when it is complete.</summary>
    private async Task ExportAsync(UserMove move, string path, CancellationToken cancel)
    {
        DurableFile.CreateFolder(Path.GetDirectoryName(path)!);
        var partial = $"{path}.part";
        await using (var file = new FileStream(partial, FileMode.Create, FileAccess.Write))
        {
            await new HookFilePipe(context.Driver, file).CaptureHookAsync(
                HookNames.Export,
                await _hooks.PrepareAsync(move, move.From, HookNames.Export, cancel),
                cancel
            );
        }

        DurableFile.Flush(partial);
        DurableFile.Rename(partial, path);
    }

    private async Task ImportAsync(UserMove move, string path, CancellationToken cancel)
    {
        await using var file = new FileStream(path, FileMode.Open, FileAccess.Read);
        await new HookFilePipe(context.Driver, file).FeedHookAsync(
            HookNames.Import,
            await _hooks.PrepareAsync(move, move.To, HookNames.Import, cancel),
            cancel
        );
    }

    private bool BelongsToEarlierUser(Job job, UserMove move)
    {
        var (users, component, key) = (context.Session.Store.Users, move.To.Component, UserName.KeyOf(move.User));
        if (users.Get(component, key) is not { } user)
        {
            return false;
        }

        var identityPath = $"{Path.GetDirectoryName(FetchedFile(job, move))}/{IdentityFile}";
        return File.Exists(identityPath)
            ? File.ReadAllText(identityPath) != user.CreatedAt
            : users.RemovalsOf(component, key).Any(tombstone => string.CompareOrdinal(user.CreatedAt, tombstone.RemovedAt) > 0);
    }

    private Task<string> BackUpAsync(UserMove move, string folder, CancellationToken cancel)
    {
        if (context.Session.Store.Users.Get(move.From.Component, UserName.KeyOf(move.User)) is { } user)
        {
            DurableFile.Write(
                $"{Path.GetDirectoryName(FileIn(folder, move))}/{IdentityFile}",
                System.Text.Encoding.UTF8.GetBytes(user.CreatedAt),
                UnixFileMode.UserRead | UnixFileMode.UserWrite
            );
        }

        var generation = context.Session.Store.Read().State.Running.Assignments.ServingOf(move.From)?.Generation ?? 0;
        return ResticAsync(backupRunner.CreateSaveRequest(SubjectOf(move), generation, SubjectOf(move)), folder, cancel);
    }

    /// <returns>The last line of the output, which holds the result.</returns>
    private async Task<string> ResticAsync(BackupTaskSpec backupRequest, string folder, CancellationToken cancel)
    {
        var (command, environment) = await backupRunner.BuildCommandAsync(backupRequest, cancel);
        var process = new BoundedCommand(
            command,
            BaseEnvironment.Concat(environment).ToDictionary(StringComparer.Ordinal),
            folder
        )
        {
            Driver = context.Driver,
            Timeout = ResticTimeout,
            MaxOutput = MaxOutputBytes,
        };
        var outcome = await process.RunAsync(cancel);
        var summary = outcome.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).LastOrDefault() ?? "restic was killed";
        return outcome.ExitCode == 0 ? summary : throw new WorkException(summary);
    }

    private string FetchedFile(Job job, UserMove move) => FileIn(FolderOf(job.Id, "fetched"), move);

    private string PreviousFile(Job job, UserMove move) => FileIn(FolderOf(job.Id, "former"), move);

    /// <summary>Path of a file whose presence means that the user had no data in the instance before the restore.</summary>
    private string NoDataMarker(Job job) => FolderOf(job.Id, "nothing");

    private string FolderOf(long job, string what) =>
        string.Create(CultureInfo.InvariantCulture, $"{context.Self.Paths.UserBackups}/{job}/{what}");

    private static string FileIn(string folder, UserMove move) => $"{folder}/{SubjectOf(move)}/{DataFile}";

    private static string SubjectOf(UserMove move) => UserEvent.SubjectOf(move.From.Component, UserName.KeyOf(move.User));
}
