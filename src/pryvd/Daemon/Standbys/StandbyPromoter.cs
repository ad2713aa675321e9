using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>During a failover, prepares the standby copy on this node to become the instance's data folder.</summary>
internal sealed class StandbyPromoter(AgentContext context)
{
    public WorkKind Kind => new(JobWork.Take, (request, cancel) => Task.Run(() => PromoteAsync(request.Job, cancel), cancel));

    /// <returns>The snapshot time of the data, in milliseconds of cluster time. For a mirror, its stream follows.</returns>
    private async Task<string> PromoteAsync(Job job, CancellationToken cancel)
    {
        var (instance, paths) = (MoveJob.InstanceOf(job), context.Self.Paths);
        var assignment = context.Session.Store.Read().State.Running.Assignments.Find(instance)
            ?? throw new WorkException($"{instance} no longer exists");
        OwnershipMapper.RequireUsers(assignment);
        if (MountedHome.FindError(paths.Home(instance)) is { } mounted)
        {
            throw new WorkException(mounted);
        }

        var folder = new StandbyFolder(paths.Standby(instance));
        var (promoted, stream) = Directory.Exists(folder.Mirrored)
            ? await PromoteMirrorAsync(assignment, folder, job.Id, cancel)
            : (folder.Take(job.Id), 0);
        var record = promoted.IsMirrored ? MirroredHistory.OwnersRecordOf(folder.Mirrored) : null;
        OwnershipMapper.Remap(folder.TreeOf(promoted.Tree), assignment, record);
        return stream == 0 ? $"{promoted.MomentMs}" : $"{promoted.MomentMs} {stream}";
    }

    private async Task<(CompleteCopy Copy, long Stream)> PromoteMirrorAsync(
        Assignment assignment,
        StandbyFolder folder,
        long job,
        CancellationToken cancel
    )
    {
        // If the data folder was emptied, the standby is empty too. Only its history helps then.
        var isNodeUp = !JobPreemption.IsNodeDown(context.Session.Store.Read().State, assignment.Node);
        if (folder.Complete is { IsMirrored: true, Job: 0 } && (isNodeUp || HomeMarker.Read(folder.Mirrored) is null))
        {
            using var hold = await context.Receiver.HoldAsync(assignment.Instance, cancel);
            RequireMarker(assignment, hold.Tree);
        }

        var promoted = await context.Receiver.PromoteAsync(assignment.Instance, job, cancel);
        RequireMarker(assignment, folder.TreeOf(promoted.Copy.Tree));
        return promoted;
    }

    private static void RequireMarker(Assignment assignment, string tree)
    {
        if (HomeMarker.Read(tree) is null)
        {
            throw new WorkException(
                $"the deletion of the data was mirrored to it. 'pryvd data list {assignment.Instance}' shows earlier copies"
            );
        }
    }
}
