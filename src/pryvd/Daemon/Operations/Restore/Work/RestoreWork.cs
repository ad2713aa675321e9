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

    private async Task<string> FetchAsync(WorkRequest request, CancellationToken cancel)
    {
        var arguments = request.Work.Command.Split(' ');
        var assignment = backupRunner.RequireLocalAssignment(arguments[0]);
        if (MountedHome.FindError(context.Self.Paths.Home(assignment.Instance)) is { } mounted)
        {
            throw new WorkException(mounted);
        }

        var folder = context.Self.Paths.Staging(assignment.Instance, request.Job.Id);
        var origin = CloneJob.OriginOf(request.Job, assignment.Instance);
        var prepared = new PreparedBackup(
            "/",
            new BackupTaskSpec
            {
                Action = BackupTaskSpec.Fetch,
                Copy = arguments[^1],
                Target = folder,
                Subject = $"{origin.First}",
                Cluster = BackupLocations.NameOf(context.Session.Store.Read().State.Cluster!),
                Life = context.Session.Store.Read().State.Running.EmptyFrom(origin.Component),
                FailedBases = RestoreJob.FailedBasesOf(request.Job),
                ReserveBytes = origin == assignment.Instance ? 0 : CloneDiskGuard.ReserveOf(context.Self.Paths),
            }
        );
        var summary = CopySource.Parse(arguments[^1]) switch
        {
            { } source => await new CopyFetch(context).RunAsync(request.Job, source, assignment.Instance, cancel),
            _ when arguments[^1] == RestoreJob.PreUpdate => await new CopyFetch(context).FetchPreUpdateAsync(
                request.Job,
                assignment,
                cancel
            ),
            _ => await backupRunner.RunAsync(request, _ => Task.FromResult(prepared), cancel),
        };
        if (
            MayBeWrittenByContainer(assignment, origin)
            && CopySource.Parse(arguments[^1]) is null
            && arguments[^1] != RestoreJob.PreUpdate
        )
        {
            ReplicaHomes.RemoveUntrusted(folder);
        }

        ReplicaHomes.MarkRestored(folder);
        if (origin == assignment.Instance && arguments[^1] != RestoreJob.PreUpdate)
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

    /// <summary>
    /// A replicated database writes its own backup. In a namespace, any name such as <c>shop.db</c> may once have belonged to one.
    /// </summary>
    private static bool MayBeWrittenByContainer(Assignment assignment, InstanceId origin) =>
        (NamespaceName.IsQualified(origin.Component) && origin.Component.Contains('.'))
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

        // Skip the check if the hook runs in a container, which cannot see the folder with the downloaded backup.
        var hookAssignment = PartAssignments.ForHook(assignment, HookNames.CheckRestore);
        if (!assignment.Spec.Hooks.ContainsKey(HookNames.CheckRestore) || hookAssignment.Spec.Image is not null)
        {
            return null;
        }

        UserAccount.ChownToComponentUser(folder, assignment.Spec);
        var environment = new Dictionary<string, string>
        {
            [InstanceVariables.Data] = folder + AgentPaths.SubfolderOf(hookAssignment),
        };
        return (await context.Hooks.RunAsync(assignment, HookNames.CheckRestore, environment, readsOutput: false, cancel)).Error;
    }

    /// <returns>Why a database did not start from the restored data, and where that data is now.</returns>
    private string RollBack(HomeSwapper homes, Assignment assignment, long job)
    {
        var sentences = new List<string>();
        if (
            ReplicaHomes.ReadReport(assignment, context.Self.Paths.Home(assignment.Instance), ReplicaFolders.Failure) is { } cause
        )
        {
            sentences.Add($"PostgreSQL reported: {cause}");
        }

        if (homes.RollBack(assignment, job, context.Session.Time.Now) is { } aside)
        {
            sentences.Add(
                "The data that the instance used after the restore is kept for a day in "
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
                var arguments = request.Work.Command.Split(' ');
                var assignment = (
                    InstanceId.TryParse(arguments[^1], out var instance)
                        ? context.Session.Store.Read().State.Running.Assignments.Find(instance)
                        : null
                ) ?? throw new WorkException($"{arguments[^1]} is no longer on this node");
                switch (arguments[0])
                {
                    case RestoreJob.Back:
                        return RollBack(homes, assignment, request.Job.Id);
                    case RestoreJob.Merged:
                        await ReplicaHomes.MergeAsync(
                            context.Self.Paths.Staging(instance, request.Job.Id),
                            context.Self.Paths.Home(instance)
                        );
                        break;
                    case RestoreJob.Empty:
                        homes.Empty(assignment, request.Job.Id, context.Session.Time.Now);
                        break;
                    default:
                        // Record that the current data folder has no data of removed users. Do this before replacing the folder,
                        // because undoing the restore may put it back in use.
                        _removedUsers.TryMarkClean(assignment.Instance);
                        homes.Put(assignment, request.Job.Id, context.Session.Time.Now);
                        return
                            !assignment.Spec.Hooks.ContainsKey(HookNames.Delete)
                            && _removedUsers.FindInHome(assignment.Instance) is { Count: > 0 } removedUsers
                            ? RemovedUserCleaner.ManualDeletionMessage(assignment, removedUsers)
                            : _removedUsers
                                .Check(assignment, HomeMarker.Read(context.Self.Paths.Home(assignment.Instance)))
                                .Notice;
                }

                return "";
            },
            cancel
        );
}
