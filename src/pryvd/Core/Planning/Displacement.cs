using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// Makes clones and namespaces give way to a failover, in the order of <see cref="Precedence"/>. The failover ignores the CPU and
/// memory that they have reserved. An instance that no longer fits on its node then stays stopped, and reserves nothing, until
/// there is room again.
/// </summary>
internal static class Displacement
{
    public static bool GivesWay(Assignment resident, ComponentSpec arriving) =>
        MayBeDisplaced(resident) && Precedences.Of(resident.Spec) > Precedences.Of(arriving);

    /// <summary>Returns the resources on a node that a failover may take from other instances.</summary>
    public static Resources AvailableTo(PlanInput input, NodeId node, ComponentSpec arriving)
    {
        var reserved = input
            .Running.Assignments.On(node)
            .Where(resident => GivesWay(resident, arriving))
            .Select(resident => ReservationOf(input, resident))
            .ToList();
        return new Resources(reserved.Sum(item => item.CpuMillis), reserved.Sum(item => item.MemoryMb));
    }

    /// <summary>Returns the state without the reservations of the instances on a node that give way.</summary>
    public static ClusterState WithoutReservations(ClusterState state, NodeId node, ComponentSpec arriving)
    {
        var assignments = state.Running.Assignments;
        foreach (var resident in state.Running.Assignments.On(node).Where(resident => GivesWay(resident, arriving)))
        {
            assignments = assignments.Put(resident with { Spec = resident.Spec with { Resources = Resources.None } });
        }

        return state with
        {
            Running = state.Running with { Assignments = assignments },
        };
    }

    /// <summary>Returns the resources that the instance occupies on its node.</summary>
    public static Resources ReservationOf(PlanInput input, Assignment assignment) =>
        IsDisplaced(input, assignment) ? Resources.None : assignment.Spec.Resources;

    /// <summary>Returns what to do with an instance that has to give way, or null for any other instance.</summary>
    public static ClassifiedInstance? Classify(PlanInput input, Component component, Assignment assignment)
    {
        if (!IsDisplaced(input, assignment))
        {
            return null;
        }

        var subject = assignment.Spec.Cloned is null ? "instance" : "clone";
        var reason =
            $"other projects need the {subject}'s CPU or memory on node {input.NameOf(assignment.Node)}; "
            + $"the {subject} starts again when there is room";
        return new ClassifiedInstance(
            assignment.Instance,
            component,
            assignment,
            assignment.Wanted ? Bucket.Stop : Bucket.Wait,
            reason
        );
    }

    /// <summary>An instance that reserves nothing has nothing to give, and a scheduled one is never stopped for room.</summary>
    public static bool MayBeDisplaced(Assignment assignment) =>
        assignment.Spec.Resources != Resources.None
        && assignment.Spec.Schedule is null
        && Precedences.Of(assignment.Spec) != Precedence.Production;

    public static bool IsDisplaced(PlanInput input, Assignment assignment)
    {
        // A node reports no capacity until it has measured its machine.
        if (!MayBeDisplaced(assignment) || input.View.Find(assignment.Node) is not { Capacity: { MemoryMb: > 0 } capacity })
        {
            return false;
        }

        var (cpuMillis, memoryMb) = ((long)capacity.CpuMillis, (long)capacity.MemoryMb);
        var residents = input
            .Running.Assignments.On(assignment.Node)
            .OrderBy(item => MayBeDisplaced(item) ? Precedences.Of(item.Spec) : Precedence.Production)
            .ThenByDescending(item => item.Spec.Priority)
            .ThenBy(item => item.Instance);
        foreach (var other in residents)
        {
            var needed = other.Spec.Resources;
            var fits = needed.CpuMillis <= Math.Max(0, cpuMillis) && needed.MemoryMb <= Math.Max(0, memoryMb);
            if (other.Instance == assignment.Instance)
            {
                return !fits;
            }

            if (fits || !MayBeDisplaced(other))
            {
                (cpuMillis, memoryMb) = (cpuMillis - needed.CpuMillis, memoryMb - needed.MemoryMb);
            }
        }

        return false;
    }
}
