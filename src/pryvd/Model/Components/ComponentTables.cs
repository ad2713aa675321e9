using System.Collections.Immutable;

namespace Pryvd.Model.Components;

/// <summary>The components, their assignments to nodes, and the statuses of their instances.</summary>
public sealed record ComponentTables
{
    public static readonly ComponentTables Empty = new();

    /// <summary>Components by name.</summary>
    public ImmutableSortedDictionary<string, Component> Components { get; init; } =
        ImmutableSortedDictionary.Create<string, Component>(StringComparer.Ordinal);

    public AssignmentTable Assignments { get; init; } = AssignmentTable.Empty;

    public ImmutableSortedDictionary<InstanceId, InstanceStatus> Statuses { get; init; } =
        ImmutableSortedDictionary<InstanceId, InstanceStatus>.Empty;

    /// <summary>Deleted components by name, kept so that version numbers are never reused.</summary>
    public ImmutableSortedDictionary<string, DeletedComponent> Deleted { get; init; } =
        ImmutableSortedDictionary.Create<string, DeletedComponent>(StringComparer.Ordinal);

    /// <summary>Returns the index before which the component's homes belong to purged data, or 0.</summary>
    public long EmptyFrom(string component) =>
        Components.GetValueOrDefault(component)?.EmptyFrom ?? Deleted.GetValueOrDefault(component)?.EmptyFrom ?? 0;

    /// <summary>The current and retained previous versions of components.</summary>
    public VersionTable Versions { get; init; } = VersionTable.Empty;

    /// <summary>Data left behind by removed instances.</summary>
    public ImmutableSortedDictionary<InstanceId, OrphanedHome> OrphanedHomes { get; init; } =
        ImmutableSortedDictionary<InstanceId, OrphanedHome>.Empty;

    /// <summary>
    /// Grace periods of planned stops in progress: the extra milliseconds for which a node keeps its instances.
    /// </summary>
    public ImmutableDictionary<NodeId, long> Graces { get; init; } = ImmutableDictionary<NodeId, long>.Empty;

    /// <summary>Returns true if components, assignments and grace periods are unchanged. Statuses may differ.</summary>
    public bool HasSameDesiredState(ComponentTables other) =>
        ReferenceEquals(Components, other.Components)
        && ReferenceEquals(Assignments, other.Assignments)
        && ReferenceEquals(Graces, other.Graces);

    /// <summary>Returns the instance's status under its current assignment, or null if none has been reported yet.</summary>
    public InstanceStatus? StatusOf(Assignment assignment) =>
        Statuses.TryGetValue(assignment.Instance, out var status) && status.Generation == assignment.Generation ? status : null;

    /// <summary>
    /// Returns true if the instance is healthy in the version and restart that were last assigned, or has completed its single
    /// run.
    /// </summary>
    public bool IsHealthyAndCurrent(Assignment assignment) =>
        StatusOf(assignment) is { } status
        && (
            RunOnce.IsDone(assignment, status)
            || (
                status.State == InstanceState.Healthy
                && status.SpecVersion == assignment.RunVersion
                && status.Restart == assignment.Restart
            )
        );

    /// <summary>Returns true if the instance should run and is healthy, in any version.</summary>
    public bool IsServing(Assignment assignment) => assignment.Wanted && StatusOf(assignment)?.State == InstanceState.Healthy;
}
