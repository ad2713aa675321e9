using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Finds the machines that have most of a mirrored instance's data, and are or were away. Such a machine catches up on the changes
/// alone, while any other must receive everything.
/// </summary>
internal static class ReturningCopies
{
    private static readonly TimeSpan ReturnTimeout = TimeSpan.FromMinutes(10);

    /// <summary>Whether the node has left as planned, and has not been silent for too long.</summary>
    public static bool IsExpectedBack(PlanInput input, Assignment assignment, Node node) =>
        assignment.History.Sync.IsMirrored
        && node is { State: not NodeState.Decommissioning, StateOnReturn: not NodeState.Decommissioning }
        && (
            RollJob.IsUpdating(input.State, node)
            || node is { MayHaveShutDown: true, StateOnReturn: NodeState.Ready }
            || Standbys.StaysWhileDrained(assignment, node)
        )
        && !IsAwayTooLong(input, node);

    public static bool IsAwayTooLong(PlanInput input, Node node) => input.View.SilenceOf(node.Id, input.Now) >= ReturnTimeout;

    /// <summary>Whether the node is out of service, but runs and has a copy that can continue as the standby.</summary>
    public static bool IsDrainedWithCopy(PlanInput input, Assignment assignment, Node node) =>
        node.State is NodeState.Draining or NodeState.Maintenance
        && Standbys.StaysWhileDrained(assignment, node)
        && input.View.Find(node.Id) is not null
        && input.View.SilenceOf(node.Id, input.Now) < input.Timing.Suspect
        && (node.Id == assignment.History.PreviousStandby || node.Id == CopyPolicy.FindFormerHome(input.State, assignment)?.Id);

    /// <summary>Returns the former home for which an instance without a standby waits, or null.</summary>
    public static Node? FindAwaited(PlanInput input, Assignment assignment) =>
        assignment.Standby is null
        && CopyPolicy.FindFormerHome(input.State, assignment) is { } former
        && IsExpectedBack(input, assignment, former)
        && !IsDrainedWithCopy(input, assignment, former)
            ? former
            : null;

    /// <summary>
    /// Returns the previous standby or the former home if the standby is still being filled, and that node has come back since
    /// the standby was chosen. A node that was passed over for another reason has not changed since.
    /// </summary>
    public static NodeId? FindReturned(PlanInput input, Assignment assignment)
    {
        var history = assignment.History;
        var isBeingFilled =
            assignment.Standby is { } standby
            && history.Sync is { IsMirrored: true, InSync: false }
            && input.View.Find(standby) is not null
            && input.StandbyOf(assignment) is not { IsComplete: true };
        if (!isBeingFilled || CopyPolicy.IsHomeUnavailable(input.State, assignment))
        {
            return null;
        }

        Node?[] candidates =
        [
            CopyPolicy.FindFormerHome(input.State, assignment),
            history.PreviousStandby is { } previous ? input.State.Nodes.Find(previous) : null,
        ];
        return candidates
            .LastOrDefault(node =>
                node is not null
                && (node.State == NodeState.Ready || IsDrainedWithCopy(input, assignment, node))
                && node.Id != assignment.Standby
                && node.Changed.Value > history.StandbyTerm
            )
            ?.Id;
    }
}
