using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>Plans moves of users away from nodes that are low on CPU, memory or disk space.</summary>
internal static class UserRebalancePlanner
{
    /// <summary>Users are moved off a node when its score for free resources is at most this value.</summary>
    public const int LowScore = 20;

    /// <summary>
    /// Users are moved only to nodes with at least this score for free resources, so that they are not moved back and forth.
    /// </summary>
    public const int GoodScore = 60;

    /// <summary>Chooses a destination for the users of each instance on an overloaded node.</summary>
    /// <param name="scoreOf">Returns the resource score that a node reported, from 0 to 100, or null if there is no
    /// report.</param>
    /// <param name="hooks">The hooks that a component must define.</param>
    /// <returns>One entry per affected instance, lowest node score first.</returns>
    public static IReadOnlyList<UserRebalance> Plan(
        ClusterState state,
        Func<NodeId, int?> scoreOf,
        IReadOnlyList<string> hooks
    ) =>
        [
            .. state
                .UserCounts.Keys.Select(state.Running.Assignments.ServingOf)
                .OfType<Assignment>()
                .Where(assignment => scoreOf(assignment.Node) is <= LowScore && hooks.All(assignment.Spec.Hooks.ContainsKey))
                .OrderBy(assignment => scoreOf(assignment.Node))
                .ThenByDescending(assignment => state.UserCounts[assignment.Instance.First])
                .ThenBy(assignment => assignment.Instance)
                .Select(assignment => ChooseTarget(state, assignment, scoreOf)),
        ];

    private static UserRebalance ChooseTarget(ClusterState state, Assignment assignment, Func<NodeId, int?> scoreOf)
    {
        var target = state
            .Running.Assignments.ForComponent(assignment.Instance.Component)
            .Where(other =>
                other.Role != InstanceRole.Follower
                && other.Instance.Ordinal != assignment.Instance.Ordinal
                && DataResidency.Allows(state, assignment.Instance, other.Instance)
                && scoreOf(other.Node) is >= GoodScore
                && state.Nodes.Find(other.Node) is { State: NodeState.Ready, Cordoned: false } node
                && RouteTable.IsServing(state, other, node)
            )
            .OrderByDescending(other => scoreOf(other.Node))
            .ThenBy(other => state.UserCounts.GetValueOrDefault(other.Instance.First))
            .ThenBy(other => other.Instance)
            .FirstOrDefault();
        var reason = string.Create(
            CultureInfo.InvariantCulture,
            $"node {NameOf(state, assignment)} is short of resources: its score is {scoreOf(assignment.Node)} of 100"
        );
        return target is null
            ? new UserRebalance(
                assignment.Instance.First,
                assignment.Node,
                null,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{reason}; no other node with {assignment.Instance.Component} has a score of {GoodScore} or more"
                )
            )
            : new UserRebalance(
                assignment.Instance.First,
                assignment.Node,
                target.Instance.First,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{reason}; node {NameOf(state, target)} has a score of {scoreOf(target.Node)}"
                )
            );
    }

    private static string NameOf(ClusterState state, Assignment assignment) =>
        state.Nodes.Find(assignment.Node)?.Name ?? assignment.Node.Value;
}

/// <summary>A proposed move of users away from an overloaded node.</summary>
/// <param name="To">The destination instance, or null if no instance can accept the users.</param>
internal sealed record UserRebalance(InstanceId From, NodeId Node, InstanceId? To, string Reason);
