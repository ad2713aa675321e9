using System.Globalization;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>Prepares the standby of an instance to become its home, for the job that fails it over to this node.</summary>
internal sealed class StandbyTaking(AgentParts parts)
{
    public WorkKind Kind => new(JobWork.Take, (ask, cancel) => Task.Run(() => Take(ask.Job), cancel));

    /// <returns>The snapshot time of the data, in milliseconds of cluster time.</returns>
    private string Take(Job job)
    {
        var (instance, paths) = (MoveJob.InstanceOf(job), parts.Self.Paths);
        var held = parts.Session.Store.Read().State.Running.Assignments.Find(instance) ?? throw new WorkException($"{instance} no longer exists");
        ArrivedOwners.Require(held);
        if (MountedHome.Problem(paths.Home(instance)) is { } mounted)
        {
            throw new WorkException(mounted);
        }

        var folder = new StandbyFolder(paths.Standby(instance));
        var taken = folder.Take(job.Id);
        ArrivedOwners.Settle(folder.TreeOf(taken.Tree), held);
        return taken.MomentMs.ToString(CultureInfo.InvariantCulture);
    }
}
