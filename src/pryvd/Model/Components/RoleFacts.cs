using System.Globalization;

namespace Pryvd.Model.Components;

/// <summary>The information that a replica needs about its role, taken from one version of the state.</summary>
/// <param name="Primary">Null if there is currently no primary.</param>
public sealed record RoleFacts(InstanceRole Role, PrimaryFacts? Primary)
{
    /// <summary>
    /// Changes exactly when the running process must be notified. Empty if the process should continue unchanged.
    /// </summary>
    public string Mark
    {
        get
        {
            if (Role == InstanceRole.Primary)
            {
                return Role.Word();
            }

            return Primary is null ? "" : $"{Role.Word()} of {Primary.Mark}";
        }
    }

    /// <summary>Returns true if the role that was last passed to the process is follower.</summary>
    public static bool IsFollowing(string? mark) => mark?.StartsWith(InstanceRole.Follower.Word(), StringComparison.Ordinal) == true;

    /// <summary>Returns null for an instance without replicas.</summary>
    public static RoleFacts? Of(ClusterState state, Assignment order)
    {
        if (order.Role == InstanceRole.Alone)
        {
            return null;
        }

        order = order.Whole ?? order;

        // The state may be newer than the assignment, and this copy may already be the primary. A new assignment will follow in
        // that case.
        var primary = order.Role == InstanceRole.Primary ? order : state.Running.Assignments.PrimaryOf(order.Instance);
        var node = primary is null || (primary.Instance == order.Instance && order.Role == InstanceRole.Follower) ? null : state.Nodes.Find(primary.Node);
        return new RoleFacts(order.Role, node is null ? null : new PrimaryFacts(primary!.Instance, node.Name, node.Host, primary.Ports, primary.Generation, RouteTable.IsServing(state, primary, node)));
    }

    public bool SaysAs(RoleFacts? other) => other is not null && Mark == other.Mark && Primary?.IsServing == other.Primary?.IsServing;
}

/// <summary>Describes the primary, the copy that accepts writes.</summary>
/// <param name="Node">Name of the primary's node.</param>
/// <param name="Address">Host of that node, without the port.</param>
/// <param name="IsServing">Whether the primary is healthy, as far as the cluster knows.</param>
public sealed record PrimaryFacts(InstanceId Instance, string Node, string Address, IReadOnlyDictionary<string, int> Ports, long Generation, bool IsServing)
{
    public string Mark => string.Create(
        CultureInfo.InvariantCulture, $"{Instance} {Generation} {Address} {string.Join(' ', Ports.OrderBy(port => port.Key, StringComparer.Ordinal).Select(port => $"{port.Key}={port.Value}"))}");
}
