using Grpc.Core;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Operations.Work;
using Pryvd.Planning;
using Pryvd.Rpc;
using Pryvd.Sessions;
using DataCall = Pryv.Internal.V1.DataCall;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Api;

/// <summary>
/// Prepares the restore points of a deploy, which <see cref="UpdatePoint"/> advances for a compose project. Data that gets a new image is kept by its mirror or archive, or else by a snapshot on its
/// node, or else by a backup. The deploy is refused if the point that its plan has promised is missing. The next attempt waits for
/// the same backup, or its plan says that there may be no restore point.
/// </summary>
internal sealed class NewImagePoints(
    ClusterSession session,
    LeaderCalls leader,
    FailedRestorePoints failures,
    IEnumerable<ComponentSpec> specs
)
{
    private const string BackupCause = "the restore point of a deploy";

    /// <summary>A backup that took less is made again, so that it has the latest writes.</summary>
    private const long SlowBackupMs = 60_000;

    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxWait = TimeSpan.FromDays(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<InstanceId, Task<string?>> _checks = [];

    private ClusterState State => session.Store.Read().State;

    /// <returns>Whether a failure would return the data, and a note for each instance that delays the deploy or gets no point.</returns>
    public async Task<IEnumerable<string>> PlanAsync(CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(CheckTimeout);
        var notes = new List<string>();
        var returning = specs.Where(spec => UpgradeNotes.MayReturn(State, spec));
        foreach (var assignment in returning.SelectMany(spec => State.Running.Assignments.ForComponent(spec.Name)))
        {
            var hasHistory = RestorePoints.HistoryNodeOf(State, assignment) is not null;
            var reason = hasHistory ? null : await CheckSnapshotAsync(assignment, limit.Token);
            var obstacle = reason is null ? null : $"its data cannot be copied when the old version stops ({reason})";
            notes.Add(UpgradeNotes.DescribeFailure(assignment.Instance.Component, obstacle));
        }

        foreach (var assignment in FindAffected())
        {
            var reason = FindEarlierFailure(assignment);
            reason ??= HasHistoryOrArchive(assignment) ? null : await CheckSnapshotAsync(assignment, limit.Token);
            if (reason is null)
            {
                continue;
            }

            notes.Add(
                HasBackups(assignment)
                    ? DescribeBackup(assignment)
                    : $"{WithoutPoint(assignment, reason)} With 'pryvd backup setup' or 'standby: continuous', it gets one."
            );
        }

        return notes;
    }

    /// <returns>A warning for each instance whose data was not copied.</returns>
    /// <exception cref="RpcException">A restore point has failed, or has not finished in time.</exception>
    public async Task<IEnumerable<string>> TakeAsync(DateTime deadline, CancellationToken cancel)
    {
        // The commit needs the other half of the caller's time.
        var available = (deadline - DateTime.UtcNow) / 2;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(TimeSpan.FromTicks(Math.Clamp(available.Ticks, 0, MaxWait.Ticks)));
        var affected = FindAffected();
        var unprotected = affected.FindAll(assignment => !HasHistoryOrArchive(assignment));
        var missing = new List<MissingPoint?>();
        foreach (var assignment in unprotected)
        {
            missing.Add(await TakeCopyAsync(assignment, historyError: null, limit.Token));
        }

        // The plan has promised these no copy for a manual rollback, so a failure stops nothing.
        foreach (var assignment in FindOtherUpgrades().ExceptBy(affected.Select(item => item.Instance), item => item.Instance))
        {
            await RequestSnapshotAsync(new DataCall { TakeDeploySnapshot = new() }, assignment, limit.Token);
        }

        foreach (var (assignment, error) in await RestorePointRequests.RunAsync(session, specs, deadline, cancel))
        {
            if (!affected.Exists(item => item.Instance == assignment.Instance))
            {
                missing.Add(new MissingPoint(assignment, error, IsPromised: false));
            }
            else if (!unprotected.Exists(item => item.Instance == assignment.Instance))
            {
                missing.Add(await TakeCopyAsync(assignment, error, limit.Token));
            }
        }

        var all = missing.OfType<MissingPoint>().ToList();
        if (all.Find(point => point.IsPromised) is { } promised)
        {
            throw Refusal(promised.Assignment, $"{promised.Error}. Run the command again to deploy even without one");
        }

        return all.Select(point => RestorePointRequests.Warning(point.Assignment, point.Error));
    }

    private static RpcException Refusal(Assignment assignment, string reason) =>
        Errors.Conflict($"Nothing was deployed, because {assignment.DisplayName} has no restore point: {reason}.");

    /// <summary>Takes a snapshot, or else a backup.</summary>
    /// <param name="historyError">Why the mirror or the archive has taken no point. Null if there is neither.</param>
    /// <returns>Null if the data was copied.</returns>
    private async Task<MissingPoint?> TakeCopyAsync(Assignment assignment, string? historyError, CancellationToken cancel)
    {
        if (await RequestSnapshotAsync(new DataCall { TakeDeploySnapshot = new() }, assignment, cancel) is not { } error)
        {
            return null;
        }

        using var checkLimit = new CancellationTokenSource(CheckTimeout);
        var isPromised =
            FindEarlierFailure(assignment) is null
            && (historyError is not null || await CheckSnapshotAsync(assignment, checkLimit.Token) is null);
        error = historyError is null ? error : $"{historyError}, and {error}";
        if (isPromised)
        {
            failures.Record(assignment.Instance, error, session.Time.NowMs);
        }

        if (!HasBackups(assignment))
        {
            return new MissingPoint(assignment, error, isPromised);
        }

        return await BackUpAsync(assignment, cancel) is { } failure ? new MissingPoint(assignment, failure, isPromised) : null;
    }

    private string? FindEarlierFailure(Assignment assignment) =>
        failures.Find(assignment.Instance, LastDeployMs(assignment), session.Time.NowMs);

    private long LastDeployMs(Assignment assignment) =>
        State.Running.Versions.ForComponent(assignment.Spec.ProjectName) is [.., var last] ? last.TimeMs : 0;

    /// <summary>Returns the instances whose data gets a new image.</summary>
    private List<Assignment> FindAffected()
    {
        var state = State;
        return
        [
            .. from spec in specs
            let current = state.Running.Components.GetValueOrDefault(spec.Name)
            where
                current is { Deleting: false }
                && RestorePoints.AppliesTo(spec)
                && RestorePoints.BringsNewImage(current.Spec, spec)
            from member in Project.MemberSpecsOf(current!.Spec)
            from assignment in state.Running.Assignments.ForComponent(member.Name)
            where assignment is { HomeMade: true, Role: not InstanceRole.Follower } && DataSet.HasFiles(assignment.Spec)
            select assignment,
        ];
    }

    /// <summary>Returns the instances without a history whose node will advance a snapshot, also for a new command or mounted code.</summary>
    private IEnumerable<Assignment> FindOtherUpgrades()
    {
        var state = State;
        return from spec in specs
            let current = state.Running.Components.GetValueOrDefault(spec.Name)
            where current is { Deleting: false } && RestorePoints.AppliesTo(spec) && Upgrades.IsComposeProject(state, spec.Name)
            from assignment in state.Running.Assignments.ForComponent(spec.Name)
            where DataSet.HasFiles(assignment.Spec)
            where
                Upgrades.NeedsRestorePoint(current!, assignment with { Spec = spec }, current!.Spec)
                && !HasHistoryOrArchive(assignment)
            select assignment;
    }

    /// <summary>An archived log is of no use until it has a backup to begin with.</summary>
    private bool HasHistoryOrArchive(Assignment assignment)
    {
        var state = State;
        var hasHistory = RestorePoints.HistoryNodeOf(state, assignment) is not null;
        var hasArchive =
            BackupJob.ArchivesLog(state, assignment)
            && state.Backups.GetValueOrDefault($"{assignment.Instance.First}") > BackupJob.LogStartMsOf(state, assignment);
        return hasHistory || hasArchive || RestorePointCopier.BackupNodeOf(state, assignment) is not null;
    }

    /// <summary>Whether the backup is likely to fail, because it needs a node or a hook that is down. The deploy may be the repair.</summary>
    private bool IsDown(Assignment assignment) =>
        State.Nodes.Find(assignment.Node) is not { IsRemoved: false, IsUnresponsive: false }
        || (DeploySnapshot.NeedsBackup(assignment) && !State.Running.IsServing(assignment));

    /// <summary>The answer is kept, because the node may have to measure all files.</summary>
    private Task<string?> CheckSnapshotAsync(Assignment assignment, CancellationToken cancel) =>
        _checks[assignment.Instance] = _checks.GetValueOrDefault(assignment.Instance)
            ?? RequestSnapshotAsync(new DataCall { CheckDeploySnapshot = new() }, assignment, cancel);

    private bool HasBackups(Assignment assignment) => assignment.Spec.Backup && BackupSettings.From(State.Vars).To.Length > 0;

    /// <returns>Why there is no snapshot, or null.</returns>
    private async Task<string?> RequestSnapshotAsync(DataCall call, Assignment assignment, CancellationToken cancel) =>
        DeploySnapshot.NeedsBackup(assignment)
            ? "only a backup can copy its data"
            : await RestorePointRequests.RequestAsync(session, call, assignment, assignment.Node, cancel);

    private static string WithoutPoint(Assignment assignment, string reason) =>
        $"{assignment.DisplayName} gets no restore point ({reason}), so changes that the new image makes to its data cannot be undone.";

    private static string? FindFailure(Job job, Assignment assignment) =>
        job.IsOpen || BackupJob.HasSaved(job, $"{assignment.Instance.First}") ? null : $"backup job {job.Id} has not saved it";

    private string DescribeBackup(Assignment assignment)
    {
        if (FindEarlierBackup(assignment) is not { IsOpen: false } job)
        {
            var risk = IsDown(assignment) ? " The project is down, so the deploy continues even if that backup fails." : "";
            return $"The deploy first waits for a backup of {assignment.DisplayName} as its restore point.{risk}";
        }

        return FindFailure(job, assignment) is { } failure
            ? WithoutPoint(assignment, failure)
            : $"The restore point of {assignment.DisplayName} is its backup of {ClusterTimeText.Format(job.StartedMs)}.";
    }

    /// <summary>Returns the backup job that an earlier attempt at this deploy has started, if it still counts.</summary>
    private Job? FindEarlierBackup(Assignment assignment)
    {
        var (state, name) = (State, $"{assignment.Instance.First}");
        var deployedMs = LastDeployMs(assignment);
        var job = state.Jobs.Values.LastOrDefault(job =>
            job.Cause == BackupCause && job.StartedMs > deployedMs && BackupJob.AllOf(job).Contains(name)
        );
        if (job is not { IsOpen: false })
        {
            return job;
        }

        var isWorthRepeating = BackupJob.HasSaved(job, name) && job.ChangedMs - job.StartedMs < SlowBackupMs;
        return isWorthRepeating || session.Time.NowMs - job.ChangedMs > FailedRestorePoints.WindowMs ? null : job;
    }

    /// <returns>Why the deploy continues without a backup, or null.</returns>
    private async Task<string?> BackUpAsync(Assignment assignment, CancellationToken cancel)
    {
        var earlier = FindEarlierBackup(assignment);
        if (earlier is { IsOpen: false })
        {
            return FindFailure(earlier, assignment);
        }

        var isDown = IsDown(assignment);
        if (await AwaitBackupAsync(assignment.Instance.First, earlier?.Id, cancel) is not { } error)
        {
            return null;
        }

        return isDown ? "the project is down, and its backup did not finish" : throw Refusal(assignment, error);
    }

    /// <param name="id">The job to wait for, or null to start one.</param>
    /// <returns>Why there is no backup, or null.</returns>
    private async Task<string?> AwaitBackupAsync(InstanceId instance, long? id, CancellationToken cancel)
    {
        var obstacle = "its backup did not start in time. Run the command again with a longer --timeout";
        try
        {
            while (id is null)
            {
                try
                {
                    id = await StartBackupAsync(instance, cancel);
                }
                catch (RpcException busy) when (busy.StatusCode == StatusCode.FailedPrecondition)
                {
                    obstacle = busy.Status.Detail.TrimEnd('.');
                    await Task.Delay(RetryInterval, session.Clock, cancel);
                }
            }

            obstacle =
                $"backup job {id} is still running. Run the command again to keep waiting. To deploy without a restore point, "
                + $"first run 'pryvd job cancel {id} --now'";
            while (true)
            {
                var job = State.Jobs.GetValueOrDefault(id.Value);
                if (job is not null && BackupJob.HasSaved(job, $"{instance}"))
                {
                    return null;
                }

                if (job is { IsOpen: false })
                {
                    return $"backup job {id} failed ({job.Message}). Run the command again to deploy without a restore point";
                }

                await Task.Delay(PollInterval, session.Clock, cancel);
            }
        }
        catch (Exception failure) when (failure is RpcException or OperationCanceledException)
        {
            return failure is RpcException refusal && !cancel.IsCancellationRequested
                ? refusal.Status.Detail.TrimEnd('.')
                : obstacle;
        }
    }

    private async Task<long> StartBackupAsync(InstanceId instance, CancellationToken cancel)
    {
        var request = new CreateBackupRequest { Subjects = { $"{instance}" }, Cause = BackupCause };
        var actor = new Actor(session.NodeName, -1, 0);
        var reply = await leader.CallAsync<WriteReply>(BackupService.CreateMethod, request, actor, DateTime.MaxValue, cancel);
        return reply.Versions[0];
    }

    /// <param name="IsPromised">False if the plan has said that the point may be missing, or if the deploy brings no new image.</param>
    private sealed record MissingPoint(Assignment Assignment, string Error, bool IsPromised);
}
