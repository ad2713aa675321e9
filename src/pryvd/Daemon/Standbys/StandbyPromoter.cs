using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>During a failover, prepares the standby on this node to become the instance's data folder.</summary>
internal sealed class StandbyPromoter(StandbyManager standbys)
{
    public WorkKind Kind => new(JobWork.Take, (request, cancel) => Task.Run(() => PromoteAsync(request.Job, cancel), cancel));

    private async Task<string> PromoteAsync(Job job, CancellationToken cancel)
    {
        var instance = MoveJob.InstanceOf(job);
        var assignment = standbys.Context.State.Running.Assignments.Find(instance)
            ?? throw new WorkException($"{instance} no longer exists");
        OwnershipMapper.RequireUsers(assignment);
        if (MountedHome.FindError(standbys.Context.Paths.Home(instance)) is { } mounted)
        {
            throw new WorkException(mounted);
        }

        return (await standbys.PromoteAsync(assignment, job.Id, cancel)).Format();
    }
}
