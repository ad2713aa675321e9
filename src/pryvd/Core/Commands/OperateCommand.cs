using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>
/// Applies an operator's action, such as a cordon or drain, to a node. The action stays in effect even if the node becomes
/// unresponsive and returns. Actions are idempotent, so scripts can repeat them.
/// </summary>
internal static class OperateCommand
{
    /// <summary>A job that is working on the node leaves it in the state that the operator has now asked for.</summary>
    public static CommandReply ApplyForOperator(StateTransaction transaction, OperateNode command)
    {
        var reply = Apply(transaction, command);
        if (
            reply.Code != ReplyCodes.Ok
            || command.Action == NodeActions.Cordon
            || transaction.State.Cluster!.ClusterVersion < FeatureVersions.OverlappingOperations
        )
        {
            return reply;
        }

        transaction.FindActive(command.Node, out var node);
        var jobs = transaction.State.Jobs.Values.Where(job =>
            job.IsOpen && job.Get(Job.Node) == node.Name && job.Get(Job.NodeStateBefore).Length > 0
        );
        foreach (var job in jobs.Where(job => job.Get(Job.NodeStateBefore) != command.Action).ToList())
        {
            transaction.Put(Tables.Jobs, job.With(Job.NodeStateBefore, command.Action) with { Changed = transaction.Index });
        }

        return reply;
    }

    public static CommandReply Apply(StateTransaction transaction, OperateNode command)
    {
        if (transaction.FindActive(command.Node, out var node) is { } rejection)
        {
            return rejection;
        }

        return command.Action switch
        {
            NodeActions.Cordon => Put(transaction, node, node with { Cordoned = true }),
            NodeActions.Drain => SetTargetState(transaction, node, NodeState.Draining),
            NodeActions.Maintenance => SetTargetState(transaction, node, NodeState.Maintenance),
            NodeActions.Restore => Restore(transaction, node),
            _ => Reply.Invalid(
                $"'{Clip.To(command.Action, 32)}' is not a valid node action; expected one of {string.Join(", ", NodeActions.All)}"
            ),
        };
    }

    /// <summary>
    /// Ends maintenance, draining and cordons: the node accepts new instances again, and failure detection applies to it again.
    /// </summary>
    private static CommandReply Restore(StateTransaction transaction, Node node)
    {
        var uncordoned = node with { Cordoned = false };
        return (node.IsUnresponsive ? node.PreviousState : node.State) switch
        {
            NodeState.Draining or NodeState.Maintenance => SetTargetState(transaction, uncordoned, NodeState.Ready, node),
            NodeState.Decommissioning => InvalidTransition(node, NodeState.Ready),
            _ => Put(transaction, node, uncordoned),
        };
    }

    private static CommandReply SetTargetState(StateTransaction transaction, Node node, NodeState to, Node? before = null)
    {
        if (node.IsUnresponsive)
        {
            return node.PreviousState == NodeState.Decommissioning
                ? InvalidTransition(node, to)
                : Put(transaction, before ?? node, node with { PreviousState = to });
        }

        return node.State != to && !NodeLifecycle.Allows(node.State, to)
            ? InvalidTransition(node, to)
            : Put(transaction, before ?? node, node.State == to ? node : node.WithState(to));
    }

    private static CommandReply Put(StateTransaction transaction, Node before, Node node) =>
        node == before
            ? Reply.Ok(before)
            : Reply.Ok(transaction.Change(before, node, node.State == before.State ? "node.changed" : "node.state"));

    private static CommandReply InvalidTransition(Node node, NodeState to)
    {
        var now = node.PreviousState is { } before ? $"{node.State.Word()}, and was {before.Word()} before" : node.State.Word();
        return Reply.Conflict(
            $"node {node.Name} is {now}, so it cannot become {to.Word()}; nothing was changed. 'pryvd node show {node.Name}' shows its history"
        );
    }
}
