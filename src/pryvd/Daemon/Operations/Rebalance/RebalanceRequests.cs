using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Rpc;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Operations;

/// <summary>Turns the approved steps of a rebalance into a job.</summary>
internal static class RebalanceRequests
{
    public static readonly OperationRequest<StartRebalanceRequest> Start = new(
        "/pryv.v1.Jobs/StartRebalance",
        "node rebalance",
        _ => "rebalance",
        CreateJob
    );

    private static Job CreateJob(ClusterState state, StartRebalanceRequest request) =>
        request.Steps.Count <= RebalanceJob.MaxSteps
            ? RebalanceJob
                .Create()
                .With(RebalanceJob.IncludesMoved, request.IncludeMoved)
                .With(RebalanceJob.Steps, [.. request.Steps.Select(step => Parse(state, step))])
            : throw Errors.Invalid($"A rebalance has at most {RebalanceJob.MaxSteps} steps, not {request.Steps.Count}.");

    private static BalanceMove Parse(ClusterState state, RebalanceStep step)
    {
        var instance = RequestParser.ParseInstance(step.Instance);
        var isProject = state.Running.Components.ContainsKey(step.Project) || step.Project == $"{instance.First}";
        return
            isProject
            && step.From != step.To
            && state.Nodes.FindActive(step.From) is not null
            && state.Nodes.FindActive(step.To) is not null
            && ComponentEnumNames.TryParse<BalanceAction>(step.Action, out var action)
            ? new BalanceMove(step.Project, instance, step.From, step.To, action)
            : throw Errors.Conflict(
                $"The step for {state.NameOf(instance)} does not fit the cluster any more. Run 'pryvd node rebalance' for a new plan."
            );
    }
}
