using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Specs;
using Pryvd.Summaries;

namespace Pryvd.Api;

internal static class ComponentMessages
{
    /// <summary>
    /// The state shown for an instance on an unresponsive or removed node. The node's last report may be outdated.
    /// </summary>
    public const string Unknown = "unknown";

    /// <summary>The state of a run-once instance that has completed.</summary>
    public const string Done = "done";

    /// <summary>The state of a scheduled instance that is waiting for its next start time.</summary>
    public const string Scheduled = "scheduled";

    private const string OutdatedDetail = "its node has not applied the latest change yet";

    public static Pryv.V1.Component ToProto(ClusterState state, Component component)
    {
        var shown = new Pryv.V1.Component
        {
            Name = component.Name,
            Version = component.Version,
            Stopped = component.Stopped,
            StoppedServices = { component.StoppedParts },
            Deleting = component.Deleting,
            SpecJson = component.SpecJson,
            Instances = { Target.ComponentsOf(state.Running, component).SelectMany(item => InstancesOf(state, item)) },
            ChangedIndex = component.Changed.Value,
            Update = UpdateOf(state, component),
            Sites = { SiteSummaries.ListOf(state, component.Spec) },
        };
        foreach (var instance in shown.Instances)
        {
            instance.Label = ProjectSummaries.LabelOf(shown, instance);
        }

        shown.Summary = ProjectSummaries.Create(shown);
        return shown;
    }

    public static Pryv.V1.PastRun ToProto(PastRun run) =>
        new()
        {
            StartMs = run.StartMs,
            EndMs = run.EndMs,
            Failure = run.Failure,
        };

    public static Pryv.V1.Restarts ToProto(Restarts restarts) =>
        new()
        {
            Count = restarts.Count,
            LastMs = restarts.LastMs,
            Last = restarts.Last,
        };

    private static Pryv.V1.ComponentUpdate? UpdateOf(ClusterState state, Component component)
    {
        // Include the generated components that run this component's programs on additional nodes, because they are updated too.
        var stories = Target.ComponentsOf(state.Running, component).Select(item => UpdateProgress.From(state, item)).ToList();
        var story = stories.Find(item => item.Phase is not (UpdatePhase.None or UpdatePhase.RolledBack)) ?? stories[0];
        return story == UpdateProgress.None
            ? null
            : new Pryv.V1.ComponentUpdate
            {
                State = story.Phase.Word(),
                Detail = story.Detail,
                Approved = component.Approved,
                Failed = component.Update.Failed,
                Reason = component.Update.Reason,
                Kept = component.Update.Failure == FailureStage.Kept,
            };
    }

    public static Pryv.V1.Instance ToProto(ClusterState state, Assignment assignment)
    {
        var status = state.Running.StatusOf(assignment);
        var node = state.Nodes.Find(assignment.Node);
        var (stateName, detail) = StateOf(state, assignment);
        var isOutdated = IsOutdated(assignment, status);
        var shown = new Pryv.V1.Instance
        {
            Id = assignment.Instance.ToString(),
            Node = node?.Name ?? "",
            Datacenter = node?.Datacenter ?? "",
            Generation = assignment.Generation,
            SpecVersion = assignment.SpecVersion,
            Wanted = assignment.Wanted,
            State = stateName,
            Detail = isOutdated && detail.Length == 0 ? OutdatedDetail : detail,
            SinceMs = status?.SinceMs ?? 0,
            Ports = { assignment.Ports.ToDictionary() },
            Address = node is null ? "" : state.InstanceHostOf(node),
            Reason = PlacementReason.Describe(state, assignment),
            Leased = assignment.IsLeased,
            Home = (
                assignment.Spec.OnEachNode || MachineNeeds.FindTie(assignment.Spec) is not null
                    ? HomePolicy.Wait
                    : assignment.Spec.Home
            ).Word(),
            Outdated = isOutdated,
            Role = assignment.Role == InstanceRole.Alone ? "" : assignment.Role.Word(),
            SavedMs = BackupJob.DataMsOf(state, assignment.Instance),
            DiskMs = assignment.HomeFrom > 0 ? node?.OldDisk?.Ms ?? 0 : 0,
            Parts = { assignment.Spec.PartProcesses.Select(program => program.Name) },
            NextRunMs = assignment.Spec.Schedule is { } schedule
                ? CronSchedule.Next(schedule, state.PastMs(assignment.ScheduleCheckedMs)) ?? 0
                : 0,
            Note = status is not null && status.Detail == detail ? status.Reason.WordOrEmpty() : "",
            NewerData =
                LostHome.IsHomeNodeRemoved(state, assignment)
                && LostHome.IsLost(state, assignment)
                && LostHome.HasNewerData(state, assignment),
            Runs = { assignment.Runs.Reverse().Select(ToProto) },
        };
        if (assignment.Role == InstanceRole.Follower && assignment.Spec.Hooks.ContainsKey(HookNames.Position))
        {
            shown.InSync = assignment.InSync;
        }

        shown.Standby = StandbyOf(state, assignment, copy: null);
        shown.Missing = InstanceDrift.Describe(state, assignment, shown);
        shown.Summary = InstanceSummaries.Create(state, assignment, shown);
        shown.CanFailOver = InstanceSummaries.CanFailOver(state, assignment);
        return shown;
    }

    /// <summary>Returns null if the instance has no standby.</summary>
    /// <param name="copy">The last report from the node that holds the standby, or null if it is unknown.</param>
    public static Pryv.V1.Standby? StandbyOf(ClusterState state, Assignment assignment, StandbyCopy? copy) =>
        assignment.Standby is not { } standbyNode
            ? null
            : new Pryv.V1.Standby
            {
                Node = state.Nodes.Find(standbyNode)?.Name ?? "",
                MomentMs = copy?.SnapshotTimeMs ?? 0,
                Mirrored = assignment.History.Sync.IsMirrored && !Standbys.IsCopy(assignment.Spec),
                InSync = assignment.History.Sync.InSync,
                Gated = assignment.History.Sync.IsGated,
                WithoutGate = Gates.Explain(assignment) ?? "",
                HeldMs = copy?.PausedMs ?? 0,
                Problem = copy?.Error ?? "",
                HistoryMs = copy?.HistoryMs ?? 0,
                KeptVersion = copy?.PreUpdate?.Version ?? 0,
                KeptMomentMs = copy?.PreUpdate?.SnapshotTimeMs ?? 0,
                Replaced = copy is { IsComplete: true } && copy.Lineage != assignment.History.Lineage,
            };

    /// <summary>Returns the states of all instances of a component, matching <see cref="ToProto(ClusterState, Component)"/>.</summary>
    public static IEnumerable<string> StatesOf(ClusterState state, Component component) =>
        state
            .Running.Assignments.ForComponent(component.Name)
            .Select(item => StateOf(state, item).State)
            .Concat(Planning.DesiredInstances.Unplaced(state, component).Select(_ => InstanceState.Pending.Word()));

    /// <summary>Builds the API message for a desired instance that is not assigned to a node yet.</summary>
    public static Pryv.V1.Instance Unplaced(InstanceId instance)
    {
        var shown = new Pryv.V1.Instance
        {
            Id = instance.ToString(),
            State = InstanceState.Pending.Word(),
            Missing = InstanceDrift.NoNode,
        };
        shown.Summary = InstanceSummaries.Create(shown);
        return shown;
    }

    public static Pryv.V1.ComponentDiff ToProto(SpecDiff diff) =>
        new()
        {
            Name = diff.Name,
            Change = diff.Change,
            Fields = { diff.Fields.Select(ToProto) },
            Words = { diff.DisplayFields.Select(ToProto) },
        };

    private static Pryv.V1.FieldDiff ToProto(FieldChange field) =>
        new()
        {
            Path = field.Path,
            Old = field.Old,
            New = field.New,
        };

    public static Pryv.V1.Route ToProto(Route route) =>
        route.HasRules ? new Pryv.V1.Route { Host = route.Host, WithRules = WithTargets(route) } : WithTargets(route);

    private static Pryv.V1.Route WithTargets(Route route) =>
        new()
        {
            Host = route.Host,
            Redirect = route.Redirect,
            Sticky = route.IsSticky,
            Targets = { route.Targets.Select(ToProto) },
            Paths =
            {
                route.Paths.Select(path => new Pryv.V1.RoutePath
                {
                    Path = path.Path,
                    Sticky = path.IsSticky,
                    Targets = { path.Targets.Select(ToProto) },
                }),
            },
        };

    private static Pryv.V1.RouteTarget ToProto(RouteTarget target) =>
        new()
        {
            Instance = target.Instance.ToString(),
            Node = target.Node,
            Address = target.Address,
            Port = target.Port,
            Generation = target.Generation,
        };

    private static bool IsOutdated(Assignment assignment, InstanceStatus? status) =>
        assignment.Wanted
        && status is not null
        && (status.SpecVersion != assignment.RunVersion || status.Restart != assignment.Restart);

    private static (string State, string Detail) StateOf(ClusterState state, Assignment assignment)
    {
        var status = state.Running.StatusOf(assignment);
        if (IsBetweenRuns(state, assignment))
        {
            return (
                Scheduled,
                assignment.Runs is [.., { Failure.Length: > 0 } last] ? $"its last run failed: {last.Failure}" : ""
            );
        }

        if (RunOnce.IsDone(assignment, status))
        {
            return (Done, StatusReason.Done.Sentence());
        }

        if (LostHome.IsHomeNodeRemoved(state, assignment) && LostHome.IsLost(state, assignment))
        {
            return (InstanceState.DataLost.Word(), LostHome.Explain(state, assignment));
        }

        return ReportedState(state.Nodes.Find(assignment.Node), status);
    }

    private static bool IsBetweenRuns(ClusterState state, Assignment assignment) =>
        assignment is { Wanted: false, Spec.Schedule: not null }
        && state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is { Stopped: false, Deleting: false }
        && state.Nodes.Find(assignment.Node) is { IsUnresponsive: false, IsRemoved: false };

    private static (string State, string Detail) ReportedState(Node? node, InstanceStatus? status)
    {
        var reported = (status?.State ?? InstanceState.Pending).Word();
        return node switch
        {
            null or { IsRemoved: true } => (Unknown, $"its node was removed from the cluster; it last reported {reported}"),
            { IsUnresponsive: true } => (Unknown, $"node {node.Name} is {node.State.Word()}; it last reported {reported}"),
            { IsSilent: true } => (
                Unknown,
                $"node {node.Name} is in maintenance and does not report; it last reported {reported}"
            ),
            _ => (reported, status?.Detail ?? ""),
        };
    }

    /// <summary>
    /// Returns all instances that the component should have, whether or not they are assigned to a node. Also returns instances
    /// that are no longer wanted but still exist.
    /// </summary>
    private static IEnumerable<Pryv.V1.Instance> InstancesOf(ClusterState state, Component component)
    {
        var placed = state.Running.Assignments.ForComponent(component.Name).ToDictionary(item => item.Instance);
        var wanted = component.Deleting || component.Stopped ? [] : Planning.DesiredInstances.All(state, component);
        return placed
            .Keys.Union(wanted)
            .Order()
            .Select(instance => placed.TryGetValue(instance, out var item) ? ToProto(state, item) : Unplaced(instance));
    }
}
