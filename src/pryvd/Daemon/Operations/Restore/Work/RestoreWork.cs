using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Replicas;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;

namespace Pryvd.Operations.Work;

/// <summary>
/// Performs the node-local steps of a restore: downloads the backup into a staging folder, and swaps that folder with the
/// instance's data folder.
/// </summary>
internal sealed class RestoreWork(AgentContext context, BackupProcessRunner backupRunner)
{
    private readonly RemovedUserCleaner _removedUsers = RemovedUserCleaner.Create(context);

    public IEnumerable<WorkKind> Kinds => [backupRunner.KindOf(JobWork.Fetch, FetchAsync), new(JobWork.Put, SwapAsync)];

    /// <summary>Whether a hook checks restored files before they are used. One in a container cannot see them yet.</summary>
    public static bool ChecksFolder(Assignment assignment) =>
        assignment.Spec.Hooks.ContainsKey(HookNames.CheckRestore)
        && PartAssignments.ForHook(assignment, HookNames.CheckRestore).Spec.Image is null;

    private async Task<string> FetchAsync(WorkRequest request, CancellationToken cancel)
    {
        var task = TaskOf(request);
        var assignment = backupRunner.RequireLocalAssignment($"{task.Instance}");

        // A new clone gets its images and files while its data arrives. If that fails, its start tries again and reports why.
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var installing =
            request.Job.Kind == CloneJob.Kind.Name
                ? context.Versions.InstallAheadAsync(assignment, stop.Token)
                : Task.CompletedTask;
        try
        {
            return await FetchDataAsync(request, task, assignment, cancel);
        }
        catch
        {
            await stop.CancelAsync();
            throw;
        }
        finally
        {
            await installing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<string> FetchDataAsync(
        WorkRequest request,
        RestoreTask task,
        Assignment assignment,
        CancellationToken cancel
    )
    {
        if (MountedHome.FindError(context.Self.Paths.Home(assignment.Instance)) is { } mounted)
        {
            throw new WorkException(mounted);
        }

        var home = context.Self.Paths.Home(assignment.Instance);
        await RepositoryFolder.RequireOutsideAsync(context, backupRunner, home, cancel);
        var folder = context.Self.Paths.Staging(assignment.Instance, request.Job.Id);
        var origin = CloneJob.OriginOf(request.Job, assignment.Instance);
        var prepared = new PreparedBackup(
            "/",
            new BackupTaskSpec
            {
                Action = BackupTaskSpec.Fetch,
                Copy = task.Copy,
                Target = folder,
                Subject = $"{origin.First}",
                Cluster = BackupLocations.NameOf(context.Session.Store.Read().State.Cluster!),
                Life = context.Session.Store.Read().State.Running.EmptyFrom(origin.Component),
                FailedBases = RestoreJob.FailedBasesOf(request.Job),
                MaxDownloadBytes = RestoreTestJob.MaxDownloadBytes(context.Session.Store.Read().State, request.Job),
                ReserveBytes = origin == assignment.Instance ? 0 : CloneDiskGuard.ReserveOf(context.Self.Paths),
            }
        );
        var copies = new CopyFetch(context);
        var holder = task.Action == RestoreAction.FetchPreUpdate ? copies.FindPreUpdateNode(request.Job, assignment) : task.Node;
        var summary = await new PatchRestore(context, request.Job, assignment).TryPlanAsync(holder, task.Copy, cancel)
            ?? await (
                task.Action switch
                {
                    RestoreAction.FetchCopy => copies.RunAsync(
                        request.Job,
                        new CopySource(holder!.Value, task.Copy),
                        task.Instance,
                        cancel
                    ),
                    RestoreAction.FetchPreUpdate => copies.FetchPreUpdateAsync(request.Job, assignment, cancel),
                    _ => backupRunner.RunAsync(request, _ => Task.FromResult(prepared), cancel),
                }
            );
        if (task.Action == RestoreAction.FetchBackup && MayBeWrittenByContainer(assignment, origin))
        {
            ReplicaHomes.RemoveUntrusted(folder);
        }

        ReplicaHomes.MarkRestored(folder);
        if (origin == assignment.Instance && task.Action != RestoreAction.FetchPreUpdate)
        {
            RestoredPasswords.Mark(context.Session.Store.Read().State, assignment, folder);
        }

        if (origin != assignment.Instance)
        {
            await new CloneWork(context).RemoveRuntimeFilesAsync(folder, cancel);
            if (FindDatabase(assignment, origin) is { } database)
            {
                ReplicaHomes.RenameForClone(folder, database);
            }

            if (assignment.Spec.Cloned is not { IsIsolated: true })
            {
                var original = assignment.Spec.Cloned?.Of ?? origin.Component;
                await new CloneWork(context).RedirectLinksAsync(folder, original, assignment.Instance.Component, cancel);
            }
        }

        if (RestoreJob.IsNamespaceCopy(request.Job) && HomeMarker.Read(folder) is { } marker)
        {
            var copied = marker with { CopiedFrom = $"{origin}", AwaitsAnonymizing = CopiedData.IsAnonymizedBy(assignment.Spec) };
            copied.Write(folder);
        }

        var error = await CheckAsync(assignment, origin, folder, cancel)
            ?? (
                request.Job.Kind != RestoreJob.Verification.Name
                && _removedUsers.Check(assignment, HomeMarker.Read(folder)).Problem is { Length: > 0 } usersError
                    ? $"{usersError}. Choose a newer backup, or extract this backup's files with --to FOLDER"
                    : ""
            );
        return error.Length > 0 ? throw new WorkException($"{summary}; {error}") : summary;
    }

    private static RestoreTask TaskOf(WorkRequest request) =>
        RestoreTasks.Find(request.Work) ?? throw new WorkException("this node's version of pryvd does not understand the task");

    /// <returns>The id of the copy with the previous data, or an empty text if its folder was set aside.</returns>
    private async Task<string> PutAsync(HomeSwapper homes, Job job, Assignment assignment, CancellationToken cancel)
    {
        var patch = new PatchRestore(context, job, assignment);
        if (!patch.IsPlanned)
        {
            homes.Put(assignment, job.Id, context.Session.Time.Now);
            return "";
        }

        var (previous, home) = (await patch.PutAsync(cancel), context.Self.Paths.Home(assignment.Instance));
        ReplicaHomes.MarkRestored(home);
        if (RestoreJob.SourceOf(job) is not null)
        {
            RestoredPasswords.Mark(context.Session.Store.Read().State, assignment, home);
        }

        return previous;
    }

    /// <summary>
    /// A replicated database writes its own backup. Any name such as <c>shop.db</c> may once have belonged to one.
    /// </summary>
    private bool MayBeWrittenByContainer(Assignment assignment, InstanceId origin) =>
        (origin.Component.Contains('.') && !ContainerTrust.IsTrusted(context.Session.Store.Read().State, origin.Component))
        || FindDatabase(assignment, origin) is not null;

    /// <summary>Returns the part that gets the data of a database member, or null if the origin is no such member.</summary>
    private static PartSpec? FindDatabase(Assignment assignment, InstanceId origin) =>
        assignment.Spec.Parts.FirstOrDefault(part =>
            ReplicaFolders.All.All(folder => part.Folders.ContainsKey(ReplicaFolders.MountOf(folder)))
            && origin.Component == MemberNames.Create(MemberNames.ProjectOf(origin.Component), part.Name)
        );

    /// <summary>
    /// Checks that the backup belongs to this instance and that its component can use it. Returns an error or null.
    /// </summary>
    /// <param name="origin">The instance whose data is expected.</param>
    private async Task<string?> CheckAsync(Assignment assignment, InstanceId origin, string folder, CancellationToken cancel)
    {
        if (
            HomeMarker.Read(folder) is not { } marker
            || !InstanceId.TryParse(marker.Instance, out var owner)
            || owner.First != origin.First
        )
        {
            return $"the backup does not contain the data of {origin.First}";
        }

        // Fix the file owners, because the backup may come from another node with different user and group ids.
        await Task.Run(() => OwnershipMapper.Remap(folder, assignment), cancel);

        if (!ChecksFolder(assignment))
        {
            return null;
        }

        var hookAssignment = PartAssignments.ForHook(assignment, HookNames.CheckRestore);
        UserAccount.ChownToComponentUser(folder, assignment.Spec);
        var environment = new Dictionary<string, string>
        {
            [InstanceVariables.Data] = folder + AgentPaths.SubfolderOf(hookAssignment),
        };
        return (await context.Hooks.RunAsync(assignment, HookNames.CheckRestore, environment, readsOutput: false, cancel)).Error;
    }

    /// <returns>Why a database did not start from the restored data, and where that data is now.</returns>
    private async Task<string> RollBackAsync(HomeSwapper homes, Assignment assignment, Job job, CancellationToken cancel)
    {
        var sentences = new List<string>();
        if (
            ReplicaHomes.ReadReport(assignment, context.Self.Paths.Home(assignment.Instance), ReplicaFolders.Failure) is { } cause
        )
        {
            sentences.Add($"PostgreSQL reported: {cause}");
        }

        if (new PatchRestore(context, job, assignment) is { IsPlanned: true } patch)
        {
            if (await patch.RollBackAsync(cancel) is { } tried)
            {
                sentences.Add($"The data that the project used after the restore is kept for a day as copy {tried}");
            }
        }
        else if (homes.RollBack(assignment, job.Id, context.Session.Time.Now) is { } aside)
        {
            sentences.Add(
                "The data that the project used after the restore is kept for a day in "
                    + $"{Path.GetRelativePath(context.Self.Paths.Data, aside)} on {context.Self.Name}"
            );
        }

        return string.Join(". ", sentences);
    }

    private Task<string> SwapAsync(WorkRequest request, CancellationToken cancel) =>
        Task.Run(
            async () =>
            {
                var homes = new HomeSwapper(context.Self.Paths, context.Session.ClusterId);
                var (instance, action) = TaskOf(request);
                var assignment = context.Session.Store.Read().State.Running.Assignments.Find(instance)
                    ?? throw new WorkException($"{instance} is no longer on this node");
                switch (action)
                {
                    case RestoreAction.PutBack:
                        return await RollBackAsync(homes, assignment, request.Job, cancel);
                    case RestoreAction.Merge:
                        await ReplicaHomes.MergeAsync(
                            context.Self.Paths.Staging(instance, request.Job.Id),
                            context.Self.Paths.Home(instance)
                        );
                        break;
                    case RestoreAction.Empty:
                        homes.Empty(assignment, request.Job.Id, context.Session.Time.Now);
                        break;
                    default:
                        // Record that the current data folder has no data of removed users. Do this before replacing the folder,
                        // because undoing the restore may put it back in use.
                        _removedUsers.TryMarkClean(assignment.Instance);
                        request.ResultCopy = await PutAsync(homes, request.Job, assignment, cancel);
                        var notice =
                            !assignment.Spec.Hooks.ContainsKey(HookNames.Delete)
                            && _removedUsers.FindInHome(assignment.Instance) is { Count: > 0 } removedUsers
                                ? RemovedUserCleaner.ManualDeletionMessage(assignment, removedUsers)
                                : _removedUsers
                                    .Check(assignment, HomeMarker.Read(context.Self.Paths.Home(assignment.Instance)))
                                    .Notice;
                        var damage = new PatchRestore(context, request.Job, assignment).DescribeDamage();
                        notice = string.Join(". ", new[] { damage, notice }.Where(text => text.Length > 0));
                        return RestoreTaskText.WriteResult(request.Work, request.ResultCopy, notice);
                }

                return "";
            },
            cancel
        );
}
