using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Projects;
using Pryvd.Rpc;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Operations;

/// <summary>Turns a request for a failover drill into a job, whose first step checks the standby.</summary>
internal static class DrillRequest
{
    public static readonly OperationRequest<StartDrillRequest> Start = new(
        "/pryv.v1.Jobs/StartDrill",
        "component failover --drill",
        request => $"drill of {Clip.To(request.Name, Names.MaxName)}",
        CreateJob
    );

    private static Job CreateJob(ClusterState state, StartDrillRequest request) =>
        Target.Resolve(state.Running, request.Name) is { } target
            ? DrillJob.Create(target.Project.Name, request.Name)
            : throw Errors.NotFound(
                $"There is no project or service '{Clip.To(request.Name, Names.MaxName)}'; 'pryvd ps' shows all."
            );
}
