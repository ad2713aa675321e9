using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;

namespace Pryvd.Alerts;

/// <summary>Builds alerts for instances and nodes that have not failed outright, but do not work as they should.</summary>
internal static class DegradedServiceAlerts
{
    private static readonly TimeSpan StartGrace = TimeSpan.FromMinutes(15);

    public static IEnumerable<Notice> Collect(ClusterState state, long nowMs, NodeDowntime downtime) =>
        state
            .Running.Assignments.All.Where(assignment => assignment.Wanted)
            .Select(assignment => ForInstance(state, assignment, nowMs))
            .OfType<Notice>()
            .Concat(FailingRoutes(state))
            .Concat(IncompleteImages(state))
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

    private static IEnumerable<Notice> FailingRoutes(ClusterState state) =>
        from reporters in Reporters(state, NodeWarningKind.RouteFailing)
        let route = reporters.Key.Subject
        let components = state
            .Running.Assignments.All.Where(assignment =>
                assignment.Spec.Routes.Any(own => HostPattern.ForInstance(own.Host, assignment.Instance) + own.Path == route)
            )
            .Select(assignment => Project.NameOf(state.Running, assignment.Instance.Component))
            .Distinct()
            .ToList()
        let hint = components.Count > 0 ? $" '{Suggestion.Logs.For(components[0])}' may show why." : ""
        select new Notice(
            AlertCode.RouteFailing,
            $"host/{route}",
            $"Most requests for {route} get a server error at the proxy of {Clip.AtWord(string.Join(", ", reporters), 200)}.{hint}"
        )
        {
            IsOutage = true,
            Components = components,
        };

    private static IEnumerable<Notice> IncompleteImages(ClusterState state) =>
        from reporters in Reporters(state, NodeWarningKind.ImageIncomplete)
        select new Notice(
            AlertCode.ImageIncomplete,
            $"component/{reporters.Key.Subject}",
            $"The image {reporters.Key.Detail} of {reporters.Key.Subject} was stored without all its layers, so it starts only on "
                + "nodes whose container engine already has it. Apply the project's file again to replace the stored copy."
        );

    /// <summary>Returns the names of the nodes that report each warning of a kind.</summary>
    private static IEnumerable<IGrouping<NodeWarning, string>> Reporters(ClusterState state, NodeWarningKind kind) =>
        from node in state.Nodes.Active
        where !node.IsUnresponsive
        from warning in node.Warnings
        where warning.Kind == kind
        group node.Name by warning;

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
            { Reason: StatusReason.ReloadFailed } => Create(
                AlertCode.ReloadFailed,
                $"{state.NameOf(id)} was not reloaded{detail}"
            ),
            { Reason: StatusReason.CannotRestart } => Create(
                AlertCode.InstanceCannotRestart,
                $"{state.NameOf(id)} runs, but {Sentence.WithPeriod(status.Detail)}"
            ),
            { State: InstanceState.Unhealthy, Reason: not StatusReason.RemovedUsersRemain } when age >= FailureGrace(state) =>
                Create(AlertCode.InstanceUnhealthy, $"{state.NameOf(id)} fails its health checks{detail}") with
                {
                    IsOutage = true,
                    SinceMs = status.SinceMs,
                },
            _ when age >= StartGrace && IsStarting(assignment, status) => Create(
                AlertCode.InstanceNotStarting,
                $"{state.NameOf(id)} has been {status.State.Word()} for {Age.Format((long)age.TotalMilliseconds)}{detail}"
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
        where nowMs - sinceMs >= FailureGrace(state).TotalMilliseconds
        select new Notice(
            AlertCode.NodeUnreachable,
            $"node/{node.Name}",
            $"{node.Name} does not report to the leader. Check the network between the nodes."
        )
        {
            SinceMs = sinceMs,
        };

    /// <summary>Grace period before failed checks or missed reports raise an alert, because brief failures are normal.</summary>
    private static TimeSpan FailureGrace(ClusterState state) =>
        TimeSpan.FromMilliseconds(SettingRule.AlertsAfter.Read(state.Vars));
}
