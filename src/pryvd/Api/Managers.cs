using Pryvd.Model;

namespace Pryvd.Api;

/// <summary>
/// Ensures that enough managers remain to act as voters. With too few, the next failure would block all writes.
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
                    ? $"Node {node.Name} is the only manager, and the cluster cannot work without a manager. Make another node a manager first: 'pryvd node tag NAME duty.manager=yes'."
                    : $"Node {node.Name} is one of {managers} managers, and {Voters(managers, state)} voters are needed for the cluster to survive the loss of one. Make another node a manager first: 'pryvd node tag NAME duty.manager=yes'."
            );
        }
    }

    private static bool IsManager(Node node) =>
        node.State != NodeState.Decommissioning && node.Role != NodeRole.Observer && node.Has(Duty.Manager);

    /// <summary>Returns how many of the managers can vote. Autopilot requires an odd number.</summary>
    private static int Voters(int managers, ClusterState state) =>
        Math.Min(state.Settings.Voters, managers - (managers % 2 == 0 ? 1 : 0));
}
