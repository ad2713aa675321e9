using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

public sealed partial record InstanceRuntime
{
    /// <summary>The ports on which this part was seen to listen, if they have ever differed from the recorded ones.</summary>
    internal IReadOnlyList<int>? ObservedPorts { get; init; }

    /// <summary>The ports that this part is expected to open when it starts.</summary>
    internal IReadOnlyList<int> ExpectedPorts => ObservedPorts ?? Assignment?.KnownPorts.For(Instance.Part) ?? [];

    /// <summary>Set from the planned stop of this part until its next run is ready, if routed parts keep running meanwhile.</summary>
    internal (long Run, long EndMs)? RouteHold { get; init; }

    /// <summary>Of a whole instance: the ports of its parts, if the cluster has not recorded them yet.</summary>
    internal KnownPorts UnrecordedPorts { get; init; } = KnownPorts.None;

    /// <summary>Of a whole instance: the restore point of its update, if the cluster has not recorded it yet.</summary>
    internal RestorePoint? UnrecordedPoint { get; init; }
}
