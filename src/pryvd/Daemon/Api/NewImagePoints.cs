using Grpc.Core;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Operations.Work;
using Pryvd.Sessions;
using DataCall = Pryv.Internal.V1.DataCall;

namespace Pryvd.Api;

/// <summary>
/// Takes the restore point for data that gets a new image, and has neither a mirror nor an archive: a snapshot on its node, or else
/// a backup. A failure never stops the deploy, which may be an urgent repair.
/// </summary>
internal sealed class NewImagePoints(ClusterSession session, LeaderCalls leader, IEnumerable<ComponentSpec> specs)
{
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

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
                    ? $"The deploy first waits for a backup of {assignment.Instance} as its restore point."
                    : $"{assignment.Instance} gets no restore point ({reason}), so changes that the new image makes to its data "
                        + "cannot be undone. With 'pryvd backup setup' or 'standby: continuous', it gets one."
            );
        }

        return notes;
    }

    /// <returns>A warning for each instance whose data was not copied.</returns>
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
                error = await BackUpAsync(assignment.Instance.First, limit.Token);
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

    /// <returns>Why there is no backup, or null.</returns>
    private async Task<string?> BackUpAsync(InstanceId instance, CancellationToken cancel)
    {
        try
        {
            var request = new CreateBackupRequest { Subjects = { $"{instance}" }, Cause = "the restore point of a deploy" };
            var actor = new Actor(session.NodeName, -1, 0);
            var reply = await leader.CallAsync<WriteReply>(BackupService.CreateMethod, request, actor, DateTime.MaxValue, cancel);
            while (true)
            {
                var job = State.Jobs.GetValueOrDefault(reply.Versions[0]);
                if (job is not null && BackupJob.HasSaved(job, $"{instance}"))
                {
                    return null;
                }

                if (job is { IsOpen: false })
                {
                    return $"backup job {job.Id} failed";
                }

                await Task.Delay(PollInterval, session.Clock, cancel);
            }
        }
        catch (Exception failure) when (failure is RpcException or OperationCanceledException)
        {
            return failure is RpcException refusal && !cancel.IsCancellationRequested
                ? refusal.Status.Detail.TrimEnd('.')
                : "its backup did not finish in time";
        }
    }
}
