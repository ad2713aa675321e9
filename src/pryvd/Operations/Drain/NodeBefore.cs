using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>Records the state that an operator had set for a node before a job, and restores it afterwards.</summary>
internal static class NodeBefore
{
    /// <summary>Returns the node's state or, if the node is unresponsive, the state that it will return to.</summary>
    public static NodeState Wanted(Node node) => (node.IsSilent ? node.Before : node.State) ?? NodeState.Ready;

    /// <summary>Returns the node's desired state in the form that <see cref="Restore"/> reads.</summary>
    public static string Of(Node node) => Wanted(node) switch
    {
        NodeState.Draining => NodeActions.Drain,
        NodeState.Maintenance => NodeActions.Maintenance,
        _ => node.Cordoned ? NodeActions.Cordon : NodeActions.Restore,
    };

    /// <summary>Returns the changes that put the node back into the state it had before the job.</summary>
    public static IReadOnlyList<NodeWish> Restore(Node node, string before)
    {
        if (before == Of(node))
        {
            return [];
        }

        return before == NodeActions.Restore ? [new(node.Name, before)] : [new(node.Name, NodeActions.Restore), new(node.Name, before)];
    }
}
