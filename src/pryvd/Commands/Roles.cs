using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Commands;

/// <summary>
/// Decides which copy of an instance accepts writes. Every node computes the same answer from the same records (invariant 4).
/// </summary>
public static class Roles
{
    /// <summary>
    /// Returns the role of a copy that is being placed or updated. The first copy is the primary, later ones are followers, and
    /// an existing copy keeps its role.
    /// </summary>
    /// <param name="node">The node that the copy is or will be on.</param>
    /// <param name="old">The previous assignment, or null for a new copy.</param>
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

    /// <summary>After an instance was removed, only the home of its last primary is certain to have all data.</summary>
    private static OrphanedHome? FindOrphanedPrimaryHome(ComponentTables running, InstanceId instance) =>
        Enumerable
            .Range(0, ComponentSpec.MaxReplicas)
            .Select(copy => running.OrphanedHomes.GetValueOrDefault(instance with { Copy = copy }))
            .FirstOrDefault(orphaned => orphaned is { WasPrimary: true });
}
