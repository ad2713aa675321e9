using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>Chooses port numbers for an instance on a node.</summary>
internal static class AutoPorts
{
    /// <param name="existing">The port numbers that the instance already has on the node. They are not changed.</param>
    /// <param name="after">Only port numbers above this one are allocated.</param>
    /// <returns>The port numbers by name, or null if the port range is exhausted.</returns>
    public static SortedDictionary<string, int>? Allocate(
        NodeSlot slot,
        ComponentSpec spec,
        InstanceId instance,
        IReadOnlyDictionary<string, int>? existing,
        ClusterState state,
        int after = 0
    )
    {
        var settings = state.Settings;

        var allocated = new SortedDictionary<string, int>(StringComparer.Ordinal);
        var taken = spec.Ports.Where(port => port.Fixed is not null).Select(port => port.Fixed!.Value).ToHashSet();
        var next = Math.Max(settings.PortsFirst, after + 1);
        foreach (var port in StandIns.WithSparePorts(spec).Concat(CopyPorts.For(spec)))
        {
            if (
                port.Fixed is { } number
                || (existing is not null && existing.TryGetValue(port.Name, out number) && taken.Add(number))
            )
            {
                allocated[port.Name] = number;
                continue;
            }

            while (
                next <= settings.PortsLast && (taken.Contains(next) || !slot.IsFree(next, instance) || IsExisting(existing, next))
            )
            {
                next++;
            }

            if (next > settings.PortsLast)
            {
                return null;
            }

            taken.Add(next);
            allocated[port.Name] = next;
        }

        return allocated;
    }

    /// <summary>
    /// Assigns new ports to instances that cannot start because another program is using one of their ports. The cluster does not
    /// know which ports other programs use, so it tries the next ports in its range, wrapping around at the end.
    /// </summary>
    public static void ReplaceTaken(PlanBuilder builder)
    {
        foreach (var item in builder.In(Bucket.Keep))
        {
            var assignment = item.Assignment!;
            if (
                assignment is { Wanted: true, Ports.Count: > 0 }
                && builder.Input.Running.StatusOf(assignment) is { Reason: StatusReason.PortTaken } status
                && status.Restart == assignment.Restart
                && builder.Pool.Find(assignment.Node) is { } slot
            )
            {
                var after = assignment
                    .Spec.Ports.Where(port => port.Fixed is null)
                    .Select(port => assignment.Ports[port.Name])
                    .DefaultIfEmpty(0)
                    .Max();
                if (
                    (
                        Allocate(slot, assignment.Spec, item.Instance, null, builder.Input.State, after)
                        ?? Allocate(slot, assignment.Spec, item.Instance, null, builder.Input.State)
                    ) is
                    { } ports
                )
                {
                    builder.Decide(item, DecisionAction.Ports, status.Detail, ports);
                }
            }
        }
    }

    private static bool IsExisting(IReadOnlyDictionary<string, int>? existing, int number) =>
        existing is not null && existing.Values.Contains(number);
}
