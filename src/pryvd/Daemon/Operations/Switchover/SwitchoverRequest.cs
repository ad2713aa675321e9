using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Operations;

/// <summary>Turns a request to make another replica the primary into a job.</summary>
internal static class SwitchoverRequest
{
    public static readonly OperationRequest<SwitchOverRequest> Start = new(
        "/pryv.v1.Jobs/SwitchOver",
        "component switchover",
        request =>
            $"primary of {RequestParser.ParseInstance(request.Instance)} to {(request.To.Length > 0 ? request.To : "another node")}",
        CreateJob
    );

    private static Job CreateJob(ClusterState state, SwitchOverRequest request)
    {
        var instance = RequestParser.ParseInstance(request.Instance);
        var copies = state.Running.Assignments.CopiesOf(instance).ToList();
        if (copies.Count == 0)
        {
            throw Errors.NotFound($"There is no instance {instance} on any node; 'pryvd component list' shows all instances.");
        }

        var primary = copies.Find(copy => copy.Role == InstanceRole.Primary)
            ?? throw Errors.Conflict(
                $"{instance} has only one replica. Set 'replicas: 2' in the component file of {instance.Component} to add a replica that can take over."
            );
        var to =
            request.To.Length == 0
                ? null
                : state.Nodes.FindActive(request.To)
                    ?? throw Errors.NotFound(
                        $"There is no node '{Clip.To(request.To, Names.MaxName)}'; 'pryvd node list' shows all nodes."
                    );
        return to?.Id == primary.Node
            ? throw Errors.Conflict($"{primary.Instance} on node {to.Name} is already the primary.")
            : SwitchoverJob.Create(
                primary.Instance,
                copies.Select(copy => copy.Instance).Where(copy => copy != primary.Instance),
                to?.Name,
                request.AcceptLoss
            );
    }
}
