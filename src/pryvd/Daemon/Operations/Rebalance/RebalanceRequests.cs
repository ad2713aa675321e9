using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Planning;
using Pryvd.Rpc;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Operations;

/// <summary>Shows the plan of a rebalance, and turns the approved steps into a job.</summary>
internal static class RebalanceRequests
{
    public const string PlanMethod = "/pryv.v1.Jobs/PlanRebalance";

    public static readonly OperationRequest<StartRebalanceRequest> Start = new(
        "/pryv.v1.Jobs/StartRebalance",
        "node rebalance",
        _ => "rebalance",
        CreateJob
    );

    public static PlanRebalanceReply Plan(PlanInput input, PlanRebalanceRequest request)
    {
        var (plan, loads) = (BalancePlanner.Plan(input, request.IncludeMoved), MachineLoads.Score(input.State));
        var reply = new PlanRebalanceReply
        {
            Steps = { plan.Moves.Take(RebalanceJob.MaxSteps).Select(ToProto) },
            Notes = { plan.Notes },
            Nodes =
            {
                input.State.Nodes.Active.Select(node => new NodeLoad
                {
                    Name = node.Name,
                    Projects = loads[node.Id].Projects,
                    Copies = loads[node.Id].Copies,
                }),
            },
        };
        if (plan.Moves.Count > RebalanceJob.MaxSteps)
        {
            reply.Notes.Add($"These are the first of {plan.Moves.Count} steps. Run the command again for the rest.");
        }

        return reply;
    }

    private static RebalanceStep ToProto(BalanceMove move) =>
        new()
        {
            Project = move.Project,
            Instance = $"{move.Instance}",
            From = move.From,
            To = move.To,
            Action = ComponentEnumNames.WordOf(move.Action),
            Reason = move.Reason,
        };

    private static Job CreateJob(ClusterState state, StartRebalanceRequest request) =>
        request.Steps.Count <= RebalanceJob.MaxSteps
            ? RebalanceJob
                .Create(untilMs: null)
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
                $"The step for {instance} does not fit the cluster any more. Run 'pryvd node rebalance' for a new plan."
            );
    }
}
