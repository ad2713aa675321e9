using Pryvd.Model.Components;

namespace Pryvd.Model.Copies;

public enum LastCopyKind
{
    /// <summary>A standby copy, while the instance's own data folder is unavailable.</summary>
    Standby,

    /// <summary>The data of a follower replica, when all other replicas are unavailable.</summary>
    Replica,

    /// <summary>An old data folder from an earlier operation, when the instance's current data is unavailable.</summary>
    Retired,

    /// <summary>The data of an instance that was removed by scaling down.</summary>
    ScaledDown,

    /// <summary>The data of a deleted component, which a rollback would restore.</summary>
    Deleted,
}

/// <summary>
/// The only or newest remaining copy of an instance's data, such as a standby copy. It is never the data folder that the instance
/// currently uses.
/// </summary>
public sealed record LastCopy(InstanceId Instance, LastCopyKind Kind)
{
    private const int MaxNamed = 10;

    /// <summary>Whether the instance is down and needs this copy to recover.</summary>
    public bool IsNeededNow => Kind is LastCopyKind.Standby or LastCopyKind.Replica or LastCopyKind.Retired;

    private string Description =>
        Kind switch
        {
            LastCopyKind.Standby => "its standby; the home is unavailable",
            LastCopyKind.Replica => "its last available replica",
            LastCopyKind.Retired => "an old data folder; the current folder is unavailable",
            LastCopyKind.ScaledDown => "scaled down",
            _ => "deleted, but not purged",
        };

    public static string Warning(string node, IReadOnlyList<LastCopy> copies)
    {
        var named = string.Join(", ", copies.Take(MaxNamed).Select(copy => $"{copy.Instance} ({copy.Description})"));
        var more = copies.Count > MaxNamed ? $" and {copies.Count - MaxNamed} more" : "";
        return $"Node {node} has the only or newest copy of {named}{more}.";
    }
}

/// <summary>Determines which data would be lost if a node were removed.</summary>
public static partial class CopyPolicy
{
    /// <summary>
    /// Returns the copies of instance data on a node that are the last ones remaining in the cluster. The result is based only on
    /// the cluster state.
    /// </summary>
    public static IReadOnlyList<LastCopy> LastCopiesOn(ClusterState state, NodeId node)
    {
        var assigned = state.Running.Assignments.All.Select(assignment => LastCopyOn(state, node, assignment));
        var removed = state.Running.OrphanedHomes.Values.Select(orphaned => LastCopyOn(state, node, orphaned));
        return [.. assigned.Concat(removed).OfType<LastCopy>()];
    }

    /// <summary>
    /// Returns the data copies on a node that exist nowhere else in the cluster. Considers only folders that really exist,
    /// including those left by earlier operations.
    /// </summary>
    /// <param name="catalog">
    /// The data copies on all nodes that responded. The node being examined must be among those nodes.
    /// </param>
    public static IReadOnlyList<LastCopy> LastCopiesOn(ClusterState state, NodeId node, IReadOnlyList<DataCopy> catalog)
    {
        var retired = catalog
            .Where(copy => copy.Node == node && copy.Role is CopyRole.Retired or CopyRole.Standby or CopyRole.History)
            .Where(IsGood)
            .Where(copy => AssignmentOfCopy(state, copy) is { } assignment && IsHomeUnavailable(state, assignment))
            .Where(copy => !catalog.Any(other => IsNewerElsewhere(state, other, copy)))
            .Select(copy => new LastCopy(copy.Instance!.Value, LastCopyKind.Retired));
        var present = catalog.Where(copy => copy.Node == node).Select(copy => copy.Instance).ToHashSet();
        return
        [
            .. LastCopiesOn(state, node)
                .Where(copy => present.Contains(copy.Instance))
                .Concat(retired)
                .DistinctBy(copy => copy.Instance),
        ];
    }

    /// <summary>
    /// Returns true if removing the node requires an explicit flag, because it stores the last copy of an instance's data.
    /// Returns false if the component was deleted, or if the node is unresponsive and its data cannot be saved anyway. The
    /// operator then gets only a warning.
    /// </summary>
    public static bool Refuses(ClusterState state, NodeId node, LastCopy copy) =>
        IsAnswering(state, node) && copy.Kind != LastCopyKind.Deleted;

    private static bool IsNewerElsewhere(ClusterState state, DataCopy other, DataCopy copy)
    {
        var isLostHome =
            other.Role == CopyRole.Home && AssignmentOfCopy(state, other) is { } assignment && HasLostHome(state, assignment);
        return other.Node != copy.Node
            && other.Instance?.First == copy.Instance?.First
            && IsGood(other)
            && !isLostHome
            && other.TimeMs >= copy.TimeMs;
    }

    private static LastCopy? LastCopyOn(ClusterState state, NodeId node, Assignment assignment)
    {
        if (assignment.Standby == node || assignment.History.PreviousStandby == node)
        {
            var hasOtherStandby = assignment.Standby == node && IsAnswering(state, assignment.History.PreviousStandby);
            return IsHomeUnavailable(state, assignment) && !hasOtherStandby
                ? new LastCopy(assignment.Instance, LastCopyKind.Standby)
                : null;
        }

        if (
            assignment.Node != node
            || assignment is not { Role: InstanceRole.Follower, HomeMade: true }
            || HasLostHome(state, assignment)
        )
        {
            return null;
        }

        var hasOtherReplica = state
            .Running.Assignments.CopiesOf(assignment.Instance)
            .Where(other => other.Instance != assignment.Instance && other.HomeMade && !IsHomeUnavailable(state, other))
            .Any(other => other.Role != InstanceRole.Follower || other.InSync || !assignment.InSync);
        return hasOtherReplica ? null : new LastCopy(assignment.Instance, LastCopyKind.Replica);
    }

    private static LastCopy? LastCopyOn(ClusterState state, NodeId node, OrphanedHome orphaned)
    {
        var isHomeUsable = IsAnswering(state, orphaned.Node) && orphaned.From == 0;
        if (orphaned.Node != node && (orphaned.Standby != node || isHomeUsable))
        {
            return null;
        }

        var component = state.Running.Components.GetValueOrDefault(orphaned.Instance.Component);
        var isFollower =
            !orphaned.WasPrimary && (orphaned.Instance != orphaned.Instance.First || HasOrphanedReplica(state, orphaned));
        if (isFollower || component is { Spec.OnEachNode: true } || state.Running.Assignments.CopiesOf(orphaned.Instance).Any())
        {
            return null;
        }

        return new LastCopy(orphaned.Instance, component is { Deleting: false } ? LastCopyKind.ScaledDown : LastCopyKind.Deleted);
    }
}
