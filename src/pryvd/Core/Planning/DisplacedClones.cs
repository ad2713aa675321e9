using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// Makes clones give way to a failover. The failover ignores the CPU and memory that clones have reserved. A clone that no longer
/// fits on its node then stays stopped, and reserves nothing, until there is room again.
/// </summary>
internal static class DisplacedClones
{
    /// <summary>Returns the state without the reservations of the clones on a node.</summary>
    public static ClusterState WithoutReservations(ClusterState state, NodeId node)
    {
        var assignments = state.Running.Assignments;
        foreach (var clone in state.Running.Assignments.On(node).Where(IsClone))
        {
            assignments = assignments.Put(clone with { Spec = clone.Spec with { Resources = Resources.None } });
        }

        return state with
        {
            Running = state.Running with { Assignments = assignments },
        };
    }

    /// <summary>Returns the resources that the instance occupies on its node.</summary>
    public static Resources ReservationOf(PlanInput input, Assignment assignment) =>
        IsDisplaced(input, assignment) ? Resources.None : assignment.Spec.Resources;

    /// <summary>Returns what to do with a clone that does not fit on its node, or null for any other instance.</summary>
    public static ClassifiedInstance? Classify(PlanInput input, Component component, Assignment assignment)
    {
        if (!IsDisplaced(input, assignment))
        {
            return null;
        }

        var reason =
            $"other instances need the clone's CPU or memory on node {input.NameOf(assignment.Node)}; "
            + "the clone starts again when there is room";
        return new ClassifiedInstance(
            assignment.Instance,
            component,
            assignment,
            assignment.Wanted ? Bucket.Stop : Bucket.Wait,
            reason
        );
    }

    private static bool IsClone(Assignment assignment) => assignment.Spec.Cloned is not null;

    private static bool IsDisplaced(PlanInput input, Assignment assignment)
    {
        // A node reports no capacity until it has measured its machine.
        if (!IsClone(assignment) || input.View.Find(assignment.Node) is not { Capacity: { MemoryMb: > 0 } capacity })
        {
            return false;
        }

        var (cpuMillis, memoryMb) = ((long)capacity.CpuMillis, (long)capacity.MemoryMb);
        foreach (var other in input.Running.Assignments.On(assignment.Node).OrderBy(IsClone).ThenBy(item => item.Instance))
        {
            var needed = other.Spec.Resources;
            var fits = needed.CpuMillis <= Math.Max(0, cpuMillis) && needed.MemoryMb <= Math.Max(0, memoryMb);
            if (other.Instance == assignment.Instance)
            {
                return !fits;
            }

            if (fits || !IsClone(other))
            {
                (cpuMillis, memoryMb) = (cpuMillis - needed.CpuMillis, memoryMb - needed.MemoryMb);
            }
        }

        return false;
    }
}
