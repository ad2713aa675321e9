using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Notices;

namespace Pryvd.Api;

/// <summary>
/// Builds the notices in `pryvd status` about components: instances that are down, stalled updates, failed runs and dead nodes.
/// </summary>
internal static class RunningNotices
{
    /// <summary>Maximum number of names listed in one notice.</summary>
    private const int Most = 10;

    /// <summary>
    /// Grace period before a scheduled run counts as missed. Starting takes time, and the node may be restarting.
    /// </summary>
    private static readonly TimeSpan Late = TimeSpan.FromMinutes(5);

    /// <param name="nowMs">The cluster time.</param>
    public static IEnumerable<Notice> Of(ClusterState state, long nowMs)
    {
        var updates = Updates(state);
        return Waiting(state).Concat(Lost(state)).Concat(Unplaced(state)).Concat(Idle(state)).Concat(updates.Values).Concat(Stuck(state)).Concat(FailedRuns(state)).Concat(MissedRuns(state, nowMs)).Concat(FormerFiles(state));
    }

    /// <summary>Reports the instances that must stop on a node without quorum, because another node may take them over.</summary>
    public static IEnumerable<Notice> Leased(ClusterState state, NodeId node)
    {
        var leased = state.Running.Assignments.All.Where(held => held is { Wanted: true, IsLeased: true } && held.Node == node).ToList();
        return leased.Count == 0 ? [] : [new Notice(AlertCode.LeasedInstancesStopped, "cluster/leases", $"{Named(leased)} {(leased.Count == 1 ? "stops" : "stop")} on this node until there is a quorum again: another node may take over instances with 'home: anywhere', 'home: standby' or 'replicas'.")];
    }

    private static Dictionary<string, Notice> Updates(ClusterState state) => state.Running.Components.Values
        .Select(component => (component.Name, Story: UpdateStory.Of(state, component)))
        .Where(item => item.Story.Standing is not (UpdateStanding.None or UpdateStanding.Updating or UpdateStanding.Restarting))
        .ToDictionary(item => item.Name, item => new Notice(AlertCode.UpdateStopped, $"component/{item.Name}", $"The update of {item.Name} is {item.Story.Standing.Word().Replace('_', ' ')}: {item.Story.Detail}"), StringComparer.Ordinal);

    /// <summary>
    /// Groups by node the instances that depend on their node, including scheduled ones between runs. Excludes instances that can
    /// start anywhere and run-once instances that have finished.
    /// </summary>
    private static ILookup<NodeId, Assignment> Homes(ClusterState state) => state.Running.Assignments.All
        .Where(held => (held.Wanted || IsWanted(state, held)) && held.Role != InstanceRole.Follower && held.Spec is { Home: not HomePolicy.Anywhere, OnEachNode: false } && !RunOnce.IsDone(held, state.Running.StatusOf(held)))
        .ToLookup(held => held.Node);

    /// <summary>Returns whether a healthy follower will become primary when this primary's lease expires.</summary>
    private static bool HasHeir(ClusterState state, Assignment held) =>
        held.Role == InstanceRole.Primary && state.Running.Assignments.CopiesOf(held.Instance).Any(copy => copy.Role == InstanceRole.Follower && Planning.Succession.IsThere(state, copy));

    private static IEnumerable<Node> Dead(ClusterState state) => state.Nodes.Living.Where(node => node.State == NodeState.Dead);

    private static Notice OfNode(AlertCode code, Node node, string text) => new(code, $"node/{node.Name}", text);

    private static IEnumerable<Notice> Waiting(ClusterState state)
    {
        var homes = Homes(state);
        return Dead(state).Where(node => homes[node.Id].Any())
            .SelectMany(node => Waiting(state, node, homes[node.Id].ToLookup(held => HasHeir(state, held))).Select(text => OfNode(AlertCode.NodeDeadWithInstances, node, text) with
            {
                IsOutage = true,
                Components = [.. homes[node.Id].Select(held => held.Instance.Component).Distinct()],
            }));
    }

    private static IEnumerable<string> Waiting(ClusterState state, Node node, ILookup<bool, Assignment> hasHeir)
    {
        if (hasHeir[true].Any())
        {
            yield return $"{node.Name} is dead and had the primary of {Named([.. hasHeir[true]])}; another copy takes over.";
        }

        var hasStandby = hasHeir[false].ToLookup(held => LostHome.KeeperOf(state, held) is { State: not NodeState.Dead });
        var byItself = hasStandby[true].ToLookup(held => held.Spec.Home == HomePolicy.Standby);
        var shutDown = byItself[true].ToLookup(held => CleanShutdown.StoppedAtMs(state, held) is not null);
        if (shutDown[true].Any())
        {
            yield return $"{node.Name} was shut down; {Named([.. shutDown[true]])} will fail over only if the standby has the last "
                + "writes. 'pryvd component explain INSTANCE' shows whether it has, and 'pryvd component failover INSTANCE' fails over now.";
        }

        if (shutDown[false].Any())
        {
            yield return $"{node.Name} is dead; {Named([.. shutDown[false]])} will go on elsewhere with a standby, once it has been silent for long enough. 'pryvd component failover INSTANCE' does it now." + WithoutStandby(state, node, byItself[true]);
        }

        if (byItself[false].Any())
        {
            yield return $"{node.Name} is dead; {Named([.. byItself[false]])} cannot run before it is back. If that takes too long, 'pryvd component failover INSTANCE' fails over to the standby and loses the latest writes." + WithoutStandby(state, node, byItself[false]);
        }

        if (hasStandby[false].Any())
        {
            yield return $"{node.Name} is dead; {Named([.. hasStandby[false]])} cannot run before it is back. {WayOut(node, hasStandby[false].Any(held => IsSaved(state, held)))}";
        }
    }

    /// <summary>Only the leader knows whether a standby is complete and current, so the other way out is always named.</summary>
    private static string WithoutStandby(ClusterState state, Node node, IEnumerable<Assignment> instances) =>
        $" 'pryvd component explain {instances.First().Instance}' says whether the standby can be used. "
        + WayOut(node, instances.Any(held => IsSaved(state, held)));

    private static string WayOut(Node node, bool hasBackups) => !node.MayBeGivenUp
        ? $"Its last report was: {node.Trouble!.Text}"
        : DiskCopies.Advice(node)
        ?? $"If it never comes back, 'pryvd node decommission {node.Name}' removes it{(hasBackups ? ", and 'pryvd backup restore --lost' then restores the last backups on other nodes" : "")}.";

    private static IEnumerable<Notice> Idle(ClusterState state)
    {
        var homes = Homes(state);
        return Dead(state).Where(node => !homes[node.Id].Any()).Select(node => OfNode(AlertCode.NodeDead, node, $"{node.Name} is dead; no instance depends on it. {DiskCopies.Advice(node)}".TrimEnd()));
    }

    /// <summary>
    /// Reports instances whose nodes were removed from the cluster. Those with a backup can be restored with one command.
    /// </summary>
    private static IEnumerable<Notice> Lost(ClusterState state)
    {
        var gone = state.Running.Assignments.All.Where(held => LostHome.IsHomeGone(state, held) && IsWanted(state, held)).ToList();
        var (saved, unsaved) = (gone.FindAll(held => LostHome.Is(state, held) && IsBest(state, held)), gone.FindAll(held => LostHome.Is(state, held) && !IsBest(state, held)));
        return saved.GroupBy(held => held.Instance.Component).Select(group => group.ToList())
            .Select(held => new Notice(AlertCode.HomeLost, $"component/{held[0].Instance.Component}", $"{Named(held)} lost {(held.Count == 1 ? "its" : "their")} data with a node that was removed from the cluster: 'pryvd backup restore --lost' restores the last {(held.Count == 1 ? "backup" : "backups")} on other nodes."))
            .Concat(unsaved.Select(held => OfInstance(AlertCode.HomeLost, held, $"{held.Instance} does not run{(IsSaved(state, held) ? "" : ", and there is no backup")}: {LostHome.Why(state, held)}.")))
            .Concat(gone.Except(saved).Except(unsaved).Select(held => OfInstance(AlertCode.HomeLost, held, $"{held.Instance} does not run: its node was removed from the cluster, and no other copy of it is healthy; 'pryvd component explain {held.Instance}' says more.")))
            .Select(notice => notice with { IsOutage = true });
    }

    private static Notice OfInstance(AlertCode code, Assignment held, string text) => new(code, $"instance/{held.Instance}", text);

    /// <summary>
    /// Reports instances without a node. Only the leader can give the reason, because it knows the remaining capacity of each
    /// node.
    /// </summary>
    private static IEnumerable<Notice> Unplaced(ClusterState state) => state.Running.Components.Values
        .Select(component => ComponentMessages.UnplacedOf(state, component).ToList()).Where(instances => instances.Count > 0)
        .Select(instances => new Notice(
            AlertCode.InstanceUnplaced, $"component/{instances[0].Component}",
            $"{instances[0]}{(instances.Count > 1 ? $" and {instances.Count - 1} more of {instances[0].Component}" : "")} {(instances.Count > 1 ? "have" : "has")} no node; 'pryvd component explain {instances[0]}' says why.") { IsOutage = true });

    private static bool IsWanted(ClusterState state, Assignment held) =>
        state.Running.Components.GetValueOrDefault(held.Instance.Component) is { Stopped: false, Deleting: false } component && component.Spec.Has(held.Instance) && !RunOnce.IsDone(held, state.Running.StatusOf(held));

    private static bool IsSaved(ClusterState state, Assignment held) => state.Backups.ContainsKey(held.Instance.First.ToString());

    /// <summary>Returns whether the last backup is the newest available copy of the data.</summary>
    private static bool IsBest(ClusterState state, Assignment held) => IsSaved(state, held) && !LostHome.HasNewer(state, held);

    private static string Named(List<Assignment> held) =>
        string.Join(", ", held.Take(Most).Select(item => item.Instance)) + (held.Count > Most ? $" and {held.Count - Most} more" : "");

    /// <summary>Reports healthy instances that run with outdated files, because the new files could not be rendered.</summary>
    private static IEnumerable<Notice> FormerFiles(ClusterState state) => state.Running.Assignments.All
        .Where(held => held.Wanted && state.Running.StatusOf(held) is { State: InstanceState.Healthy, Note: StatusNote.FormerFile or StatusNote.TemplateRefused })
        .Select(held => OfInstance(AlertCode.ConfigFileOutdated, held, $"{held.Instance} runs, but {state.Running.StatusOf(held)!.Detail}"));

    /// <summary>Returns the scheduled instances of enabled components that are between two runs.</summary>
    private static IEnumerable<Assignment> BetweenRuns(ClusterState state) => state.Running.Assignments.All
        .Where(held => held is { Wanted: false, Spec.Schedule: not null } && state.Running.Components.GetValueOrDefault(held.Instance.Component) is { Stopped: false, Deleting: false });

    /// <summary>Reports a failed scheduled run until a later run succeeds.</summary>
    private static IEnumerable<Notice> FailedRuns(ClusterState state) => BetweenRuns(state).Where(held => held.Runs is [.., { Failure.Length: > 0 }])
        .Select(held => OfRun(AlertCode.RunFailed, held, $"The last run of {held.Instance} failed: {held.Runs[^1].Failure}. 'pryvd logs {held.Instance}' shows its output, 'pryvd component trigger {held.Instance.Component}' runs it now."));

    /// <summary>Reports overdue scheduled runs. Instances on a dead node are reported in that node's notice instead.</summary>
    private static IEnumerable<Notice> MissedRuns(ClusterState state, long nowMs) =>
        from held in BetweenRuns(state)
        where held.SeenMs > 0 && state.Nodes.Find(held.Node) is { IsSilent: false, IsGone: false }
        let due = RunTimes.Next(held.Spec.Schedule!, state.PastMs(held.SeenMs))
        where due + Late.TotalMilliseconds < nowMs
        select OfRun(AlertCode.RunMissed, held, $"{held.Instance} was due {Age.Of(nowMs - due.Value)} ago and has not run; 'pryvd component explain {held.Instance}' says why. It runs once as soon as it can.");

    private static Notice OfRun(AlertCode code, Assignment held, string text) => new(code, $"instance/{held.Instance}", text);

    private static IEnumerable<Notice> Stuck(ClusterState state) => state.Running.Assignments.All
        .Where(held => (held.Wanted || AwaitsLostData(state, held)) && !LostHome.IsHomeGone(state, held) && state.Running.StatusOf(held) is { } status && IsStuck(status) && !IsReportedByUpdate(state, status))
        .Select(held => OfInstance(AlertCode.InstanceDown, held, Why(held.Instance, state.Running.StatusOf(held)!)) with { IsOutage = true });

    /// <summary>The alert of a halted update already names the instance that it waits for. No other state of an update may hide an outage.</summary>
    private static bool IsReportedByUpdate(ClusterState state, InstanceStatus status) =>
        status.State != InstanceState.DataLost
        && state.Running.Components.GetValueOrDefault(status.Instance.Component) is { } component
        && status.SpecVersion == component.RunVersion
        && UpdateStory.Of(state, component).Standing == UpdateStanding.Halted;

    private static string Why(InstanceId id, InstanceStatus status) =>
        $"{id} is {status.State.Word()}{(status.Detail.Length > 0 ? $": {status.Detail}" : "")}; 'pryvd component explain {id}' says {(status.Detail.Length > 0 ? "more" : "why")}.";

    /// <summary>
    /// An instance that fails its health checks does not count as stuck, because it is restarted unless its component disables
    /// that.
    /// </summary>
    private static bool IsStuck(InstanceStatus status) => status.State is InstanceState.DataLost or InstanceState.CrashLoop or InstanceState.GaveUp or InstanceState.Failed
        || status is { State: InstanceState.Unhealthy, Note: StatusNote.RemovedUsersRemain };

    /// <summary>An instance that was stopped for an update is not started again while its data is lost.</summary>
    private static bool AwaitsLostData(ClusterState state, Assignment assignment) =>
        IsWanted(state, assignment) && state.Running.StatusOf(assignment) is { State: InstanceState.DataLost };
}
