namespace Pryvd.Model.Components;

/// <summary>
/// Keeps data within a boundary (<see cref="ComponentSpec.StaysIn"/>). A component names datacenter, group or a tag, and an
/// instance may only move to nodes with the same value as its current node. This acts as an additional constraint per instance.
/// </summary>
public static class DataResidency
{
    private const string Datacenter = "datacenter";
    private const string Group = "group";

    /// <summary>Returns a node's tag as components see it: datacenter, group and node name count as tags.</summary>
    public static string? TagOf(Node node, string key) =>
        key switch
        {
            Datacenter => node.Datacenter,
            Group => node.Group,
            "node" => node.Name,
            _ => Duties.TagOf(node, key) ?? node.EffectiveTags.Items.GetValueOrDefault(key),
        };

    /// <summary>Returns the constraint for nodes that may get the instance, or null if there is none.</summary>
    private static TagConstraint? ConstraintOf(ClusterState state, InstanceId instance, ComponentSpec spec, Node? initialNode)
    {
        if (spec.StaysIn.Length == 0 || (NodeOf(state, instance) ?? initialNode) is not { } node)
        {
            return null;
        }

        return TagOf(node, spec.StaysIn) is { Length: > 0 } value
            ? new TagConstraint(spec.StaysIn, [value], Not: false)
            : new TagConstraint(spec.StaysIn, [], Not: true);
    }

    /// <summary>Returns the spec with the instance's residency constraint added.</summary>
    /// <param name="state">The cluster state.</param>
    /// <param name="instance">The instance to place.</param>
    /// <param name="spec">The spec of the instance's component.</param>
    /// <param name="initialNode">The node on which the data starts, used while the state has no node for the instance.</param>
    public static ComponentSpec SpecOf(ClusterState state, InstanceId instance, ComponentSpec spec, Node? initialNode = null) =>
        ConstraintOf(state, instance, spec, initialNode) is { } constraint
            ? spec with
            {
                Constraints = [.. spec.Constraints, constraint],
            }
            : spec;

    /// <summary>Returns true if data may move from one instance to another instance of the same component.</summary>
    public static bool Allows(ClusterState state, InstanceId from, InstanceId to) =>
        state.Running.Components.GetValueOrDefault(from.Component)?.Spec.StaysIn is not { Length: > 0 } key
        || (
            NodeOf(state, from) is { } source
            && NodeOf(state, to) is { } target
            && (TagOf(source, key) ?? "") == (TagOf(target, key) ?? "")
        );

    /// <summary>Returns the tag key that defines the component's boundary, or an empty string.</summary>
    public static string KeyOf(ClusterState state, string component) =>
        state.Running.Components.GetValueOrDefault(component)?.Spec.StaysIn ?? "";

    /// <summary>
    /// Also returns a node that was removed from the cluster, so that the data is restored within the same boundary.
    /// </summary>
    private static Node? NodeOf(ClusterState state, InstanceId instance) =>
        (state.Running.Assignments.ServingOf(instance) ?? state.Running.Assignments.CopiesOf(instance).FirstOrDefault())
            is { } assignment
            ? state.Nodes.Find(assignment.Node)
            : null;
}
