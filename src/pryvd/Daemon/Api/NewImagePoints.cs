using Grpc.Core;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Operations.Work;
using Pryvd.Rpc;
using Pryvd.Sessions;
using DataCall = Pryv.Internal.V1.DataCall;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Api;

/// <summary>
/// Takes the restore point for data that gets a new image, and has neither a mirror nor an archive: a snapshot on its node, or else
/// a backup. A deploy is refused if the backup that its plan has promised is missing. The next attempt waits for the same backup,
/// or its plan says that there is no restore point.
/// </summary>
internal sealed class NewImagePoints(ClusterSession session, LeaderCalls leader, IEnumerable<ComponentSpec> specs)
{
    private const string BackupCause = "the restore point of a deploy";

    /// <summary>How long a backup that has ended counts for the next attempt.</summary>
    private const long AttemptWindowMs = 600_000;

    /// <summary>A backup that took less is made again, so that it has the latest writes.</summary>
    private const long SlowBackupMs = 60_000;

    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxWait = TimeSpan.FromDays(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private ClusterState State => session.Store.Read().State;

    /// <returns>A note for each instance that delays the deploy, or gets no restore point.</returns>
    public async Task<IEnumerable<string>> PlanAsync(CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(CheckTimeout);
        var notes = new List<string>();
        foreach (var assignment in FindUnprotected())
        {
            if (
                await RequestSnapshotAsync(new DataCall { CheckDeploySnapshot = new() }, assignment, limit.Token)
                is not { } reason
            )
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
    /// <exception cref="RpcException">The backup has failed, or has not finished in time.</exception>
    public async Task<IEnumerable<string>> TakeAsync(ServerCallContext context)
    {
        // The commit needs the other half of the caller's time.
        var available = (context.Deadline - DateTime.UtcNow) / 2;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken);
        limit.CancelAfter(TimeSpan.FromTicks(Math.Clamp(available.Ticks, 0, MaxWait.Ticks)));
        var warnings = new List<string>();
        foreach (var assignment in FindUnprotected())
        {
            var error = await RequestSnapshotAsync(new DataCall { TakeDeploySnapshot = new() }, assignment, limit.Token);
            if (error is not null && HasBackups(assignment))
            {
                error = await BackUpAsync(assignment, limit.Token);
            }

            if (error is not null)
            {
                warnings.Add(RestorePointRequests.Warning(assignment, error));
            }
        }

        return warnings;
    }

    private List<Assignment> FindUnprotected()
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
            where !HasHistoryOrArchive(state, assignment)
            select assignment,
        ];
    }

    private static bool HasHistoryOrArchive(ClusterState state, Assignment assignment) =>
        (assignment.Standby is not null && Standbys.IsContinuous(assignment.Spec) && CopyPolicy.HistoryMs(state) > 0)
        || BackupJob.ArchivesLog(state, assignment)
        || RestorePointCopier.BackupNodeOf(state, assignment) is not null;

    private bool HasBackups(Assignment assignment) => assignment.Spec.Backup && BackupSettings.From(State.Vars).To.Length > 0;

    /// <returns>Why there is no snapshot, or null.</returns>
    private async Task<string?> RequestSnapshotAsync(DataCall call, Assignment assignment, CancellationToken cancel) =>
        assignment.Spec.IsReplicated
        || assignment.Spec.Hooks.ContainsKey(HookNames.Backup)
        || assignment.Spec.Hooks.ContainsKey(HookNames.Freeze)
            ? "only a backup can copy its data"
            : await RestorePointRequests.RequestAsync(session, call, assignment, assignment.Node, cancel);

    private static string WithoutPoint(Assignment assignment, string reason) =>
        $"{assignment.Instance} gets no restore point ({reason}), so changes that the new image makes to its data cannot be undone.";

    private static string? FindFailure(Job job, Assignment assignment) =>
        job.IsOpen || BackupJob.HasSaved(job, $"{assignment.Instance.First}") ? null : $"backup job {job.Id} has not saved it";

    private string DescribeBackup(Assignment assignment)
    {
        if (FindEarlierBackup(assignment) is not { IsOpen: false } job)
        {
            return $"The deploy first waits for a backup of {assignment.Instance} as its restore point.";
        }

        return FindFailure(job, assignment) is { } failure
            ? WithoutPoint(assignment, failure)
            : $"The restore point of {assignment.Instance} is its backup of {ClusterTimeText.Format(job.StartedMs)}.";
    }

    /// <summary>Returns the backup job that an earlier attempt at this deploy has started, if it still counts.</summary>
    private Job? FindEarlierBackup(Assignment assignment)
    {
        var (state, name) = (State, $"{assignment.Instance.First}");
        var deployedMs = state.Running.Versions.ForComponent(assignment.Spec.ProjectName) is [.., var last] ? last.TimeMs : 0;
        var job = state.Jobs.Values.LastOrDefault(job =>
            job.Cause == BackupCause && job.StartedMs > deployedMs && BackupJob.AllOf(job).Contains(name)
        );
        if (job is not { IsOpen: false })
        {
            return job;
        }

        var isWorthRepeating = BackupJob.HasSaved(job, name) && job.ChangedMs - job.StartedMs < SlowBackupMs;
        return isWorthRepeating || session.Time.NowMs - job.ChangedMs > AttemptWindowMs ? null : job;
    }

    /// <returns>Why the deploy continues without a backup, or null.</returns>
    private async Task<string?> BackUpAsync(Assignment assignment, CancellationToken cancel)
    {
        var earlier = FindEarlierBackup(assignment);
        if (earlier is { IsOpen: false })
        {
            return FindFailure(earlier, assignment);
        }

        // The deploy may be the repair of an instance that is down.
        var isDown = !State.Running.IsServing(assignment);
        if (await AwaitBackupAsync(assignment.Instance.First, earlier?.Id, cancel) is not { } error)
        {
            return null;
        }

        return isDown
            ? "the instance is down, and its backup did not finish"
            : throw Errors.Conflict($"Nothing was deployed, because {assignment.Instance} has no restore point: {error}.");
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
}
