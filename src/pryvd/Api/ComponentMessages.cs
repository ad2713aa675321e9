using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Specs;

namespace Pryvd.Api;

/// <summary>Converts components, instances and diffs to API messages.</summary>
internal static class ComponentMessages
{
    /// <summary>
    /// The state of an instance whose node is unresponsive or removed, so that its last report may be outdated.
    /// </summary>
    public const string Unknown = "unknown";

    /// <summary>The state of a run-once instance that has completed.</summary>
    public const string Done = "done";

    /// <summary>The state of a scheduled instance between two runs.</summary>
    public const string Scheduled = "scheduled";

    private const string Former = "its node has not applied the latest assignment yet";

    public static Pryv.V1.Component Of(ClusterState state, Component component) => new()
    {
        Name = component.Name,
        Version = component.Version,
        Stopped = component.Stopped,
        Deleting = component.Deleting,
        SpecJson = component.SpecJson,
        Instances = { InstancesOf(state, component) },
        ChangedIndex = component.Changed.Value,
        Update = UpdateOf(state, component),
    };

    public static Pryv.V1.Restarts Of(Restarts restarts) => new() { Count = restarts.Count, LastMs = restarts.LastMs, Last = restarts.Last };

    private static Pryv.V1.ComponentUpdate? UpdateOf(ClusterState state, Component component)
    {
        var story = UpdateStory.Of(state, component);
        return story == UpdateStory.None ? null : new Pryv.V1.ComponentUpdate
        {
            State = story.Standing.Word(),
            Detail = story.Detail,
            Failed = component.Update.Failed,
            Reason = component.Update.Reason,
        };
    }

    public static Pryv.V1.Instance Of(ClusterState state, Assignment assignment)
    {
        var status = state.Running.StatusOf(assignment);
        var node = state.Nodes.Find(assignment.Node);
        var (word, detail) = StateOf(state, assignment);
        var isOutdated = IsOutdated(assignment, status);
        var shown = new Pryv.V1.Instance
        {
            Id = assignment.Instance.ToString(),
            Node = node?.Name ?? "",
            Datacenter = node?.Datacenter ?? "",
            Generation = assignment.Generation,
            SpecVersion = assignment.SpecVersion,
            Wanted = assignment.Wanted,
            State = word,
            Detail = isOutdated && detail.Length == 0 ? Former : detail,
            SinceMs = status?.SinceMs ?? 0,
            Ports = { assignment.Ports.ToDictionary() },
            Address = node?.Host ?? "",
            Reason = WhyHere.Of(state, assignment),
            Leased = assignment.IsLeased,
            Home = (assignment.Spec is { Home: HomePolicy.Anywhere, MayRunElsewhere: false } ? HomePolicy.Wait : assignment.Spec.Home).Word(),
            Outdated = isOutdated,
            Role = assignment.Role == InstanceRole.Alone ? "" : assignment.Role.Word(),
            SavedMs = state.Backups.GetValueOrDefault(assignment.Instance.First.ToString()),
            DiskMs = assignment.HomeFrom > 0 ? node?.OldDisk?.Ms ?? 0 : 0,
            Parts = { assignment.Spec.PartPrograms.Select(program => program.Name) },
            NextRunMs = assignment.Spec.Schedule is { } schedule ? RunTimes.Next(schedule, state.PastMs(assignment.SeenMs)) ?? 0 : 0,
            Note = status is not null && status.Detail == detail ? status.Note.WordOrEmpty() : "",
            Runs = { assignment.Runs.Reverse().Select(run => new Pryv.V1.PastRun { StartMs = run.StartMs, EndMs = run.EndMs, Failure = run.Failure }) },
        };
        if (assignment.Role == InstanceRole.Follower && assignment.Spec.Hooks.ContainsKey(HookNames.Position) && Planning.Succession.IsKnown(state))
        {
            shown.InSync = assignment.InSync;
        }

        shown.Standby = StandbyOf(state, assignment, copy: null);
        shown.Missing = Lacks.Of(state, assignment, shown);
        return shown;
    }

    /// <summary>Returns null if the instance has no standby.</summary>
    /// <param name="copy">The standby node's last report, or null if it is unknown.</param>
    public static Pryv.V1.Standby? StandbyOf(ClusterState state, Assignment held, StandbyCopy? copy) => held.Standby is not { } keeper ? null : new Pryv.V1.Standby
    {
        Node = state.Nodes.Find(keeper)?.Name ?? "", MomentMs = copy?.MomentMs ?? 0, HeldMs = copy?.HeldMs ?? 0, Problem = copy?.Problem ?? "", KeptVersion = copy?.Kept?.Version ?? 0, KeptMomentMs = copy?.Kept?.MomentMs ?? 0,
        Replaced = copy is { IsWhole: true } && copy.Lineage != held.History.Lineage,
    };

    /// <summary>Returns the states of all instances of a component, matching <see cref="Of(ClusterState, Component)"/>.</summary>
    public static IEnumerable<string> StatesOf(ClusterState state, Component component) =>
        state.Running.Assignments.Of(component.Name).Select(item => StateOf(state, item).State).Concat(UnplacedOf(state, component).Select(_ => InstanceState.Pending.Word()));

    /// <summary>Returns the wanted instances that have no node yet.</summary>
    public static IEnumerable<InstanceId> UnplacedOf(ClusterState state, Component component) =>
        component.Deleting || component.Stopped ? [] : Wanted(state, component).Except(state.Running.Assignments.Of(component.Name).Select(item => item.Instance));

    /// <summary>Builds the message for a wanted instance that has no node yet.</summary>
    public static Pryv.V1.Instance Unplaced(InstanceId instance) => new()
    {
        Id = instance.ToString(),
        State = InstanceState.Pending.Word(),
        Missing = Lacks.Node,
    };

    public static Pryv.V1.ComponentDiff Of(SpecDiff diff) => new()
    {
        Name = diff.Name,
        Change = diff.Change,
        Fields = { diff.Fields.Select(Of) },
        Words = { diff.Words.Select(Of) },
    };

    private static Pryv.V1.FieldDiff Of(FieldChange field) => new() { Path = field.Path, Old = field.Old, New = field.New };

    public static Pryv.V1.Route Of(Route route) => new()
    {
        Host = route.Host,
        Targets = { route.Targets.Select(Of) },
        Paths = { route.Paths.Select(path => new Pryv.V1.RoutePath { Path = path.Path, Targets = { path.Targets.Select(Of) } }) },
    };

    private static Pryv.V1.RouteTarget Of(RouteTarget target) => new()
    {
        Instance = target.Instance.ToString(),
        Node = target.Node,
        Address = target.Address,
        Port = target.Port,
        Generation = target.Generation,
    };

    private static bool IsOutdated(Assignment assignment, InstanceStatus? status) =>
        assignment.Wanted && status is not null && (status.SpecVersion != assignment.RunVersion || status.Restart != assignment.Restart);

    private static (string State, string Detail) StateOf(ClusterState state, Assignment assignment)
    {
        var status = state.Running.StatusOf(assignment);
        if (IsBetweenRuns(state, assignment))
        {
            return (Scheduled, assignment.Runs is [.., { Failure.Length: > 0 } last] ? $"its last run failed: {last.Failure}" : "");
        }

        if (RunOnce.IsDone(assignment, status))
        {
            return (Done, StatusNote.Done.Sentence());
        }

        if (LostHome.IsHomeGone(state, assignment) && LostHome.Is(state, assignment))
        {
            return (InstanceState.DataLost.Word(), LostHome.Why(state, assignment));
        }

        return Told(state.Nodes.Find(assignment.Node), status);
    }

    private static bool IsBetweenRuns(ClusterState state, Assignment assignment) =>
        assignment is { Wanted: false, Spec.Schedule: not null } && state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is { Stopped: false, Deleting: false }
        && state.Nodes.Find(assignment.Node) is { IsSilent: false, IsGone: false };

    private static (string State, string Detail) Told(Node? node, InstanceStatus? status)
    {
        var said = (status?.State ?? InstanceState.Pending).Word();
        return node switch
        {
            null or { IsGone: true } => (Unknown, $"its node was taken out of the cluster; it last reported {said}"),
            { IsSilent: true } => (Unknown, $"node {node.Name} is {node.State.Word()}; it last reported {said}"),
            _ => (said, status?.Detail ?? ""),
        };
    }

    /// <summary>
    /// For a component that runs on each node the result is approximate, because it may depend on tags that nodes report, which
    /// only the leader knows.
    /// </summary>
    private static IEnumerable<InstanceId> Wanted(ClusterState state, Component component) => !component.Spec.OnEachNode ? component.Spec.Instances()
        : state.Running.Assignments.Of(component.Name).Select(held => held.Instance).Concat(Planning.EachNode.Missing(state, component.Spec, view: null).Select(missing => missing.Instance));

    /// <summary>Returns the wanted instances, placed or not, and the unwanted ones that still exist.</summary>
    private static IEnumerable<Pryv.V1.Instance> InstancesOf(ClusterState state, Component component)
    {
        var placed = state.Running.Assignments.Of(component.Name).ToDictionary(item => item.Instance);
        var wanted = component.Deleting || component.Stopped ? [] : Wanted(state, component);
        return placed.Keys.Union(wanted).Order().Select(instance => placed.TryGetValue(instance, out var item) ? Of(state, item) : Unplaced(instance));
    }
}
