using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Api;

/// <summary>
/// Finds reasons why running instances could not start again. A restart would only stop them, so it is rejected.
/// </summary>
internal static class StartObstacles
{
    /// <param name="state">Must include every acknowledged write, because a node reports a missing variable only later.</param>
    /// <param name="numbers">The instance numbers, or empty for all.</param>
    /// <returns>An error message, or null if the instances can restart.</returns>
    public static string? Of(ClusterState state, string component, IReadOnlyCollection<int> numbers) => state.Running.Assignments.Of(component)
        .Where(held => held.Wanted && (numbers.Count == 0 || numbers.Contains(held.Instance.Number)) && state.Running.StatusOf(held) is { State: InstanceState.Healthy or InstanceState.Unhealthy or InstanceState.Starting })
        .Select(held => Of(state, held) is { } problem ? $"{held.Instance} would fail to start again, so nothing is restarted: {problem}" : null)
        .FirstOrDefault(problem => problem is not null);

    private static string? Of(ClusterState state, Assignment held) => Unset(state, held)
        ?? (state.Running.StatusOf(held) is { Note: StatusNote.CannotRestart } status ? status.Detail : null);

    private static string? Unset(ClusterState state, Assignment held)
    {
        var node = state.Nodes.Find(held.Node);
        return node is null ? null : ClusterVariables.KeysOf(held.Spec)
            .Where(key => VarResolution.Find(state.Vars, node.Name, node.Group, held.Instance.Component, key) is null)
            .Select(key => ClusterVariables.Unset(key, held.Instance.Component, node.Name)).FirstOrDefault();
    }
}
