using Pryv.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Api;

/// <summary>Describes the steps that a rebalance would take.</summary>
internal static class RebalancePlans
{
    public const string Method = "/pryv.v1.Jobs/PlanRebalance";

    public static PlanRebalanceReply Create(PlanInput input, PlanRebalanceRequest request)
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
}
