using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>During a failover, prepares the standby on this node to become the instance's data folder.</summary>
internal sealed class StandbyPromoter(StandbyManager standbys)
{
    public WorkKind Kind => new(JobWork.Take, (request, cancel) => Task.Run(() => PromoteAsync(request, cancel), cancel));

    private async Task<string> PromoteAsync(WorkRequest request, CancellationToken cancel)
    {
        var instance = MoveJob.InstanceOf(request.Job);
        var assignment = standbys.Context.State.Running.Assignments.Find(instance)
            ?? throw new WorkException($"{instance} no longer exists");
        OwnershipMapper.RequireUsers(assignment);
        if (MountedHome.FindError(standbys.Context.Paths.Home(instance)) is { } mounted)
        {
            throw new WorkException(mounted);
        }

        request.Output = (await standbys.PromoteAsync(assignment, request.Job.Id, cancel)).ToOutput();
        return "";
    }
}
