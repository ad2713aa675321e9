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
/// This node's part of backups of single users (S5). The component's hooks export a user's data to a file, which restic stores,
/// and import it from there. A job's files stay in their own folder until the job has finished, so a restarted daemon can
/// continue with them.
/// </summary>
internal sealed class UserBackups(AgentParts parts, BackupPrograms programs)
{
    /// <summary>The exported data, in the folder user/COMPONENT/NAME of a backup.</summary>
    private const string DataFile = "data";

    /// <summary>
    /// The file next to the data that identifies its owner by <see cref="User.Given"/>, because a name can be reused by another
    /// user later.
    /// </summary>
    private const string GivenFile = "given";

    private const int MostSaid = 64 << 10;
    private static readonly TimeSpan Longest = TimeSpan.FromDays(20);
    private static readonly Dictionary<string, string> Login = new(StringComparer.Ordinal) { ["PATH"] = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", ["HOME"] = "/root" };

    private readonly UserHooks _hooks = new(parts);

    public IEnumerable<WorkKind> Kinds => new[] { JobWork.UserSave, JobWork.UserFetch, JobWork.UserPut, JobWork.UserBack }.Select(action => new WorkKind(action, RunAsync));

    /// <returns>The result message for the job.</returns>
    private async Task<string> RunAsync(WorkAsk ask, CancellationToken cancel)
    {
        var (job, work) = (ask.Job, ask.Work);
        DurableFile.CreateFolder(parts.Self.Paths.UserBackups);
        if (work.Action == JobWork.UserSave)
        {
            return await SaveAsync(job.Id, work.Command, cancel);
        }

        var move = UserRestoreJob.Read(job) ?? throw new WorkException($"job {job.Id} is not a user restore");
        if (work.Action == JobWork.UserFetch)
        {
            await ResticAsync(new BackupOrder { Action = BackupOrder.Fetch, Copy = UserRestoreJob.CopyOf(job), Target = FolderOf(job.Id, "fetched") }, "/", cancel);
            if (!File.Exists(Fetched(job, move)))
            {
                throw new WorkException($"it is not the data of {move.User}");
            }

            if (job.Kind != UserRestoreJob.Verification.Name && IsOfAnother(job, move))
            {
                throw new WorkException($"it is the data of an earlier user who was also called {move.User}. To restore that user, first remove the current {move.User}");
            }

            return "";
        }

        using var turn = await parts.Turns.EnterAsync(move.To, move.User, cancel);
        return work.Action == JobWork.UserPut ? await PutAsync(job, move, cancel) : await TakeBackAsync(job, move, cancel);
    }

    /// <summary>Deletes the files of finished jobs.</summary>
    public static void Tidy(AgentPaths paths, ClusterState state)
    {
        foreach (var folder in Directory.Exists(paths.UserBackups) ? Directory.GetDirectories(paths.UserBackups) : [])
        {
            if (long.TryParse(Path.GetFileName(folder), CultureInfo.InvariantCulture, out var job) && CopyPolicy.IsJobOver(state, job))
            {
                CopyStore.Delete(folder);
            }
        }
    }

    private async Task<string> SaveAsync(long job, string name, CancellationToken cancel)
    {
        var user = BackupJob.UserOf(name) is var (component, key) ? parts.Session.Store.Users.At(component, key) : null;
        var (move, folder) = user is null ? throw new WorkException("the user no longer exists") : (new UserMove(user.Name, user.Instance, user.Instance, "", IsLast: false), FolderOf(job, "saved"));

        // Remove leftovers of another user or an earlier attempt.
        CopyStore.Delete(folder);
        using (await parts.Turns.EnterAsync(move.From, move.User, cancel))
        {
            await ExportAsync(move, FileIn(folder, move), cancel);
        }

        return await KeepAsync(move, folder, cancel);
    }

    private async Task<string> PutAsync(Job job, UserMove move, CancellationToken cancel)
    {
        var said = await HasFormerAsync(job, move, cancel) ? await KeepAsync(move, FolderOf(job.Id, "former"), cancel) : "";
        await ImportAsync(move, Fetched(job, move), cancel);
        return said.Length == 0 ? "" : $"; the previous data was backed up: {said}";
    }

    /// <summary>
    /// Freezes the user and exports the current data. The user cannot write after the freeze, so nothing is lost before the
    /// backup replaces it.
    /// </summary>
    /// <returns>Whether the instance has data of the user. It may have none only if the user is unknown to the cluster.</returns>
    private async Task<bool> HasFormerAsync(Job job, UserMove move, CancellationToken cancel)
    {
        var (former, nothing, mayLack) = (Former(job, move), Nothing(job), UserRestoreJob.MayLack(job));
        try
        {
            await _hooks.RunNowAsync(move, move.To, HookNames.Freeze, cancel);
        }
        catch (WorkException) when (mayLack)
        {
            // There may be no user to freeze, and an unknown user is not routed here to write.
        }

        if (File.Exists(former) || File.Exists(nothing))
        {
            return !File.Exists(nothing);
        }

        try
        {
            await ExportAsync(move, former, cancel);
            return true;
        }
        catch (WorkException) when (mayLack)
        {
            DurableFile.Write(nothing, [], UnixFileMode.UserRead | UnixFileMode.UserWrite);
            return false;
        }
    }

    /// <summary>Undoes the import. Only data that came from the backup is deleted.</summary>
    private async Task<string> TakeBackAsync(Job job, UserMove move, CancellationToken cancel)
    {
        if (File.Exists(Former(job, move)))
        {
            await ImportAsync(move, Former(job, move), cancel);
        }
        else if (File.Exists(Nothing(job)))
        {
            await _hooks.RunNowAsync(move, move.To, HookNames.Delete, cancel);
        }

        await _hooks.RunNowAsync(move, move.To, HookNames.Thaw, cancel);
        return "";
    }

    /// <summary>The file gets its final name only when it is complete.</summary>
    private async Task ExportAsync(UserMove move, string path, CancellationToken cancel)
    {
        DurableFile.CreateFolder(Path.GetDirectoryName(path)!);
        var part = $"{path}.part";
        await using (var file = new FileStream(part, FileMode.Create, FileAccess.Write))
        {
            await new JoinedFile(parts.Driver, file).FillAsync(HookNames.Export, await _hooks.PrepareAsync(move, move.From, HookNames.Export, cancel), cancel);
        }

        DurableFile.Flush(part);
        DurableFile.Rename(part, path);
    }

    private async Task ImportAsync(UserMove move, string path, CancellationToken cancel)
    {
        await using var file = new FileStream(path, FileMode.Open, FileAccess.Read);
        await new JoinedFile(parts.Driver, file).GiveAsync(HookNames.Import, await _hooks.PrepareAsync(move, move.To, HookNames.Import, cancel), cancel);
    }

    private bool IsOfAnother(Job job, UserMove move)
    {
        var (users, component, key) = (parts.Session.Store.Users, move.To.Component, UserName.KeyOf(move.User));
        if (users.At(component, key) is not { } user)
        {
            return false;
        }

        var given = $"{Path.GetDirectoryName(Fetched(job, move))}/{GivenFile}";
        return File.Exists(given) ? File.ReadAllText(given) != user.Given : users.FormerOf(component, key).Any(former => string.CompareOrdinal(user.Given, former.Left) > 0);
    }

    private Task<string> KeepAsync(UserMove move, string folder, CancellationToken cancel)
    {
        if (parts.Session.Store.Read().State.Cluster is { ClusterVersion: >= Commands.CommandVersions.Fourth } && parts.Session.Store.Users.At(move.From.Component, UserName.KeyOf(move.User)) is { } user)
        {
            DurableFile.Write($"{Path.GetDirectoryName(FileIn(folder, move))}/{GivenFile}", System.Text.Encoding.UTF8.GetBytes(user.Given), UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        var generation = parts.Session.Store.Read().State.Running.Assignments.ServingOf(move.From)?.Generation ?? 0;
        return ResticAsync(programs.Saving(SubjectOf(move), generation, SubjectOf(move)), folder, cancel);
    }

    /// <returns>The last line of the output, which holds the result.</returns>
    private async Task<string> ResticAsync(BackupOrder order, string folder, CancellationToken cancel)
    {
        var (command, environment) = await programs.OfAsync(order, cancel);
        var program = new BoundedCommand(command, Login.Concat(environment).ToDictionary(StringComparer.Ordinal), folder) { Driver = parts.Driver, Timeout = Longest, MaxOutput = MostSaid };
        var outcome = await program.RunAsync(cancel);
        var said = outcome.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).LastOrDefault() ?? "restic was killed";
        return outcome.ExitCode == 0 ? said : throw new WorkException(said);
    }

    private string Fetched(Job job, UserMove move) => FileIn(FolderOf(job.Id, "fetched"), move);

    private string Former(Job job, UserMove move) => FileIn(FolderOf(job.Id, "former"), move);

    /// <summary>A marker file that exists if the instance had no data of the user.</summary>
    private string Nothing(Job job) => FolderOf(job.Id, "nothing");

    private string FolderOf(long job, string what) => string.Create(CultureInfo.InvariantCulture, $"{parts.Self.Paths.UserBackups}/{job}/{what}");

    private static string FileIn(string folder, UserMove move) => $"{folder}/{SubjectOf(move)}/{DataFile}";

    private static string SubjectOf(UserMove move) => UserEvent.SubjectOf(move.From.Component, UserName.KeyOf(move.User));
}
