namespace Pryvd.Model.Components;

/// <summary>
/// Keeps an instance's data within one datacenter, node group or other tagged set of nodes (<see cref="ComponentSpec.StaysIn"/>).
/// For example, the instance may then move only to nodes in its current datacenter. This acts as an additional placement
/// constraint.
/// </summary>
public static class DataResidency
{
    /// <summary>
    /// Returns the value of a node's tag for placement decisions. The node's datacenter, group and name also count as tags.
    /// </summary>
    public static string? TagOf(Node node, string key) => NodeTags.ValueOf(node, key);

    /// <summary>
    /// Returns the tag constraint that keeps the instance's data in its required location, or null if there is none.
    /// </summary>
    private static TagConstraint? ConstraintOf(ClusterState state, InstanceId instance, ComponentSpec spec, Node? initialNode)
    {
        if (spec.StaysIn.Length == 0 || (LocationOf(state, instance) ?? initialNode) is not { } node)
        {
            return null;
        }

        return TagOf(node, spec.StaysIn) is { Length: > 0 } value
            ? new TagConstraint(spec.StaysIn, [value], Not: false)
            : new TagConstraint(spec.StaysIn, [], Not: true);
    }

    /// <summary>
    /// Returns the spec with an added placement constraint that keeps the instance's data in its required location ('stays_in').
    /// </summary>
    /// <param name="state">The cluster state.</param>
    /// <param name="spec">The spec of the instance's component.</param>
    /// <param name="initialNode">
    /// The node on which the instance's data is first placed. Ignored once the cluster state records a node for the instance.
    /// </param>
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

    /// <summary>
    /// Returns true if the node is outside the datacenter, group or tag value in which the instance's data must stay.
    /// </summary>
    public static bool Excludes(ClusterState state, InstanceId instance, NodeId node) =>
        KeyOf(state, instance.Component) is { Length: > 0 } key
        && NodeOf(state, instance) is { } home
        && state.Nodes.Find(node) is { } other
        && (TagOf(home, key) ?? "") != (TagOf(other, key) ?? "");

    /// <summary>Returns the value of the component's 'stays_in' setting, such as "datacenter", or an empty string.</summary>
    public static string KeyOf(ClusterState state, string component) =>
        state.Running.Components.GetValueOrDefault(component)?.Spec.StaysIn ?? "";

    /// <summary>
    /// Returns the instance's node, even if that node was removed from the cluster. Restored data must still stay in the same
    /// location, such as the datacenter, as that node.
    /// </summary>
    private static Node? NodeOf(ClusterState state, InstanceId instance) =>
        (state.Running.Assignments.ServingOf(instance) ?? state.Running.Assignments.CopiesOf(instance).FirstOrDefault())
            is { } assignment
            ? state.Nodes.Find(assignment.Node)
            : null;

    /// <summary>
    /// Returns the node whose location the instance's data must stay in. For a cloned instance that has no node yet, this is the
    /// node of the original instance.
    /// </summary>
    private static Node? LocationOf(ClusterState state, InstanceId instance) =>
        NodeOf(state, instance) ?? NodeOf(state, Clones.OriginOf(state, instance));
}
