using System.Globalization;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>During a failover, prepares the standby copy on this node to become the instance's data folder.</summary>
internal sealed class StandbyPromoter(AgentContext context)
{
    public WorkKind Kind => new(JobWork.Take, (request, cancel) => Task.Run(() => Promote(request.Job), cancel));

    /// <returns>The snapshot time of the data, in milliseconds of cluster time.</returns>
    private string Promote(Job job)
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
        var promoted = folder.Take(job.Id);
        OwnershipMapper.Remap(folder.TreeOf(promoted.Tree), assignment);
        return promoted.MomentMs.ToString(CultureInfo.InvariantCulture);
    }
}
