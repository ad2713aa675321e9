using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;

namespace Pryvd.Api;

/// <summary>Builds alerts for instances and nodes that have not failed outright, but do not work as they should.</summary>
internal static class DegradedServiceAlerts
{
    /// <summary>Grace period before failed checks or missed reports raise an alert, because brief failures are normal.</summary>
    private static readonly TimeSpan FailureGrace = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan StartGrace = TimeSpan.FromMinutes(15);

    public static IEnumerable<Notice> Collect(ClusterState state, long nowMs, NodeDowntime downtime) =>
        state
            .Running.Assignments.All.Where(assignment => assignment.Wanted)
            .Select(assignment => ForInstance(state, assignment, nowMs))
            .OfType<Notice>()
            .Concat(UnreachableNodes(state, nowMs, downtime));

    private static Notice? ForInstance(ClusterState state, Assignment assignment, long nowMs)
    {
        if (
            state.Running.StatusOf(assignment) is not { } status
            || status is { State: InstanceState.Healthy, Detail: "" }
            || state.Nodes.Find(assignment.Node) is not { IsUnresponsive: false, IsRemoved: false }
        )
        {
            return null;
        }

        var id = assignment.Instance;
        var age = TimeSpan.FromMilliseconds(nowMs - state.PastMs(status.SinceMs));
        var detail = status.Detail.Length > 0 ? $": {Sentence.WithPeriod(status.Detail)}" : ".";
        return status switch
        {
            { Reason: StatusReason.ReloadFailed } => Create(AlertCode.ReloadFailed, $"{id} was not reloaded{detail}"),
            { Reason: StatusReason.CannotRestart } => Create(
                AlertCode.InstanceCannotRestart,
                $"{id} runs, but {Sentence.WithPeriod(status.Detail)}"
            ),
            { State: InstanceState.Unhealthy, Reason: not StatusReason.RemovedUsersRemain } when age >= FailureGrace => Create(
                AlertCode.InstanceUnhealthy,
                $"{id} fails its health checks{detail}"
            ) with
            {
                IsOutage = true,
                SinceMs = status.SinceMs,
            },
            _ when age >= StartGrace && IsStarting(assignment, status) => Create(
                AlertCode.InstanceNotStarting,
                $"{id} has been {status.State.Word()} for {Age.Format((long)age.TotalMilliseconds)}{detail}"
            ) with
            {
                SinceMs = status.SinceMs,
            },
            _ => null,
        };

        Notice Create(AlertCode code, string text) => new(code, $"instance/{id}", text);
    }

    /// <summary>
    /// Whether an instance is still starting. Run-once instances are excluded, because they may run for hours without becoming
    /// healthy.
    /// </summary>
    private static bool IsStarting(Assignment assignment, InstanceStatus status) =>
        status.State is InstanceState.Pending or InstanceState.Fetching or InstanceState.Preparing or InstanceState.Fenced
        || (status.State == InstanceState.Starting && !RunOnce.AppliesTo(assignment.Spec));

    private static IEnumerable<Notice> UnreachableNodes(ClusterState state, long nowMs, NodeDowntime downtime) =>
        from node in state.Nodes.Active
        where node.State == NodeState.Unreachable
        let sinceMs = downtime.SinceMs(node)
        where nowMs - sinceMs >= FailureGrace.TotalMilliseconds
        select new Notice(
            AlertCode.NodeUnreachable,
            $"node/{node.Name}",
            $"{node.Name} does not report to the leader. Check the network between the nodes."
        )
        {
            SinceMs = sinceMs,
        };
}
