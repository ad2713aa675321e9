using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>Chooses port numbers for an instance on a node.</summary>
internal static class GivenPorts
{
    /// <param name="held">The port numbers that the instance already has on the node, which it keeps.</param>
    /// <param name="after">New numbers are higher than this one.</param>
    /// <returns>Null if the range is exhausted.</returns>
    public static SortedDictionary<string, int>? Of(NodeSlot slot, ComponentSpec spec, InstanceId instance, IReadOnlyDictionary<string, int>? held, Settings settings, int after = 0)
    {
        var given = new SortedDictionary<string, int>(StringComparer.Ordinal);
        var taken = spec.Ports.Where(port => port.Fixed is not null).Select(port => port.Fixed!.Value).ToHashSet();
        var next = Math.Max(settings.PortsFirst, after + 1);
        foreach (var port in spec.Ports)
        {
            if (port.Fixed is { } number || (held is not null && held.TryGetValue(port.Name, out number) && taken.Add(number)))
            {
                given[port.Name] = number;
                continue;
            }

            while (next <= settings.PortsLast && (taken.Contains(next) || !slot.IsFree(next, instance) || IsHeld(held, next)))
            {
                next++;
            }

            if (next > settings.PortsLast)
            {
                return null;
            }

            taken.Add(next);
            given[port.Name] = next;
        }

        return given;
    }

    /// <summary>
    /// Assigns new ports to instances that cannot start because another program on the machine uses one of theirs. The cluster
    /// does not know which ports are in use, so it continues upward through its range and wraps around at the end.
    /// </summary>
    public static void Replace(PlanDraft draft)
    {
        foreach (var item in draft.In(Bucket.Keep))
        {
            var held = item.Assignment!;
            if (held is { Wanted: true, Ports.Count: > 0 } && draft.Input.Running.StatusOf(held) is { Note: StatusNote.PortTaken } status && status.Restart == held.Restart
                && CommandVersions.Behind(draft.Input.State, CommandVersions.Fourth) is null && draft.Pool.Find(held.Node) is { } slot)
            {
                var after = held.Spec.Ports.Where(port => port.Fixed is null).Select(port => held.Ports[port.Name]).DefaultIfEmpty(0).Max();
                if ((Of(slot, held.Spec, item.Instance, null, draft.Input.State.Settings, after) ?? Of(slot, held.Spec, item.Instance, null, draft.Input.State.Settings)) is { } ports)
                {
                    draft.Decide(item, DecisionAction.Ports, status.Detail, ports);
                }
            }
        }
    }

    private static bool IsHeld(IReadOnlyDictionary<string, int>? held, int number) => held is not null && held.Values.Contains(number);
}
