using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Api;

/// <summary>
/// Checks whether running instances would fail to start again. If so, a restart request is rejected, because it would leave the
/// instances stopped.
/// </summary>
internal static class StartObstacles
{
    /// <summary>Checks whether the instances can restart.</summary>
    /// <param name="state">An up-to-date cluster state. Node reports are not sufficient, because nodes report missing variables
    /// with a delay.</param>
    /// <param name="numbers">The instance numbers, or empty for all.</param>
    /// <returns>An error message, or null if the instances can restart.</returns>
    public static string? Find(ClusterState state, string component, IReadOnlyCollection<int> numbers) =>
        state
            .Running.Assignments.ForComponent(component)
            .Where(assignment =>
                assignment.Wanted
                && (numbers.Count == 0 || numbers.Contains(assignment.Instance.Number))
                && state.Running.StatusOf(assignment)
                    is { State: InstanceState.Healthy or InstanceState.Unhealthy or InstanceState.Starting }
            )
            .Select(assignment =>
                Find(state, assignment) is { } error
                    ? $"{assignment.Instance} would fail to start again, so nothing is restarted: {error}"
                    : null
            )
            .FirstOrDefault(error => error is not null);

    private static string? Find(ClusterState state, Assignment assignment) =>
        FindUnsetVariable(state, assignment)
        ?? (state.Running.StatusOf(assignment) is { Reason: StatusReason.CannotRestart } status ? status.Detail : null);

    private static string? FindUnsetVariable(ClusterState state, Assignment assignment)
    {
        var node = state.Nodes.Find(assignment.Node);
        return node is null
            ? null
            : ClusterVariables
                .KeysOf(assignment.Spec)
                .Where(key => VarResolution.Find(state, node.Name, node.Group, assignment.Instance.Component, key) is null)
                .Select(key => ClusterVariables.UnsetMessage(key, assignment.Instance.Component, node.Name))
                .FirstOrDefault();
    }
}
