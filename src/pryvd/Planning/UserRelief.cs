using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// Finds the instances whose users should move off a node that reports low CPU, memory or disk, and their destinations (S3).
/// </summary>
internal static class UserRelief
{
    /// <summary>Nodes with this score or less are rebalanced.</summary>
    public const int Short = 20;

    /// <summary>Only nodes with at least this score receive users, so that users are not moved back.</summary>
    public const int Good = 60;

    /// <param name="scoreOf">Returns a node's own score from 0 to 100, or null if it has not reported.</param>
    /// <param name="hooks">The hooks that a component must have.</param>
    /// <returns>The instances with users on such nodes, the worst node first.</returns>
    public static IReadOnlyList<ReliefOf> Plan(ClusterState state, Func<NodeId, int?> scoreOf, IReadOnlyList<string> hooks) =>
        [.. state.UserCounts.Keys.Select(state.Running.Assignments.ServingOf).OfType<Assignment>()
            .Where(held => scoreOf(held.Node) is <= Short && hooks.All(held.Spec.Hooks.ContainsKey))
            .OrderBy(held => scoreOf(held.Node)).ThenByDescending(held => state.UserCounts[held.Instance.First]).ThenBy(held => held.Instance)
            .Select(held => Of(state, held, scoreOf))];

    private static ReliefOf Of(ClusterState state, Assignment held, Func<NodeId, int?> scoreOf)
    {
        var target = state.Running.Assignments.Of(held.Instance.Component)
            .Where(other => other.Role != InstanceRole.Follower && other.Instance.Ordinal != held.Instance.Ordinal && Stays.Allows(state, held.Instance, other.Instance) && scoreOf(other.Node) is >= Good
                && state.Nodes.Find(other.Node) is { State: NodeState.Ready, Cordoned: false } node && RouteTable.IsServing(state, other, node))
            .OrderByDescending(other => scoreOf(other.Node)).ThenBy(other => state.UserCounts.GetValueOrDefault(other.Instance.First)).ThenBy(other => other.Instance).FirstOrDefault();
        var why = string.Create(CultureInfo.InvariantCulture, $"node {NameOf(state, held)} is short of resources: its score is {scoreOf(held.Node)} of 100");
        return target is null
            ? new ReliefOf(held.Instance.First, held.Node, null, string.Create(CultureInfo.InvariantCulture, $"{why}; no other node with {held.Instance.Component} has {Good} or more"))
            : new ReliefOf(held.Instance.First, held.Node, target.Instance.First, string.Create(CultureInfo.InvariantCulture, $"{why}; node {NameOf(state, target)} has {scoreOf(target.Node)}"));
    }

    private static string NameOf(ClusterState state, Assignment held) => state.Nodes.Find(held.Node)?.Name ?? held.Node.Value;
}

/// <param name="To">The destination of the instance's users, or null if no instance can take them.</param>
internal sealed record ReliefOf(InstanceId From, NodeId Node, InstanceId? To, string Reason);
