using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Namespaces;

namespace Pryvd.Planning;

/// <summary>Checks in advance whether a node has the CPU, memory and ports to take over an instance.</summary>
public static class FailoverRoom
{
    /// <summary>
    /// Returns what would block a failover to the node, or null. The other instances that would fail over from the same machine
    /// count too. The CPU and memory of instances that give way do not count (<see cref="Displacement"/>).
    /// </summary>
    public static string? FindObstacle(AssignmentTable assignments, Assignment assignment, NodeId node, NodeCapacity capacity)
    {
        var arriving = assignments
            .On(assignment.Node)
            .Where(other =>
                other.Instance != assignment.Instance && other.Standby == node && other.Spec.Home == HomePolicy.Standby
            );
        var reserved = assignments
            .On(node)
            .Where(other => !Displacement.GivesWay(other, assignment.Spec))
            .Concat(arriving)
            .Select(other => other.Spec.Resources);
        var needed = assignment.Spec.Resources;
        if (needed.MemoryMb > 0 && needed.MemoryMb + reserved.Sum(other => (long)other.MemoryMb) > capacity.MemoryMb)
        {
            return $"other projects leave less than the {needed.MemoryMb} MiB of memory that it needs";
        }

        if (needed.CpuMillis > 0 && needed.CpuMillis + reserved.Sum(other => (long)other.CpuMillis) > capacity.CpuMillis)
        {
            return $"other projects leave less than the {needed.CpuMillis} millicores of CPU that it needs";
        }

        var conflicts =
            from port in assignment.Spec.Ports
            where port.Fixed is not null
            from other in assignments.On(node)
            where other.AllPorts.Values.Contains(port.Fixed!.Value)
            select NamespaceName.OfComponent(other.Spec.Name) == NamespaceName.OfComponent(assignment.Spec.Name)
                ? $"port {port.Fixed} is taken by {other.DisplayName}"
                : $"port {port.Fixed} is taken by another namespace";
        return conflicts.FirstOrDefault();
    }
}
