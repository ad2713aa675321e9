using Pryvd.Agent.Drivers;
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

    /// <summary>The ports of all parts that the cluster has not recorded yet. Set only in the sum of an instance's parts.</summary>
    internal KnownPorts UnrecordedPorts { get; init; } = KnownPorts.None;

    /// <summary>The restore point that the cluster has not recorded yet. Set only in the sum of an instance's parts.</summary>
    internal RestorePoint? UnrecordedPoint { get; init; }

    /// <summary>Whether a container is known to be a server, and listens on all ports that its routes and its previous run need.</summary>
    internal bool HasOpenedPorts(DriverInstance run) =>
        Assignment is { Spec.Image: not null }
        && Listeners is { IsReachable: true, IsRecovering: false, ClosedPort: null } listeners
        && listeners.Run == run.Run
        && (listeners.HasOpenRoute || ExpectedPorts.Count > 0)
        && ExpectedPorts.All(listeners.Ports.Contains);
}
