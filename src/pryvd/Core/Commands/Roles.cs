using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Commands;

/// <summary>
/// Decides which replica of an instance is the primary. Every node computes the same result from the same records.
/// </summary>
public static class Roles
{
    /// <summary>
    /// Returns the role of a replica that is being assigned to a node or updated. The first replica is the primary and later
    /// replicas are followers. An existing replica retains its role.
    /// </summary>
    /// <param name="node">The node that hosts or will host the replica.</param>
    /// <param name="old">The previous assignment, or null for a new replica.</param>
    public static InstanceRole For(
        ComponentTables running,
        ComponentSpec spec,
        InstanceId instance,
        NodeId node,
        Assignment? old
    ) =>
        old switch
        {
            { Role: InstanceRole.Follower } => InstanceRole.Follower,
            _ when !spec.IsReplicated => InstanceRole.Alone,
            not null => InstanceRole.Primary,
            _ when FindOrphanedPrimaryHome(running, instance) is { } orphaned => orphaned.Instance == instance
            && orphaned.Node == node
                ? InstanceRole.Primary
                : InstanceRole.Follower,
            _ => running.Assignments.CopiesOf(instance).Any() ? InstanceRole.Follower : InstanceRole.Primary,
        };

    /// <summary>
    /// For a removed instance, finds the leftover data folder of the replica that was last the primary. Only that folder is
    /// certain to contain all of the instance's data.
    /// </summary>
    private static OrphanedHome? FindOrphanedPrimaryHome(ComponentTables running, InstanceId instance) =>
        Enumerable
            .Range(0, ComponentSpec.MaxReplicas)
            .Select(copy => running.OrphanedHomes.GetValueOrDefault(instance with { Copy = copy }))
            .FirstOrDefault(orphaned => orphaned is { WasPrimary: true });
}
