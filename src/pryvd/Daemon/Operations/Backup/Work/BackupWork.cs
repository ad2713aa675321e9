using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;

namespace Pryvd.Operations.Work;

/// <summary>
/// Runs this node's backup tasks. Restic runs in a separate process, so a backup continues when the daemon restarts. That process
/// also freezes the component's writes during the backup. If it is killed, this class resumes the writes.
/// </summary>
/// <param name="runner">Runs the processes that access the repository.</param>
internal sealed class BackupWork(AgentContext context, BackupProcessRunner runner)
{
    /// <summary>Disk space that must remain free for this node's Raft log and cluster state.</summary>
    private const long ReservedBytes = 64L << 20;

    private static readonly TimeSpan SafetyCopyRetention = TimeSpan.FromDays(30);

    private readonly WriteFreezer _writes = new(context.Self.Paths, context.Hooks, context.Driver);
    private readonly BackupHookCopies _copies = new(context.Self.Paths, context.Hooks, context.Driver);
    private readonly StandbyBackup _standbys = new(context, runner);

    public IEnumerable<WorkKind> Kinds => [runner.KindOf(JobWork.Save, SaveAsync), runner.KindOf(JobWork.Prune, PruneAsync)];

    /// <summary>
    /// Periodically deletes the files that describe an instance's last backup, if the instance is no longer assigned to this
    /// node, and the old safety copies of a repair.
    /// </summary>
    public PeriodicTask Cleanup => new("cleaning up after backups", TimeSpan.FromHours(1), () =>
        {
            var paths = context.Self.Paths;
            var needed = context
                .Session.Store.Read()
                .State.Running.Assignments.All.Where(item => item.Node == context.Self.Node || item.Standby == context.Self.Node)
                .SelectMany(item => new[] { paths.LastBackupInfo(item.Instance), paths.LastBackupInfo(item.Instance.First) })
                .Select(Path.GetFileName)
                .Append(StoredBackup.ClusterSubject)
                .ToHashSet(StringComparer.Ordinal);
            var folder = Path.GetDirectoryName(paths.LastBackupInfo(new InstanceId("any", 0)))!;
            foreach (var file in Directory.Exists(folder) ? Directory.GetFiles(folder) : [])
            {
                if (!needed.Contains(Path.GetFileName(file).Split('~')[0]))
                {
                    File.Delete(file);
                }
            }

            foreach (var copies in Directory.Exists(runner.SafetyFolder) ? Directory.GetDirectories(runner.SafetyFolder) : [])
            {
                if (DateTime.UtcNow - Directory.GetLastWriteTimeUtc(copies) > SafetyCopyRetention)
                {
                    CopyStore.Delete(copies);
                }
            }
        }) { DelaysFirstRun = true };

    private string StateFolder => $"{context.Self.Paths.Data}/backup";

    /// <summary>Resumes (thaws) writes that a job froze, if that job ended while this node was down.</summary>
    /// <param name="wanted">The job tasks currently assigned to this node.</param>
    /// <returns>Messages about problems that an operator must fix.</returns>
    public Task<IReadOnlyList<string>> ThawAbandonedAsync(IEnumerable<JobWork> wanted, CancellationToken cancel)
    {
        var state = context.Session.Store.Read().State;
        return _writes.ThawAbandonedAsync(
            state,
            context.Self.Node,
            wanted
                .Where(work => work.Action == JobWork.Save)
                .Select(work => runner.FindLocalAssignment(work.Arguments.BackupSubject))
                .OfType<Assignment>()
                .Select(assignment => assignment.Instance)
                .Concat(
                    state
                        .Jobs.Values.Where(job => job.IsOpen)
                        .SelectMany(job => job.Subjects)
                        .Select(JobRules.InstanceOf)
                        .OfType<InstanceId>()
                )
                .ToHashSet(),
            cancel
        );
    }

    private async Task<string> SaveAsync(WorkRequest request, CancellationToken cancel)
    {
        if (_standbys.Find(request.Work.Arguments.BackupSubject) is { } mirrored)
        {
            return await _standbys.SaveAsync(request.Job, mirrored, cancel);
        }

        var saving = runner.RunAsync(
            request,
            stop =>
                request.Work.Arguments.BackupSubject == StoredBackup.ClusterSubject
                    ? SaveStateAsync(request.Job, stop)
                    : SaveInstanceAsync(request.Job, runner.RequireLocalAssignment(request.Work.Arguments.BackupSubject), stop),
            cancel
        );

        // Wait for the backup without throwing, because frozen writes must be resumed even if it failed.
        await ((Task)saving).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var error = await CleanUpAsync(request);
        return error is null
            ? await saving
            : throw new WorkException(
                $"{(saving.IsCompletedSuccessfully ? await saving : saving.Exception?.InnerException?.Message ?? "it was cancelled")}; {error}"
            );
    }

    /// <summary>Deletes temporary files and lets the instance accept writes again. Returns an error message, or null.</summary>
    private async Task<string?> CleanUpAsync(WorkRequest request)
    {
        request.Shutdown.ThrowIfCancellationRequested();
        if (request.Work.Arguments.BackupSubject == StoredBackup.ClusterSubject)
        {
            CopyStore.Delete(StateFolder);
        }

        return runner.FindLocalAssignment(request.Work.Arguments.BackupSubject) is { } assignment
            ? await _writes.ThawIfFrozenAsync(assignment, request.Shutdown)
            : null;
    }

    private Task<string> PruneAsync(WorkRequest request, CancellationToken cancel)
    {
        var state = context.Session.Store.Read().State;
        var backupRequest = new BackupTaskSpec
        {
            Action = BackupTaskSpec.Prune,
            Subject = BackupLocations.NameOf(state.Cluster!),
            Keep = BackupSettings.From(state.Vars).Keep,
            IsAppendOnly = BackupSettings.From(state.Vars).IsAppendOnly,

            // A removed user is remembered for as long as a backup can have the user's data.
            ToleratesUnused = context.Session.Store.Users.RemovedBefore(long.MaxValue, limit: 1).Count == 0,
            LockTimeout = BackupJob.PruneLockTimeout(request.Job),
            Subjects = BackupSubjects.Create(BackupJob.Scheduled(state), BackupJob.Unscheduled(state)).WithPurges(state.Running),
        };
        return runner.RunAsync(request, _ => Task.FromResult<PreparedBackup>(new("/", backupRequest)), cancel);
    }

    private async Task<PreparedBackup> SaveInstanceAsync(Job job, Assignment assignment, CancellationToken cancel)
    {
        var home = context.Self.Paths.Home(assignment.Instance);
        if (HomeFolders.FindDataError(assignment, home) is { } lost)
        {
            throw new WorkException($"{assignment.DisplayName} has no data on {context.Self.Name}: {lost.TrimEnd('.')}");
        }

        await RepositoryFolder.RequireOutsideAsync(context, runner, home, cancel);
        var backupRequest = runner.CreateSaveRequest(assignment);
        if (await _copies.PrepareAsync(job.Id, assignment, cancel) is { } copy)
        {
            if (BackupJob.ArchivesLog(context.Session.Store.Read().State, assignment))
            {
                backupRequest = backupRequest with
                {
                    Tags = [.. backupRequest.Tags, .. LogArchiver.BeginBackup(home, context.Session.Time.NowMs)],
                };
            }

            return new PreparedBackup(copy.Folder, backupRequest) { Hooks = copy.Hooks };
        }

        var pauseLimit = TimeSpan.FromMilliseconds(context.Session.Store.Read().State.Settings.PauseLimitMs);
        var hooks = await _writes.PrepareAsync(assignment, pauseLimit, cancel);
        var runs = await context.Driver.ListAsync(cancel);
        backupRequest = backupRequest with
        {
            Beside = context.Self.Paths.Staging(assignment.Instance, job.Id),
            Before = context.Self.Paths.LastBackupInfo(assignment.Instance),
            IsWritten = hooks.Before is null,
            IsStopped = hooks.Before is null && !runs.Any(run => run.Instance.Parent == assignment.Instance && run.End is null),
            MayLeaveToStandby =
                BackupJob.MayLeaveToStandby(context.Session.Store.Read().State, job, assignment)
                && MountTable.Read().IsMirror(home),
        };
        return new PreparedBackup(home, backupRequest) { Hooks = hooks with { AllowsLongPause = true } };
    }

    private async Task<PreparedBackup> SaveStateAsync(Job job, CancellationToken cancel)
    {
        Directory.CreateDirectory(StateFolder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        Directory.CreateDirectory(context.Self.Paths.Artifacts);
        var file = $"{StateFolder}/{StoredBackup.StateFile}";
        File.Delete(file);

        // The images of a recent deploy may still be on their way to this node.
        await context.FetchArtifacts(cancel);
        RequireFreeSpace();
        await Task.Run(() => context.Session.Store.SaveSnapshot(file, cancel), cancel);
        var task = runner.CreateSaveRequest(
            StoredBackup.ClusterSubject,
            0,
            Path.GetRelativePath(context.Self.Paths.Data, file),
            Path.GetFileName(context.Self.Paths.Artifacts)
        ) with
        {
            ParentFile = context.Self.Paths.LastBackupId(StoredBackup.ClusterSubject),
        };
        return new PreparedBackup(
            context.Self.Paths.Data,
            job.Get(DeployBackups.IsAfterDeploy) ? task with { Tags = [.. task.Tags, StoredBackup.AfterDeployTag] } : task
        );
    }

    /// <summary>Checks that a temporary copy of the cluster state would leave enough free disk space for the node.</summary>
    private void RequireFreeSpace()
    {
        var needed = new DirectoryInfo(context.Self.Paths.Data).EnumerateFiles("state-*").Sum(file => file.Length);
        var free = new DriveInfo(StateFolder).AvailableFreeSpace - ReservedBytes;
        if (needed > free)
        {
            throw new WorkException(
                $"not enough free space for a copy of the state on {context.Self.Name}: it needs "
                    + $"{Quantities.FormatApproximateSize(needed)}, and only "
                    + $"{Quantities.FormatApproximateSize(Math.Max(0, free))} is usable; free space on that node"
            );
        }
    }
}
