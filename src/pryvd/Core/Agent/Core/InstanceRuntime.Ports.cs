using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

public sealed partial record InstanceRuntime
{
    /// <summary>The ports on which this part was seen to listen, if they have ever differed from the recorded ones.</summary>
    internal IReadOnlyList<int>? ObservedPorts { get; init; }

    /// <summary>The ports that this part is expected to open when it starts.</summary>
    internal IReadOnlyList<int> ExpectedPorts => ObservedPorts ?? Assignment?.KnownPorts.For(Instance.Part) ?? [];

    /// <summary>Of a whole instance: the ports of its parts, if the cluster has not recorded them yet.</summary>
    internal KnownPorts UnrecordedPorts { get; init; } = KnownPorts.None;
}
