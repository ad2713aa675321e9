using System.Collections.Immutable;

namespace Pryvd.Model.Components;

/// <summary>An immutable table of all assignments, indexed by instance and by node.</summary>
public sealed class AssignmentTable
{
    public static readonly AssignmentTable Empty = new();

    private static readonly ImmutableSortedDictionary<long, Assignment> NoInstances = ImmutableSortedDictionary<
        long,
        Assignment
    >.Empty;

    private static readonly ImmutableSortedDictionary<InstanceId, Assignment> NoAssignments = ImmutableSortedDictionary<
        InstanceId,
        Assignment
    >.Empty;

    private ImmutableSortedDictionary<string, ImmutableSortedDictionary<long, Assignment>> ByComponent { get; init; } =
        ImmutableSortedDictionary.Create<string, ImmutableSortedDictionary<long, Assignment>>(StringComparer.Ordinal);

    private ImmutableDictionary<NodeId, ImmutableSortedDictionary<InstanceId, Assignment>> ByNode { get; init; } = [];

    private Assignment[] WithStandby => field ??= [.. All.Where(assignment => assignment.Standby is not null)];

    public int Count { get; private init; }

    /// <summary>All assignments, sorted by instance id. Cached, because many periodic tasks scan them.</summary>
    public IEnumerable<Assignment> All => field ??= ByComponent.Values.SelectMany(instances => instances.Values).ToArray();

    public Assignment? Find(InstanceId instance) => InstancesOf(instance.Component).GetValueOrDefault(KeyOf(instance));

    /// <summary>Returns the assignments of all replicas of an instance, sorted by replica number.</summary>
    public IEnumerable<Assignment> CopiesOf(InstanceId instance) =>
        Enumerable.Range(0, ComponentSpec.MaxReplicas).Select(copy => Find(instance with { Copy = copy })).OfType<Assignment>();

    /// <summary>
    /// Returns the assignment that accepts writes: the primary replica, or the instance itself if it is not replicated.
    /// </summary>
    public Assignment? ServingOf(InstanceId instance) =>
        PrimaryOf(instance) ?? (Find(instance.First) is { Role: InstanceRole.Alone } alone ? alone : null);

    /// <summary>Returns the primary replica, or null.</summary>
    public Assignment? PrimaryOf(InstanceId instance) =>
        CopiesOf(instance).FirstOrDefault(item => item.Role == InstanceRole.Primary);

    /// <summary>Returns the assignments of a component, sorted by ordinal.</summary>
    public IEnumerable<Assignment> ForComponent(string component) => InstancesOf(component).Values;

    public IEnumerable<Assignment> On(NodeId node) => ByNode.GetValueOrDefault(node, NoAssignments).Values;

    /// <summary>Returns the assignments whose standby is on a node, sorted by instance id.</summary>
    public IEnumerable<Assignment> StandbysOn(NodeId node) => WithStandby.Where(assignment => assignment.Standby == node);

    /// <summary>Returns the standbys that a node must keep up to date, including those that it is about to take over.</summary>
    internal IEnumerable<Assignment> RoundsOn(NodeId node) =>
        WithStandby.Select(assignment => Standbys.SeenBy(assignment, node)).Where(assignment => assignment.Standby == node);

    public AssignmentTable Put(Assignment item)
    {
        var old = Find(item.Instance);
        var byNode = old is not null && old.Node != item.Node ? RemoveFrom(old) : ByNode;
        return new AssignmentTable
        {
            ByComponent = ByComponent.SetItem(
                item.Instance.Component,
                InstancesOf(item.Instance.Component).SetItem(KeyOf(item.Instance), item)
            ),
            ByNode = byNode.SetItem(item.Node, byNode.GetValueOrDefault(item.Node, NoAssignments).SetItem(item.Instance, item)),
            Count = Count + (old is null ? 1 : 0),
        };
    }

    public AssignmentTable Remove(InstanceId instance)
    {
        if (Find(instance) is not { } old)
        {
            return this;
        }

        var remaining = InstancesOf(instance.Component).Remove(KeyOf(instance));
        return new AssignmentTable
        {
            ByComponent = remaining.IsEmpty
                ? ByComponent.Remove(instance.Component)
                : ByComponent.SetItem(instance.Component, remaining),
            ByNode = RemoveFrom(old),
            Count = Count - 1,
        };
    }

    private static long KeyOf(InstanceId instance) => ((long)instance.Ordinal << 32) + instance.Copy;

    private ImmutableSortedDictionary<long, Assignment> InstancesOf(string component) =>
        ByComponent.GetValueOrDefault(component, NoInstances);

    private ImmutableDictionary<NodeId, ImmutableSortedDictionary<InstanceId, Assignment>> RemoveFrom(Assignment old) =>
        ByNode[old.Node].Remove(old.Instance) is { IsEmpty: false } remaining
            ? ByNode.SetItem(old.Node, remaining)
            : ByNode.Remove(old.Node);
}
