using System.Globalization;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>The port numbers on the node that lead to a running process. They can differ from those of its assignment.</summary>
internal static class RunPorts
{
    /// <summary>
    /// Starts the keys in <see cref="InstanceRuntime.NotifiedHashes"/> that record the ports of a part's additional container. A
    /// container that was started without them publishes none, even after it has been assigned some.
    /// </summary>
    private const string KeyPrefix = "/port/";

    /// <summary>Returns the entries to record when a process starts.</summary>
    public static IEnumerable<KeyValuePair<string, string>> EntriesOf(Assignment assignment) =>
        from port in assignment.Spec.Ports
        where assignment.PartCopy > 1 && port.Part == assignment.Instance.Part
        select KeyValuePair.Create(KeyPrefix + port.Name, assignment.Ports[port.Name].ToString(CultureInfo.InvariantCulture));

    /// <summary>Returns the ports on which the process can receive requests, named as in <see cref="ServedPorts"/>.</summary>
    public static IEnumerable<KeyValuePair<string, int>> Serving(InstanceRuntime runtime) =>
        from port in AgentCore.ServingPorts(runtime.Assignment!)
        let number = NumberOf(runtime, port)
        where number is not null
        select KeyValuePair.Create(CopyPorts.NameOf(port.Name, runtime.Assignment!.PartCopy), number.Value);

    /// <summary>Whether the process uses the numbers that the cluster assumes for a healthy instance.</summary>
    public static bool AreRegular(InstanceRuntime runtime) =>
        runtime is { Assignment: { IsStandIn: false, PartCopy: 1 }, Current: not { Slot: ContainerSlot.Alternate } };

    /// <summary>Returns the assignment with the numbers at which checks reach the process.</summary>
    public static Assignment ForChecks(InstanceRuntime runtime)
    {
        var assignment = runtime.Assignment!;
        if (assignment.Parent is not { } parent || AreRegular(runtime))
        {
            return assignment;
        }

        var numbers = assignment.Spec.Ports.ToDictionary(
            port => port.Name,
            port => NumberOf(runtime, port) ?? parent.Ports[port.Name]
        );
        return assignment with { Ports = numbers };
    }

    private static int? NumberOf(InstanceRuntime runtime, PortSpec port)
    {
        var assignment = runtime.Assignment!;
        if (assignment.PartCopy > 1)
        {
            return runtime.NotifiedHashes.ContainsKey(KeyPrefix + port.Name) ? assignment.Ports[port.Name] : null;
        }

        if (runtime.Current is { Slot: ContainerSlot.Alternate } && port.Part == assignment.Owner.Part)
        {
            return StandIns.SparePortOf(assignment, port.Name) ?? assignment.Ports[port.Name];
        }

        return (PermanentStandIns.HoldsSlot(runtime) ? assignment.Parent! : assignment).Ports[port.Name];
    }
}
