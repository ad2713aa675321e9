using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;

namespace Pryvd.Operations;

/// <summary>Says whether the cluster may change itself while no operator watches. Each function returns null if it may.</summary>
internal static class MaintenanceHealth
{
    public static string? FindObstacleToStart(Job run, StepInput input) =>
        FindObstacle(input) ?? FindOtherJob(input.State, run) ?? FindCriticalAlert(input.State);

    public static string? FindObstacle(StepInput input) =>
        FindUnreadyNode(input) ?? ClusterHealth.FindUnhealthyComponent(input) ?? FindUnsynced(input);

    private static string? FindUnsynced(StepInput input) =>
        input.State.Running.Assignments.All.FirstOrDefault(assignment => assignment.Wanted && !IsInSync(input, assignment)) switch
        {
            null => null,
            { Role: InstanceRole.Follower } follower => $"waiting until {follower.DisplayName} has caught up with its primary",
            var other => $"waiting until the standby of {other.DisplayName} is in sync",
        };

    private static bool IsInSync(StepInput input, Assignment assignment)
    {
        if (assignment.Role == InstanceRole.Follower)
        {
            return DrillPlan.IsReadyFollower(input.State, assignment);
        }

        // A mirror that may run ahead of a distant standby is never recorded as in sync.
        if (assignment.History.Sync.IsMirrored && !Standbys.MayRunAhead(assignment.Spec))
        {
            return assignment.History.Sync.InSync
                || (assignment.Standby is null && CopyPolicy.FindFormerHome(input.State, assignment) is null);
        }

        return assignment.Standby is null || input.StandbyOf(assignment) is { IsComplete: true };
    }

    private static string? FindUnreadyNode(StepInput input) =>
        input.State.Nodes.Active.FirstOrDefault(node =>
            node is not { State: NodeState.Ready, Condition: null } || !input.IsResponsive(node.Id)
        ) switch
        {
            null => null,
            { State: not NodeState.Ready } node => $"waiting until {node.Name} is ready; its state is {node.State.Word()}",
            { Condition: not null } node => $"waiting until the disk of {node.Name} is healthy",
            var node => $"waiting for an answer from {node.Name}",
        };

    private static string? FindOtherJob(ClusterState state, Job run) =>
        state.Jobs.Values.FirstOrDefault(job => job.IsOpen && job.Id != run.Id && !UserMoveJob.OnlyKeepsOldCopy(job)) is { } other
            ? $"waiting until job {other.Id} ({other.Kind}) has ended"
            : null;

    /// <summary>A protection that was never set up is no reason to leave machines unpatched.</summary>
    private static string? FindCriticalAlert(ClusterState state) =>
        state.Incidents.Values.FirstOrDefault(incident =>
            incident is { IsOpen: true, IsCritical: true } && !AcceptedAlerts.Codes.Contains(incident.Code)
        )
            is { } alert
            ? $"waiting until the alert {alert.Code} of {Notice.SubjectOf(alert.Key)} has ended"
            : null;
}
