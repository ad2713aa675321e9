using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>Finds out whether a running instance would start again, so that it is not stopped in vain.</summary>
internal static class StartErrors
{
    /// <summary>Returns why the instance would not start on the node, or null.</summary>
    /// <param name="version">The version that it would get, or null for the one that it has.</param>
    public static string? Find(ClusterState state, Assignment assignment, Node node, Component? version = null)
    {
        var spec = version?.Spec ?? assignment.Spec;
        if (UnsetVariables.Unset(state, node, spec.Name, UnsetVariables.KeysOf(spec)) is [var key, ..])
        {
            return ClusterVariables.UnsetMessage(key, spec.Name, node.Name);
        }

        // The node has tried to render the files of the version that it runs.
        var isSame = version is null || version.RunVersion == assignment.RunVersion;
        return isSame && state.Running.StatusOf(assignment) is { Reason: StatusReason.CannotRestart } status
            ? status.Detail
            : null;
    }

    /// <summary>Returns why a serving instance must not be stopped to run on another node, or null.</summary>
    /// <param name="destination">Null for any ready node.</param>
    public static StopHold? FindForMove(ClusterState state, Assignment assignment, Node? destination, Component? version = null)
    {
        if (!state.Running.IsServing(assignment) || StopBudget.IsEvicted(state, assignment))
        {
            return null;
        }

        var nodes = destination is null
            ? state.Nodes.Active.Where(other => other.State == NodeState.Ready && other.Id != assignment.Node)
            : [destination];
        string? first = null;
        foreach (var node in nodes)
        {
            if (Find(state, assignment, node, version) is not { } error)
            {
                return null;
            }

            first ??= error;
        }

        return first is null
            ? null
            : new StopHold($"{assignment.DisplayName} would not start again: {first}", NeedsOperator: true);
    }
}
