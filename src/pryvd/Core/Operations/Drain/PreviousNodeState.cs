using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>Saves a node's operator-set state before a job changes it, and restores that state after the job.</summary>
internal static class PreviousNodeState
{
    /// <summary>Returns the node's state or, if the node is unresponsive, the state that it will return to.</summary>
    public static NodeState Desired(Node node) => (node.IsUnresponsive ? node.PreviousState : node.State) ?? NodeState.Ready;

    /// <summary>Returns the node's desired state as text, so that <see cref="Restore"/> can set it again later.</summary>
    public static string Capture(Node node) =>
        Desired(node) switch
        {
            NodeState.Draining => NodeActions.Drain,
            NodeState.Maintenance => NodeActions.Maintenance,
            _ => node.Cordoned ? NodeActions.Cordon : NodeActions.Restore,
        };

    /// <summary>Returns the actions that put the node back into its state from before the job. A cordon stays as it is now.</summary>
    public static IReadOnlyList<JobNodeAction> Restore(Node node, string before)
    {
        List<string> actions = [NodeActions.Restore];
        actions.AddRange(before is NodeActions.Drain or NodeActions.Maintenance ? [before] : []);
        if (actions[^1] == Capture(node with { Cordoned = false }))
        {
            return [];
        }

        actions.AddRange(node.Cordoned ? [NodeActions.Cordon] : []);
        return actions.ConvertAll(action => new JobNodeAction(node.Name, action));
    }
}
