using Pryvd.Model.Components;

namespace Pryvd.Model.Users;

/// <summary>Decides what the replicas of a user's data may be used for.</summary>
internal static class UserReplicaRules
{
    public static bool IsServing(ClusterState state, InstanceId instance) =>
        state.Running.Assignments.ServingOf(instance) is { } assignment
        && state.Nodes.Find(assignment.Node) is { } node
        && RouteTable.IsServing(state, assignment, node);

    /// <summary>Returns the replicas that may be all that is left of the user's data, because the user's instance is down.</summary>
    public static IReadOnlyList<UserReplica> LastCopies(ClusterState state, User user) =>
        IsServing(state, user.Instance) ? [] : state.UserReplicas.ForUser(user.Component, user.Key);
}
