using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>Chooses the node that an instance moves to with its data, by the same rules as for placing a new instance.</summary>
public static class Destinations
{
    /// <param name="held">The instance's current assignment. Its node is excluded.</param>
    /// <param name="wanted">The requested node, or null for the best one.</param>
    public static Destination Of(PlanInput input, Assignment held, NodeId? wanted)
    {
        if (input.Running.Components.GetValueOrDefault(held.Instance.Component) is not { } component)
        {
            return Destination.None("its component no longer exists");
        }

        var draft = new PlanDraft(OpenForFailover(Without(input, held.Node), held, wanted));
        var spec = Stays.SpecOf(input.State, held.Instance, held.Spec);
        var search = new Search(draft.Input, draft.Pool, component with { Spec = spec }, draft.Of(component));
        if (wanted is { } node && (draft.Pool.Find(node) is not { } slot ? "it does not belong to the cluster" : Obstacle.Of(slot, spec, held.Instance, parallel: null)) is { } obstacle)
        {
            return Destination.None($"node {input.NameOf(node)} cannot take it: {obstacle}{Staying(held, spec)}");
        }

        var best = (wanted ?? Keeper(draft, held, spec)) is { } chosen ? new Candidate(draft.Pool.Find(chosen)!, 0, []) : search.Best(held.Instance, parallel: null);
        if (best is null)
        {
            return Destination.None($"{search.WhyNone(held.Instance, parallel: null)}{Staying(held, spec)}");
        }

        return search.Take(best, held.Instance) is { } ports
            ? new Destination(best.Slot.Node, ports, "")
            : Destination.None($"node {best.Slot.Node.Name} has no port left in the range of the cluster");
    }

    /// <summary>Returns the standby node, which already has most of the data, or null if it cannot take the instance.</summary>
    private static NodeId? Keeper(PlanDraft draft, Assignment held, ComponentSpec spec) =>
        held.Standby is { } keeper && draft.Pool.Find(keeper) is { } slot && Obstacle.Of(slot, spec, held.Instance, parallel: null) is null ? keeper : null;

    private static string Staying(Assignment held, ComponentSpec spec) =>
        ReferenceEquals(spec, held.Spec) ? "" : $". {held.Instance} must stay on nodes with '{Tags.Text(spec.Constraints[^1])}' because of 'stays_in'; --may-leave overrides that";

    /// <summary>For a failover, the node with the standby counts as ready while it is cordoned or being drained.</summary>
    private static PlanInput OpenForFailover(PlanInput input, Assignment held, NodeId? wanted)
    {
        var state = input.State;
        var keeper = LostHome.KeeperOf(state, held);
        if (keeper is null || keeper.Id != wanted || !CopyPolicy.AcceptsFailover(keeper) || !FailoverJob.IsUnderWay(state, held)
            || state.Cluster is not { ClusterVersion: >= CommandVersions.Fifth })
        {
            return input;
        }

        return input with { State = state with { Nodes = state.Nodes.Put(keeper with { State = NodeState.Ready, Cordoned = false }) } };
    }

    private static PlanInput Without(PlanInput input, NodeId node) => input.State.Nodes.Find(node) is { IsGone: false } home
        ? input with { State = input.State with { Nodes = input.State.Nodes.Put(home with { Cordoned = true }) } }
        : input;
}
