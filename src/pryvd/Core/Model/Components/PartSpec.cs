using System.Diagnostics.CodeAnalysis;

namespace Pryvd.Model.Components;

/// <summary>
/// One service of a component. Its ports, routes, hooks and placement belong to the component; <see cref="PartAssignments.SpecOf"/>
/// combines both.
/// </summary>
public sealed record PartSpec : ProcessSpec
{
    public PartSpec() { }

    /// <summary>Keeps only the settings that a part can have.</summary>
    [SetsRequiredMembers]
    public PartSpec(ComponentSpec spec)
        : base(spec)
    {
        Count = spec.Count;
        Replicas = spec.Replicas;
        Schedule = spec.Schedule;
    }

    /// <summary>Number of processes in each instance.</summary>
    public int Count { get; init; } = 1;

    /// <summary>Number of nodes that have the data of this database.</summary>
    public int Replicas { get; init; } = 1;

    /// <summary>When this service runs while the others keep running, or null. See <see cref="PartSchedule"/>.</summary>
    public ScheduleSpec? Schedule { get; init; }

    public bool IsReplicated => Replicas > 1;

    /// <summary>Whether the part asks for instances of its own.</summary>
    public bool RunsApart => IsReplicated || Archives;
}
