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

    /// <summary>
    /// Reports the nodes that the leader does not declare dead, because it has paused failure detection. These nodes still count
    /// as responsive in the cluster state, so other nodes than the leader learn of them from the recorded incidents.
    /// </summary>
    /// <param name="silent">The nodes as the leader knows them, or null on another node.</param>
    public static IEnumerable<Notice> SilentNodes(ClusterState state, IReadOnlyList<NodeId>? silent)
    {
        var nodes = silent?.Select(id => state.Nodes.Find(id))
            ?? state
                .Incidents.Values.Where(incident => incident.IsOpen && incident.Code == AlertCode.NodeUnreachable.Name)
                .Select(incident => state.Nodes.FindActive(incident.ToNotice()!.Name));
        return from node in nodes
            where node is { IsUnresponsive: false, IsRemoved: false }
            let instances = state.Running.Assignments.On(node.Id).Where(assignment => assignment.Wanted).ToList()
            select new Notice(
                AlertCode.NodeUnreachable,
                $"node/{node.Name}",
                $"{node.Name} does not report to the leader. It is not declared dead, because the leader misses so many reports "
                    + "that it suspects its own network. Check the network, or put nodes that are off into maintenance."
            )
            {
                IsOutage = instances.Count > 0,
                Components = [.. instances.Select(assignment => assignment.Instance.Component).Distinct()],
            };
    }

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
