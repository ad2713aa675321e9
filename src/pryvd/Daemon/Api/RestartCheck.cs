using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Api;

/// <summary>Checks a request for a restart before anything is stopped.</summary>
internal static class RestartCheck
{
    /// <summary>How long the restart of one instance waits for the other instances at most.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(5);

    public static string Refusal(StopHold hold) =>
        $"Nothing was restarted: {hold.Reason.TrimEnd('.')}. --force restarts the project anyway.";

    /// <summary>Returns why a running instance would not start again, or null.</summary>
    /// <param name="state">An up-to-date state, because nodes report missing variables with a delay.</param>
    public static string? FindStartError(ClusterState state, ChangeComponent command) =>
        (
            from assignment in Selected(state, command)
            where
                state.Running.StatusOf(assignment)?.State
                    is InstanceState.Healthy
                        or InstanceState.Unhealthy
                        or InstanceState.Starting
            let error = state.Nodes.Find(assignment.Node) is { } node ? StartErrors.Find(state, assignment, node) : null
            where error is not null
            select $"{assignment.DisplayName} would fail to start again, so nothing is restarted: {error}"
        ).FirstOrDefault();

    /// <summary>Returns why the budget does not allow the restart of single instances, or null.</summary>
    public static StopHold? FindHold(ClusterState state, ChangeComponent command) =>
        command.Restart.Count == 0
            ? null
            : Selected(state, command)
                .Select(assignment => new StopBudget(state, state.TimeMs).FindHold(assignment, StopKind.Interruption))
                .FirstOrDefault(hold => hold is not null);

    private static IEnumerable<Assignment> Selected(ClusterState state, ChangeComponent command) =>
        state
            .Running.Assignments.ForComponent(command.Name)
            .Where(assignment =>
                assignment.Wanted && (command.Restart.Count == 0 || command.Restart.Contains(assignment.Instance.Number))
            );
}
