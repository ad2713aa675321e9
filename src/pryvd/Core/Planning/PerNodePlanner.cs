using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Planning;

/// <summary>Plans components that run one instance on each matching node.</summary>
internal static class PerNodePlanner
{
    /// <summary>
    /// Returns each matching node that lacks an instance of the component, together with the instance to place there. If a node
    /// still stores the data of an earlier instance, that instance number is reused.
    /// </summary>
    /// <param name="view">The nodes' reports, or null if only the cluster state is available.</param>
    public static IEnumerable<(InstanceId Instance, Node Node)> Missing(ClusterState state, ComponentSpec spec, ClusterView? view)
    {
        var assignments = state.Running.Assignments.ForComponent(spec.Name).ToList();
        var homes = state
            .Running.OrphanedHomes.Values.Where(home =>
                home.Instance.Component == spec.Name
                && spec.Has(home.Instance)
                && state.Nodes.Find(home.Node) is { IsRemoved: false }
            )
            .ToList();
        var taken = assignments.Select(item => item.Instance).Concat(homes.Select(home => home.Instance)).ToHashSet();
        var occupied = assignments.Select(item => item.Node).ToHashSet();
        var next = 0;
        foreach (
            var node in state.Nodes.Active.Where(node =>
                !occupied.Contains(node.Id) && AcceptsInstances(node) && UnmetConstraint(node, spec, view?.Find(node.Id)) is null
            )
        )
        {
            if (
                homes.Find(home => home.Node == node.Id && assignments.TrueForAll(item => item.Instance != home.Instance)) is
                { } orphaned
            )
            {
                yield return (orphaned.Instance, node);
                continue;
            }

            while (!taken.Add(new InstanceId(spec.Name, next)))
            {
                next++;
            }

            if (next >= ComponentSpec.MaxCount)
            {
                yield break;
            }

            yield return (new InstanceId(spec.Name, next), node);
        }
    }

    /// <summary>Returns the reason why an instance is no longer needed on its node, or null if it is still needed.</summary>
    public static string? WhySurplus(PlanInput input, Component component, Assignment assignment)
    {
        if (input.State.Nodes.Find(assignment.Node) is not { IsRemoved: false } node)
        {
            return Restoration.AwaitsData(input.State, assignment)
                ? null
                : $"node {input.NameOf(assignment.Node)} was removed from the cluster";
        }

        if (
            input.Running.Assignments.On(assignment.Node).FirstOrDefault(other => other.Instance.Component == component.Name)
                is { } first
            && first != assignment
        )
        {
            return $"{component.Name} has one instance on each node, and {first.DisplayName} is on node {node.Name}";
        }

        // Do not check the constraints until the node has reported its status, because the report can contain tags.
        return input.View.Find(node.Id) is { } view && UnmetConstraint(node, component.Spec, view) is { } unmet
            ? $"node {node.Name} does not match the constraints of {component.Name}: {unmet}"
            : null;
    }

    /// <summary>
    /// Places the missing instances of components that run on every matching node. These instances are placed before all others,
    /// because each has only one possible node.
    /// </summary>
    public static void Place(PlanBuilder builder)
    {
        foreach (var (item, node) in Unplaced(builder.Input))
        {
            // Without any instance there is no update that could reach this one.
            var component = item.Component;
            var version = builder.InstancesOf(component).Any() ? VersionChoice.Preferred(builder.Input, item) : component;
            if ((version is null || !builder.PlaceOn(item with { Component = version }, node)) && version != component)
            {
                builder.AwaitingUpdate.Add((item, () => builder.PlaceOn(item, node)));
            }
        }
    }

    /// <summary>Returns the instances that these components lack, each with its only possible node.</summary>
    public static IEnumerable<(ClassifiedInstance Item, Node Node)> Unplaced(PlanInput input) =>
        from component in input.Running.Components.Values
        where component is { Spec.OnEachNode: true, Stopped: false, Deleting: false }
        from missing in Missing(input.State, component.Spec, input.View)
        let reason = $"{component.Name} runs on every matching node"
        select (new ClassifiedInstance(missing.Instance, component, null, Bucket.Place, reason), missing.Node);

    private static bool AcceptsInstances(Node node) =>
        node is { State: NodeState.Ready, Cordoned: false, Role: not NodeRole.Witness } && node.Has(Duty.Worker);

    private static string? UnmetConstraint(Node node, ComponentSpec spec, NodeView? view) =>
        spec.Constraints.Count == 0
            ? null
            : Obstacle.FindInTags(new NodeSlot(node, view, Tags.Merge(node, view?.Tags ?? TagSet.Empty), null), spec);
}
