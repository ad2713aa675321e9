using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>Finds the projects that are down while a machine reboots, although it was drained first.</summary>
internal static class RebootOutages
{
    public static IEnumerable<string> Find(ClusterState state)
    {
        var workers = state
            .Nodes.Active.Where(node => node is { Role: not NodeRole.Witness, Cordoned: false } && node.Has(Duty.Worker))
            .Select(node => new NodeSlot(node, null, node.EffectiveTags, null))
            .ToList();
        return state
            .Running.Assignments.All.Where(assignment =>
                assignment is { Wanted: true, Spec: { Schedule: null, Cloned: null } }
                && !RunOnce.AppliesTo(assignment.Spec)
                && !HasPeer(state, assignment)
                && !CanLeave(assignment, workers)
            )
            .Select(assignment => assignment.Spec.ProjectName)
            .Distinct()
            .Order(StringComparer.Ordinal);
    }

    /// <summary>Instances with data of their own cannot serve for each other.</summary>
    private static bool HasPeer(ClusterState state, Assignment assignment) =>
        (assignment.Spec is { IsReplicated: true } or { KeepsData: false } or { OnEachNode: true })
        && state.Running.Assignments.ForComponent(assignment.Instance.Component).Any(other => other.Node != assignment.Node);

    private static bool CanLeave(Assignment assignment, List<NodeSlot> workers) =>
        (assignment.Spec.MayRunElsewhere || DrainMoves.MovesWithData(assignment))
        && workers.Exists(slot => slot.Node.Id != assignment.Node && Obstacle.FindInTags(slot, assignment.Spec) is null);
}
