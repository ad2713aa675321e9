using Pryvd.Model;

namespace Pryvd.Api;

/// <summary>
/// Ensures that enough manager nodes remain to act as Raft voters. With too few voters, the next failure would block all writes.
/// </summary>
internal static class Managers
{
    /// <summary>Rejects a tag change that would leave too few manager nodes.</summary>
    /// <param name="name">Name or id of the node.</param>
    /// <param name="change">Maps the node's current cluster-assigned tags to its new tags.</param>
    public static void RequireEnough(ClusterState state, string name, Func<TagSet, TagSet> change)
    {
        if (
            state.Nodes.Find(name) is not { IsRemoved: false } node
            || !IsManager(node)
            || IsManager(node with { Tags = change(node.Tags) })
        )
        {
            return;
        }

        var managers = state.Nodes.Active.Count(IsManager);
        if (Voters(managers - 1, state) < Voters(managers, state))
        {
            throw Rpc.Errors.Conflict(
                managers == 1
                    ? $"Node {node.Name} is the only manager, and the cluster cannot work without a manager. Make "
                        + "another node a manager first: 'pryvd node tag NAME duty.manager=yes'."
                    : $"Node {node.Name} is one of {managers} managers, and the cluster needs {Voters(managers, state)} "
                        + "voters to survive the loss of a node. Make another node a manager first: "
                        + "'pryvd node tag NAME duty.manager=yes'."
            );
        }
    }

    private static bool IsManager(Node node) =>
        node.State != NodeState.Decommissioning && node.Role != NodeRole.Observer && node.Has(Duty.Manager);

    /// <summary>
    /// Returns the number of voters for the given number of manager nodes. Automatic voter management requires an odd number.
    /// </summary>
    private static int Voters(int managers, ClusterState state) =>
        Math.Min(state.Settings.Voters, managers - (managers % 2 == 0 ? 1 : 0));
}
