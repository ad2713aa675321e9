using System.Globalization;
using Pryvd.Model.Networking;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Components;

/// <summary>A replica's role and its current primary, both read from the same version of the cluster state.</summary>
/// <param name="Primary">Null if there is currently no primary.</param>
public sealed record RoleInfo(InstanceRole Role, PrimaryInfo? Primary)
{
    /// <summary>The detail in the status of a replica that is being promoted.</summary>
    public const string PromotionDetail = "becomes the primary";

    /// <summary>
    /// Describes the replica's role and its primary, to detect changes. The running process must be notified when this string
    /// changes. It is empty for a follower without a primary, whose process is left as it is.
    /// </summary>
    public string Fingerprint
    {
        get
        {
            if (Role == InstanceRole.Primary)
            {
                return Role.Word();
            }

            return Primary is null ? "" : $"{Role.Word()} of {Primary.Fingerprint}";
        }
    }

    /// <summary>Whether the process of a primary may still be the follower that it was, and would refuse writes.</summary>
    public static bool AwaitsPromotion(ComponentTables running, Assignment assignment) =>
        assignment.Role == InstanceRole.Primary
        && running.StatusOf(assignment) switch
        {
            null or { State: InstanceState.Pending } => true,
            var status => status.Reason == StatusReason.Promoting,
        };

    /// <summary>Whether the process was last told that it is a follower replica.</summary>
    public static bool IsFollowing(string? fingerprint) =>
        fingerprint?.StartsWith(InstanceRole.Follower.Word(), StringComparison.Ordinal) == true;

    /// <summary>Returns the replica's role and its current primary, or null if the instance is not replicated.</summary>
    public static RoleInfo? From(ClusterState state, Assignment assignment)
    {
        if (assignment.Role == InstanceRole.Alone)
        {
            return null;
        }

        assignment = assignment.Parent ?? assignment;

        // The cluster state may be newer than this assignment and may already list this replica as the primary. In that case the
        // replica will soon get a new assignment.
        var primary =
            assignment.Role == InstanceRole.Primary ? assignment : state.Running.Assignments.PrimaryOf(assignment.Instance);
        var node =
            primary is null || (primary.Instance == assignment.Instance && assignment.Role == InstanceRole.Follower)
                ? null
                : state.Nodes.Find(primary.Node);
        return new RoleInfo(
            assignment.Role,
            node is null
                ? null
                : new PrimaryInfo(
                    primary!.Instance,
                    node.Name,
                    HostOf(state, primary, node),
                    primary.Ports,
                    primary.Generation,
                    RouteTable.IsServing(state, primary, node)
                )
        );
    }

    /// <summary>A separate part publishes no port for replication, so its followers connect to the container.</summary>
    private static string HostOf(ClusterState state, Assignment primary, Node node) =>
        primary.Spec.Kind == MemberKind.Database
        && state.AddressOf(AddressKeys.Container(primary, primary.Spec.Parts[0].Name)) is { } address
            ? address.ToString()
            : state.InstanceHostOf(node);

    public bool IsEquivalentTo(RoleInfo? other) =>
        other is not null && Fingerprint == other.Fingerprint && Primary?.IsServing == other.Primary?.IsServing;
}

/// <summary>Describes the primary replica, which accepts writes.</summary>
/// <param name="Node">Name of the primary's node.</param>
/// <param name="Address">Host of the primary's node, without the port.</param>
/// <param name="IsServing">Whether the primary is healthy, as far as the cluster knows.</param>
public sealed record PrimaryInfo(
    InstanceId Instance,
    string Node,
    string Address,
    IReadOnlyDictionary<string, int> Ports,
    long Generation,
    bool IsServing
)
{
    public string Fingerprint =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Instance} {Generation} {Address} "
                + $"{string.Join(' ', Ports.OrderBy(port => port.Key, StringComparer.Ordinal).Select(port => $"{port.Key}={port.Value}"))}"
        );
}
