using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Says whether a serving instance may be stopped for a move. It must be able to start again, and the other instances of its
/// component must serve, because the last one that moved may have failed on its new node.
/// </summary>
internal static class MoveHolds
{
    /// <param name="destination">The node on which the instance would start, or null for any ready node.</param>
    /// <returns>Null if the instance may be stopped.</returns>
    public static MoveHold? Find(ClusterState state, Assignment assignment, Node? destination)
    {
        if (
            !state.Running.IsServing(assignment)
            || state.Nodes.Find(assignment.Node) is not { State: not NodeState.Decommissioning } node
            || DrainJob.FindRunning(state, node)?.Get(DrainJob.Force) == true
        )
        {
            return null;
        }

        var destinations = destination is null
            ? state.Nodes.Active.Where(other => other.State == NodeState.Ready && other.Id != node.Id)
            : [destination];
        return FindStartError(state, assignment, destinations) is { } error
            ? new MoveHold($"{assignment.Instance} would not start again: {error}", NeedsOperator: true, IsOwn: true)
            : FindOtherInstance(state, assignment);
    }

    /// <summary>Returns null if the instance can start on one of the nodes, or if there is no node.</summary>
    private static string? FindStartError(ClusterState state, Assignment assignment, IEnumerable<Node> nodes)
    {
        var (component, keys) = (assignment.Instance.Component, UnsetVariables.KeysOf(assignment.Spec));
        string? error = null;
        foreach (var node in nodes)
        {
            if (UnsetVariables.Unset(state, node, component, keys) is not [var key, ..])
            {
                return state.Running.StatusOf(assignment) is { Reason: StatusReason.CannotRestart } status ? status.Detail : null;
            }

            error ??= ClusterVariables.UnsetMessage(key, component, node.Name);
        }

        return error;
    }

    /// <summary>An instance that waits for an unresponsive node holds nothing back, because no move has caused that.</summary>
    private static MoveHold? FindOtherInstance(ClusterState state, Assignment assignment) =>
        state
            .Running.Assignments.ForComponent(assignment.Instance.Component)
            .Where(other =>
                other.Wanted
                && state.Nodes.Find(other.Node) is { IsUnresponsive: false, IsRemoved: false, State: not NodeState.Maintenance }
            )
            .Select(other => HoldBy(state, other))
            .OfType<MoveHold>()
            .MaxBy(hold => hold.NeedsOperator);

    private static MoveHold? HoldBy(ClusterState state, Assignment other)
    {
        var status = state.Running.StatusOf(other);
        if (status?.State == InstanceState.Healthy || RunOnce.IsDone(other, status))
        {
            return null;
        }

        if (
            status?.State
            is not (InstanceState.Failed or InstanceState.CrashLoop or InstanceState.GaveUp or InstanceState.DataLost)
        )
        {
            return new MoveHold(
                $"one instance at a time, so this one waits for {other.Instance}",
                NeedsOperator: false,
                IsOwn: false
            );
        }

        var detail = status.Detail.Length > 0 ? status.Detail : status.State.Word();
        return new MoveHold(
            $"{other.Instance} does not serve on node {state.Nodes.Find(other.Node)!.Name}: {detail}",
            NeedsOperator: true,
            IsOwn: false
        );
    }
}
