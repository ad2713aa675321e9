using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>Plans components with one instance per node, whose set of instances follows from the nodes.</summary>
internal static class EachNode
{
    /// <summary>
    /// Returns the suitable nodes that have no instance of the component, each with the instance that it gets. A node with an
    /// earlier instance's data gets that instance number again.
    /// </summary>
    /// <param name="view">The nodes' reports, or null if only the records are available.</param>
    public static IEnumerable<(InstanceId Instance, Node Node)> Missing(ClusterState state, ComponentSpec spec, ClusterView? view)
    {
        var held = state.Running.Assignments.Of(spec.Name).ToList();
        var homes = state.Running.LeftHomes.Values.Where(home => home.Instance.Component == spec.Name && state.Nodes.Find(home.Node) is { IsGone: false }).ToList();
        var taken = held.Select(item => item.Instance).Concat(homes.Select(home => home.Instance)).ToHashSet();
        var there = held.Select(item => item.Node).ToHashSet();
        var next = 0;
        foreach (var node in state.Nodes.Living.Where(node => !there.Contains(node.Id) && Takes(node) && Misfit(node, spec, view?.Find(node.Id)) is null))
        {
            if (homes.Find(home => home.Node == node.Id && held.TrueForAll(item => item.Instance != home.Instance)) is { } left)
            {
                yield return (left.Instance, node);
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

    /// <summary>Returns the reason why an instance is not needed on its node, or null if it is needed.</summary>
    public static string? WhyNot(PlanInput input, Component component, Assignment held)
    {
        if (input.State.Nodes.Find(held.Node) is not { IsGone: false } node)
        {
            return $"node {input.NameOf(held.Node)} was removed from the cluster";
        }

        if (input.Running.Assignments.On(held.Node).FirstOrDefault(other => other.Instance.Component == component.Name) is { } first && first != held)
        {
            return $"{component.Name} has one instance on each node, and {first.Instance} is on node {node.Name}";
        }

        // A node's report can contain tags, so a node that has not reported yet cannot be evaluated.
        return input.View.Find(node.Id) is { } view && Misfit(node, component.Spec, view) is { } misfit ? $"node {node.Name} does not suit {component.Name}: {misfit}" : null;
    }

    /// <summary>Places the missing instances. They are placed first, because each can run on only one node.</summary>
    public static void Place(PlanDraft draft)
    {
        foreach (var component in draft.Input.Running.Components.Values.Where(item => item is { Spec.OnEachNode: true, Stopped: false, Deleting: false }))
        {
            foreach (var (instance, node) in Missing(draft.Input.State, component.Spec, draft.Input.View))
            {
                draft.PlaceOn(new Sorted(instance, component, null, Bucket.Place, $"{component.Name} runs on each node that suits it"), node);
            }
        }
    }

    private static bool Takes(Node node) => node is { State: NodeState.Ready, Cordoned: false, Role: not NodeRole.Witness } && node.Has(Duty.Worker);

    private static string? Misfit(Node node, ComponentSpec spec, NodeView? view) =>
        spec.Constraints.Count == 0 ? null : Obstacle.OfTags(new NodeSlot(node, view, Tags.Merge(node, view?.Tags ?? TagSet.Empty), null), spec);
}
