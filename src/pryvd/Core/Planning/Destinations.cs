using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>Chooses the node that an instance moves to with its data, by the same rules as for placing a new instance.</summary>
public static class Destinations
{
    private const int MaxExplainedNodes = 3;

    /// <param name="assignment">The instance's current assignment. Its node is excluded.</param>
    /// <param name="requested">The requested node, or null for the best one.</param>
    public static Destination Choose(PlanInput input, Assignment assignment, NodeId? requested)
    {
        foreach (var apart in FindUnconnected(input.State, assignment))
        {
            if (apart.Id == requested)
            {
                return Destination.None(
                    $"node {apart.Name} has no connection to {input.NameOf(assignment.Node)} in either direction"
                );
            }

            input = WithCordoned(input, apart.Id);
        }

        var (shortages, space) = (new List<string>(), new CopySpace(input));
        var destination = ChooseIgnoringSpace(input, assignment, requested);
        while (
            destination.Node is { } node
            && IsCopyAhead(input.State, assignment)
            && space.FindShortageForMove(node.Id, assignment) is { } shortage
        )
        {
            shortages.Add(shortage);
            input = WithCordoned(input, node.Id);
            destination = ChooseIgnoringSpace(input, assignment, requested);
        }

        return destination.Node is null && shortages.Count > 0
            ? Destination.None($"its data does not fit: {string.Join("; ", shortages.Take(MaxExplainedNodes))}")
            : destination;
    }

    /// <summary>Returns the nodes that could not fetch the instance's data from its node.</summary>
    private static IEnumerable<Node> FindUnconnected(ClusterState state, Assignment assignment) =>
        state.Nodes.Find(assignment.Node) is { } home && home.IsHidden() && IsCopyAhead(state, assignment)
            ? state.Nodes.Active.Where(node => node.Id != home.Id && !HiddenNodes.AreConnected(home, node))
            : [];

    /// <summary>A move that has begun has taken its space already, and other jobs do not copy the data folder.</summary>
    private static bool IsCopyAhead(ClusterState state, Assignment assignment) =>
        !CopyPolicy.IsHomeUnavailable(state, assignment)
        && (JobRules.OpenJobOn(state, assignment.Instance) is not { } job || MoveJob.IsChoosingTarget(job));

    private static Destination ChooseIgnoringSpace(PlanInput input, Assignment assignment, NodeId? requested)
    {
        if (input.Running.Components.GetValueOrDefault(assignment.Instance.Component) is not { } component)
        {
            return Destination.None("the project no longer exists");
        }

        var builder = new PlanBuilder(OpenForFailover(WithCordoned(input, assignment.Node), assignment, requested));
        if (!FailoverJob.IsUnderWay(input.State, assignment))
        {
            MovePlanner.ReserveRoom(builder, JobRules.OpenJobOn(input.State, assignment.Instance));
        }

        var spec = DataResidency.SpecOf(input.State, assignment.Instance, assignment.Spec);
        var search = new NodeSearch(builder.Input, builder.Pool, component with { Spec = spec }, builder.InstancesOf(component));
        if (
            requested is { } node
            && (
                builder.Pool.Find(node) is not { } slot
                    ? "the node does not belong to the cluster"
                    : Obstacle.Find(slot, spec, assignment.Instance, parallel: null)
            )
                is { } obstacle
        )
        {
            return Destination.None(
                $"node {input.NameOf(node)} cannot accept the project: {obstacle}{DescribeStaysIn(assignment, spec)}"
            );
        }

        var best = (requested ?? UsableStandbyNode(builder, assignment, spec)) is { } chosen
            ? new Candidate(builder.Pool.Find(chosen)!, 0, [])
            : search.Best(assignment.Instance, parallel: null);
        if (best is null)
        {
            return Destination.None($"{search.WhyNone(assignment.Instance, parallel: null)}{DescribeStaysIn(assignment, spec)}");
        }

        var formerPorts = FormerPlacements
            .PortsOn(input.State, assignment.Instance, best.Slot.Node.Id)
            .Where(port => best.Slot.IsFree(port.Value, assignment.Instance));
        return search.Assign(best, assignment.Instance, formerPorts.ToDictionary()) is { } ports
            ? new Destination(best.Slot.Node, ports, "")
            : Destination.None($"node {best.Slot.Node.Name} has no free port in the cluster's port range");
    }

    /// <summary>
    /// Returns the node that stores the instance's standby copy, and therefore already has most of its data. Returns null if the
    /// instance cannot be placed on that node.
    /// </summary>
    private static NodeId? UsableStandbyNode(PlanBuilder builder, Assignment assignment, ComponentSpec spec) =>
        assignment.Standby is { } standbyNode
        && builder.Pool.Find(standbyNode) is { } slot
        && Obstacle.Find(slot, spec, assignment.Instance, parallel: null) is null
            ? standbyNode
            : null;

    private static string DescribeStaysIn(Assignment assignment, ComponentSpec spec) =>
        ReferenceEquals(spec, assignment.Spec)
            ? ""
            : $". {assignment.DisplayName} must stay on nodes with '{Tags.Text(spec.Constraints[^1])}' because of "
                + "'stays_in'; --may-leave overrides this restriction";

    /// <summary>
    /// Returns the planner input for a failover. The node with the standby copy counts as ready, even if it is cordoned or
    /// draining, and the instances that give way reserve nothing.
    /// </summary>
    private static PlanInput OpenForFailover(PlanInput input, Assignment assignment, NodeId? requested)
    {
        var state = input.State;
        var standbyNode = LostHome.StandbyNodeOf(state, assignment);
        if (
            standbyNode is null
            || standbyNode.Id != requested
            || !CopyPolicy.AcceptsFailover(standbyNode)
            || !FailoverJob.IsUnderWay(state, assignment)
        )
        {
            return input;
        }

        return input with
        {
            State = Displacement.WithoutReservations(state, standbyNode.Id, assignment.Spec) with
            {
                Nodes = state.Nodes.Put(standbyNode with { State = NodeState.Ready, Cordoned = false }),
            },
        };
    }

    private static PlanInput WithCordoned(PlanInput input, NodeId node) =>
        input.State.Nodes.Find(node) is { IsRemoved: false } home
            ? input with
            {
                State = input.State with { Nodes = input.State.Nodes.Put(home with { Cordoned = true }) },
            }
            : input;
}
