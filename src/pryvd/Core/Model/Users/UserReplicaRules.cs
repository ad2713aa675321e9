using Pryvd.Model.Components;

namespace Pryvd.Model.Users;

/// <summary>Decides what the replicas of a user's data may be used for.</summary>
internal static class UserReplicaRules
{
    public static bool IsServing(ClusterState state, InstanceId instance) =>
        state.Running.Assignments.ServingOf(instance) is { } assignment
        && state.Nodes.Find(assignment.Node) is { } node
        && RouteTable.IsServing(state, assignment, node);

    /// <summary>
    /// Whether the route leads to the replica of each user. If the component has followers, it leads to those of the user's
    /// instance instead.
    /// </summary>
    public static bool IsRouteToReplicas(ComponentSpec spec, RouteSpec route) =>
        route is { ToFollowers: true, Path: "", IsPrivate: false } && !spec.IsReplicated && HostPattern.IsPerUser(route.Host);

    /// <summary>
    /// Returns the instance that answers on such a route: a running replica, preferably one of all data, or else the user's own.
    /// </summary>
    public static InstanceId ReadFrom(ClusterState state, InstanceId home, string key) =>
        state
            .UserReplicas.ForUser(home.Component, key)
            .Where(replica => IsServing(state, replica.Instance))
            .MinBy(replica => (replica.Part.Length > 0, replica.To))
            ?.Instance
        ?? home;

    /// <summary>
    /// Whether replicas may have taken over for users of the instance while its node was away. The homes of users are not in the
    /// state, so the replicas of the component's other users count too.
    /// </summary>
    public static bool MayBeTakenOver(ClusterState state, InstanceId instance) =>
        state.UserCounts.GetValueOrDefault(instance.First) > 0
        && state.UserReplicas.Exists(replica =>
            replica.Component == instance.Component && replica.To != instance.Ordinal && replica.Part.Length == 0
        );

    /// <summary>Returns the replicas that may be all that is left of the user's data, because the user's instance is down.</summary>
    public static IReadOnlyList<UserReplica> LastCopies(ClusterState state, User user) =>
        IsServing(state, user.Instance) ? [] : state.UserReplicas.ForUser(user.Component, user.Key);
}
