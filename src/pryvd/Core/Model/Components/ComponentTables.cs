using System.Collections.Immutable;

namespace Pryvd.Model.Components;

/// <summary>The components, their assignments to nodes, and the statuses of their instances.</summary>
public sealed record ComponentTables
{
    public static readonly ComponentTables Empty = new();

    public ImmutableSortedDictionary<string, Component> Components { get; init; } =
        ImmutableSortedDictionary.Create<string, Component>(StringComparer.Ordinal);

    public AssignmentTable Assignments { get; init; } = AssignmentTable.Empty;

    public ImmutableSortedDictionary<InstanceId, InstanceStatus> Statuses { get; init; } =
        ImmutableSortedDictionary<InstanceId, InstanceStatus>.Empty;

    /// <summary>Deleted components by name, kept so that version numbers are never reused.</summary>
    public ImmutableSortedDictionary<string, DeletedComponent> Deleted { get; init; } =
        ImmutableSortedDictionary.Create<string, DeletedComponent>(StringComparer.Ordinal);

    /// <summary>
    /// Returns the log index at which the component's data was purged, or 0. Data folders created before this index count as
    /// purged.
    /// </summary>
    public long EmptyFrom(string component) =>
        Components.GetValueOrDefault(component)?.EmptyFrom ?? Deleted.GetValueOrDefault(component)?.EmptyFrom ?? 0;

    /// <summary>Whether the component has been purged, and not applied again since.</summary>
    internal bool IsPurged(string component) => Deleted.GetValueOrDefault(component) is { DataRetention: DataRetention.Purged };

    /// <inheritdoc cref="Component.SparedFrom"/>
    public long SparedFrom(string component) =>
        Components.GetValueOrDefault(component)?.SparedFrom ?? Deleted.GetValueOrDefault(component)?.SparedFrom ?? 0;

    /// <summary>The current and retained previous versions of components.</summary>
    public VersionTable Versions { get; init; } = VersionTable.Empty;

    /// <summary>Data left behind by removed instances.</summary>
    public ImmutableSortedDictionary<InstanceId, OrphanedHome> OrphanedHomes { get; init; } =
        ImmutableSortedDictionary<InstanceId, OrphanedHome>.Empty;

    /// <summary>
    /// For each node that is being stopped on purpose, the extra time in milliseconds before its instances fail over.
    /// </summary>
    public ImmutableDictionary<NodeId, long> Graces { get; init; } = ImmutableDictionary<NodeId, long>.Empty;

    /// <summary>For each node, the guards that may extend its leases without a leader.</summary>
    public ImmutableDictionary<NodeId, PromiseGroup> PromiseGroups { get; init; } = [];

    /// <summary>
    /// Returns true if both have the same components, assignments and failover grace periods. Instance statuses are ignored.
    /// </summary>
    public bool HasSameDesiredState(ComponentTables other) =>
        ReferenceEquals(Components, other.Components)
        && ReferenceEquals(Assignments, other.Assignments)
        && ReferenceEquals(Graces, other.Graces);

    /// <summary>Returns the instance's status, or null if none was reported since the instance was last assigned.</summary>
    public InstanceStatus? StatusOf(Assignment assignment) =>
        Statuses.TryGetValue(assignment.Instance, out var status) && status.Generation == assignment.Generation ? status : null;

    /// <summary>
    /// Returns true if the instance is healthy and has applied its latest assigned version and restart request. Also returns true
    /// for a run-once instance that has completed.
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

    /// <summary>
    /// Returns the number on which the named port currently serves requests, or null if it is not serving. Only the health of the
    /// program that owns the port matters. During an update, the result may be the port of a temporary process that runs the new
    /// version.
    /// </summary>
    public int? ServedPort(Assignment assignment, string port) => StatusOf(assignment)?.ServedPort(assignment, port);
}
