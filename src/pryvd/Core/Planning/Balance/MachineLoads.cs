using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>What the failure of one machine would take.</summary>
/// <param name="Projects">The projects that would be interrupted.</param>
/// <param name="Copies">The standbys and followers that would be lost.</param>
internal readonly record struct MachineLoad(int Projects, int Copies);

/// <summary>The score of the cluster's balance. Rebalancing and spreading both even it out.</summary>
internal static class MachineLoads
{
    /// <summary>Returns the load of each active node. A project whose database runs elsewhere counts on both nodes.</summary>
    public static Dictionary<NodeId, MachineLoad> Score(ClusterState state)
    {
        var projects = ServingGroup.All(state.Running).SelectMany(group => group.Nodes).CountBy(node => node).ToDictionary();
        var copies = state.Running.Assignments.All.Select(CopyNodeOf).OfType<NodeId>().CountBy(node => node).ToDictionary();
        return state.Nodes.Active.ToDictionary(
            node => node.Id,
            node => new MachineLoad(projects.GetValueOrDefault(node.Id), copies.GetValueOrDefault(node.Id))
        );
    }

    /// <summary>Returns the node of a follower, or that of an instance's standby.</summary>
    public static NodeId? CopyNodeOf(Assignment assignment) =>
        assignment.Role == InstanceRole.Follower ? assignment.Node : assignment.Standby;
}
