using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>Explains a plan and its inputs as readable text.</summary>
public static class PlanExplainer
{
    /// <summary>
    /// Explains an instance's placement: why each node was or was not chosen, and what happens next. Returns null if the instance
    /// does not exist and its component does not need it.
    /// </summary>
    public static Explanation? Explain(PlanInput input, InstanceId instance)
    {
        var builder = new PlanBuilder(input);
        var instances = builder.Instances.Concat(PerNodePlanner.Unplaced(input).Select(unplaced => unplaced.Item));
        if (instances.FirstOrDefault(item => item.Instance == instance) is not { } item)
        {
            return null;
        }

        var plan = Planner.Plan(input);
        var plannedNode = plan
            .Decisions.FirstOrDefault(decision => decision.Instance == instance && decision.Action == DecisionAction.Place)
            ?.Node;
        var nodes = builder
            .Pool.All.Select(slot => VerdictOf(builder, item, slot, plannedNode ?? item.Assignment?.Node))
            .OrderByDescending(verdict => verdict.Taken)
            .ThenByDescending(verdict => verdict.Possible)
            .ThenByDescending(verdict => verdict.Score)
            .ThenBy(verdict => verdict.Node.Name, StringComparer.Ordinal);
        return new Explanation(
            instance,
            item.Assignment,
            [.. nodes],
            [.. Next(input, plan, item)],
            plan.Waits.Any(wait => wait.Instance == instance && wait.NeedsOperator)
        );
    }

    internal static string DescribeChoice(Candidate best)
    {
        var spread =
            best.OnNode == 0
                ? "the node has no other instance of the component"
                : $"the node has {best.OnNode} of the component's instances, and no node has fewer";
        return $"node {best.Slot.Node.Name} is the best candidate: {spread}, {Free(best.Slot)}";
    }

    private static NodeVerdict VerdictOf(PlanBuilder builder, ClassifiedInstance item, NodeSlot slot, NodeId? chosenNode)
    {
        var search = builder.SearchFor(item.Component);
        var isCurrent = item.Assignment?.Node == slot.Node.Id;
        var obstacle = isCurrent ? null : Obstacle.Find(slot, item.Component.Spec, item.Instance, parallel: null);
        var isChosen = chosenNode == slot.Node.Id;
        var reasons = new List<string>();
        if (isCurrent)
        {
            reasons.Add(PlacementReason.Describe(builder.Input.State, item.Assignment!));
        }

        reasons.AddRange(obstacle is null ? DescribeRanking(item.Component.Spec, search.Counts, slot) : [obstacle]);
        return new NodeVerdict(slot.Node, isChosen, obstacle is null, obstacle is null ? slot.Score : 0, reasons);
    }

    private static IEnumerable<string> DescribeRanking(ComponentSpec spec, SpreadCounts counts, NodeSlot slot)
    {
        yield return string.Create(CultureInfo.InvariantCulture, $"{counts.On(slot)} of {spec.Name} there");
        var domains = counts.In(slot);
        for (var i = 0; i < domains.Count; i++)
        {
            yield return string.Create(
                CultureInfo.InvariantCulture,
                $"{domains[i]} of {spec.Name} in {spec.Spread[i]} '{Tags.ValueOf(slot, spec.Spread[i])}'"
            );
        }

        yield return string.Create(
            CultureInfo.InvariantCulture,
            $"{Free(slot)}, {slot.ReportedScore} of 100 as its health score, {slot.Instances} {(slot.Instances == 1 ? "project" : "projects")}"
        );
    }

    private static string Free(NodeSlot slot) => string.Create(CultureInfo.InvariantCulture, $"{slot.FreeShare / 10m:0.#}% free");

    private static IEnumerable<string> Next(PlanInput input, Plan plan, ClassifiedInstance item)
    {
        foreach (var decision in plan.Decisions.Where(decision => decision.Instance == item.Instance))
        {
            var where = decision.Action == DecisionAction.Place ? $" on node {input.NameOf(decision.Node)}" : "";
            yield return $"{decision.Action.ToString().ToLowerInvariant()}{where}: {decision.Reason}";
        }

        if (item.Assignment is { } assignment && StandbyPlanner.Explain(new PlanBuilder(input), assignment) is { } standby)
        {
            yield return standby;
        }

        foreach (var wait in plan.Waits.Where(wait => wait.Instance == item.Instance))
        {
            yield return wait.Reason;
        }
    }
}

/// <summary>How well a node suits an instance.</summary>
/// <param name="Taken">Whether the instance is already on this node, or the plan places it there.</param>
/// <param name="Score">Higher is better. The score is 0 if the node cannot accept the instance.</param>
/// <param name="Reasons">The most important reason comes first.</param>
public sealed record NodeVerdict(Node Node, bool Taken, bool Possible, int Score, IReadOnlyList<string> Reasons);

/// <summary>Explains where an instance is placed, or why it cannot be placed.</summary>
/// <param name="Nodes">Eligible nodes first, sorted from best to worst.</param>
/// <param name="Next">The plan's next actions for the instance, or what it waits for.</param>
/// <param name="NeedsOperator">Whether the wait will not end soon without an operator.</param>
public sealed record Explanation(
    InstanceId Instance,
    Assignment? Assignment,
    IReadOnlyList<NodeVerdict> Nodes,
    IReadOnlyList<string> Next,
    bool NeedsOperator
);
