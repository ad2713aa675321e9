using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Api;

/// <summary>What keeps running instances from starting again. A restart would only end them, so it is refused.</summary>
internal static class StartObstacles
{
    /// <param name="state">As new as every write that was acknowledged: a node says only later that it misses something.</param>
    /// <param name="component">Its name.</param>
    /// <param name="numbers">Of its instances; none for all.</param>
    /// <returns>A sentence; null when there is nothing.</returns>
    public static string? Of(ClusterState state, string component, IReadOnlyCollection<int> numbers) => state.Running.Assignments.Of(component)
        .Where(held => held.Wanted && (numbers.Count == 0 || numbers.Contains(held.Instance.Number)) && state.Running.StatusOf(held) is { State: InstanceState.Healthy or InstanceState.Unhealthy or InstanceState.Starting })
        .Select(held => Of(state, held) is { } problem ? $"{held.Instance} could not be started again, so nothing is restarted: {problem}" : null)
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
