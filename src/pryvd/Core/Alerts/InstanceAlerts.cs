using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Operations;

namespace Pryvd.Alerts;

/// <summary>
/// Builds the notices in `pryvd status` about components: instances that are down, stalled updates, failed scheduled tasks and
/// dead nodes.
/// </summary>
internal static class InstanceAlerts
{
    /// <summary>Maximum number of names listed in one notice.</summary>
    private const int MaxListedNames = 10;

    /// <summary>
    /// Grace period before a scheduled start counts as missed. Starting takes time, and the node may be restarting.
    /// </summary>
    private static readonly TimeSpan LateRunGrace = TimeSpan.FromMinutes(5);

    /// <param name="nowMs">The cluster time.</param>
    public static IEnumerable<Notice> Collect(ClusterState state, long nowMs, NodeDowntime? downtime = null)
    {
        var updates = Updates(state);
        downtime ??= new NodeDowntime(state, _ => []);
        return Waiting(state, nowMs, downtime)
            .Concat(Lost(state))
            .Concat(Unplaced(state))
            .Concat(Idle(state, downtime))
            .Concat(updates.Values)
            .Concat(OperationAlerts.Collect(state, updates.Keys))
            .Concat(Stuck(state))
            .Concat(FailedRuns(state))
            .Concat(FailedPartRuns(state))
            .Concat(MissedPartRuns(state, nowMs))
            .Concat(MissedRuns(state, nowMs))
            .Concat(EndlessRuns(state, nowMs))
            .Concat(OutdatedFiles(state));
    }

    /// <summary>
    /// Reports the instances that need a lease but whose node has lost contact with the quorum. These instances must stop
    /// unless the guards can rule out that another node takes them over.
    /// </summary>
    public static IEnumerable<Notice> Leased(ClusterState state, NodeId node)
    {
        var leased = state
            .Running.Assignments.All.Where(assignment =>
                assignment is { Wanted: true, NeedsMajority: true } && assignment.Node == node
            )
            .ToList();
        var condition = state.Running.PromiseGroups.GetValueOrDefault(node) is { IsOpen: true }
            ? ", unless a majority of the voters' machines is up and reachable"
            : "";
        return leased.Count == 0
            ? []
            :
            [
                new Notice(
                    AlertCode.LeasedInstancesStopped,
                    "cluster/leases",
                    $"{ListNames(leased)} {(leased.Count == 1 ? "stops" : "stop")} on this node until there is a quorum "
                        + $"again{condition}. The reason is that another node may take over projects with 'home: anywhere', 'home: "
                        + "standby' or 'replicas'."
                        + (
                            leased.Exists(assignment => assignment.LongLease.TtlMs > 0)
                                ? " A project with 'home: standby' first keeps running for most of its failover delay."
                                : ""
                        )
                ),
            ];
    }

    private static Dictionary<string, Notice> Updates(ClusterState state) =>
        state
            .Running.Components.Values.Select(component => (component.Name, Story: UpdateProgress.From(state, component)))
            .Where(item => item.Story.Phase is not (UpdatePhase.None or UpdatePhase.Updating or UpdatePhase.Restarting))
            .ToDictionary(
                item => item.Name,
                item => new Notice(
                    AlertCode.UpdateStopped,
                    $"component/{item.Name}",
                    $"The update of {state.NameOf(item.Name)} is {item.Story.Phase.Word().Replace('_', ' ')}: {item.Story.Detail}"
                )
                {
                    Severity =
                        state.Running.Components[item.Name].Update.Failure == FailureStage.Kept
                            ? AlertSeverity.Critical
                            : AlertCode.UpdateStopped.Severity,
                },
                StringComparer.Ordinal
            );

    /// <summary>
    /// Returns the instances that are tied to their node, grouped by node. This includes scheduled instances between runs. It
    /// excludes instances that can start anywhere, and finished run-once instances.
    /// </summary>
    private static ILookup<NodeId, Assignment> Homes(ClusterState state) =>
        state
            .Running.Assignments.All.Where(assignment =>
                (assignment.Wanted || IsWanted(state, assignment))
                && assignment.Role != InstanceRole.Follower
                && assignment.Spec is { MayRunElsewhere: false, OnEachNode: false }
                && !RunOnce.IsDone(assignment, state.Running.StatusOf(assignment))
            )
            .ToLookup(assignment => assignment.Node);

    /// <summary>Returns whether a healthy follower will become primary when this primary's lease expires.</summary>
    private static bool HasSuccessor(ClusterState state, Assignment assignment) =>
        assignment.Role == InstanceRole.Primary
        && Planning.Succession.AwaitedSince(state, assignment) is null
        && state
            .Running.Assignments.CopiesOf(assignment.Instance)
            .Any(copy => copy.Role == InstanceRole.Follower && Planning.Succession.IsAvailable(state, copy));

    private static IEnumerable<Node> Dead(ClusterState state) => state.Nodes.Active.Where(node => node.State == NodeState.Dead);

    private static Notice NodeNotice(AlertCode code, Node node, string text) => new(code, $"node/{node.Name}", text);

    private static IEnumerable<Notice> Waiting(ClusterState state, long nowMs, NodeDowntime downtime)
    {
        var homes = Homes(state);
        return Dead(state)
            .Where(node => homes[node.Id].Any())
            .SelectMany(node => Waiting(state, node, homes[node.Id], downtime.SinceMs(node), nowMs));
    }

    private static IEnumerable<Notice> Waiting(
        ClusterState state,
        Node node,
        IEnumerable<Assignment> all,
        long downMs,
        long nowMs
    )
    {
        var hasSuccessor = all.ToLookup(assignment => HasSuccessor(state, assignment));
        if (hasSuccessor[true].Any())
        {
            yield return Create(
                hasSuccessor[true],
                $"{node.Name} is dead and had the primary of {ListNames([.. hasSuccessor[true]])}; another replica takes over."
            );
        }

        var hasStandby = hasSuccessor[false]
            .ToLookup(assignment => LostHome.StandbyNodeOf(state, assignment) is { State: not NodeState.Dead });
        var needsMachine = hasStandby[true]
            .ToLookup(assignment => MachineNeeds.FindUnmetOnStandby(state, assignment) is not null);
        if (needsMachine[true].FirstOrDefault() is { } tied)
        {
            yield return Create(
                needsMachine[true],
                $"{node.Name} is dead; {ListNames([.. needsMachine[true]])} cannot run until that node is back. {tied.DisplayName} needs "
                    + $"{MachineNeeds.FindUnmetOnStandby(state, tied)!.Text} of that machine. When its standby's node has the same, "
                    + $"'{Suggestion.Failover.For(tied)} --force' starts it there."
            );
        }

        var isAutomatic = needsMachine[false].ToLookup(assignment => assignment.Spec.Home == HomePolicy.Standby);
        var shutDown = isAutomatic[true].ToLookup(assignment => CleanShutdown.IsPossible(state, assignment));
        if (shutDown[true].Any())
        {
            var first = shutDown[true].First().Instance;
            yield return Create(
                shutDown[true],
                $"{node.Name} {CleanShutdown.Describe(state, shutDown[true].First())}; "
                    + $"{ListNames([.. shutDown[true]])} will fail over only if the standby has the last "
                    + $"writes. '{Suggestion.Explain.For(state, first)}' shows the state of the standby, and "
                    + $"'{Suggestion.Failover.For(state, first)}' fails over now, and loses {LossOf(shutDown[true])}."
            );
        }

        var needsDecision = shutDown[false].ToLookup(assignment => StandbyLoss.NeedsDecision(state, assignment));
        if (needsDecision[true].Any())
        {
            var first = needsDecision[true].First();
            var command = $"{Suggestion.Failover.For(first)}{(first.HasLiftedLease ? " --machine-off" : "")}";
            var condition = first.HasLiftedLease ? "If that machine is off, " : "";
            var loss =
                first.History.Sync.BehindMs > 0
                    ? $"the writes that it has missed since {ClusterTimeText.Format(state.PastMs(first.History.Sync.BehindMs))}"
                    : "the writes that it lacks";
            yield return Create(
                needsDecision[true],
                $"{node.Name} is dead; {ListNames([.. needsDecision[true]])} will not fail over automatically, because the standby "
                    + $"may lack confirmed writes. Start {node.Name} to lose nothing. {condition}'{command}' continues with the standby, "
                    + $"and loses {loss}."
                    + WithoutStandby(state, node, needsDecision[true])
            ) with
            {
                Command = command,
            };
        }

        var isLimited = needsDecision[false]
            .ToLookup(assignment => StandbyLoss.MaxMs(state, assignment) is not null && !assignment.History.Sync.HasAllWrites);
        if (isLimited[true].Any())
        {
            var first = isLimited[true].First().Instance;
            yield return Create(
                isLimited[true],
                $"{node.Name} is dead; {ListNames([.. isLimited[true]])} will fail over only if 'standby_max_loss' allows it. "
                    + $"'{Suggestion.Explain.For(state, first)}' shows the state of the standby, and "
                    + $"'{Suggestion.Failover.For(state, first)}' fails over now, and loses {LossOf(isLimited[true])}."
            );
        }

        if (isLimited[false].Any())
        {
            // A lease from before the delay was lowered must expire too.
            var delayMs = isLimited[false]
                .Max(assignment =>
                    Math.Max(
                        Operations.FailoverJob.IsUnderWay(state, assignment)
                            ? 0
                            : Standbys.FailoverDelay(state, assignment).TotalMilliseconds,
                        Health.HealthTiming.WaitFor(assignment.LongLease.MaxTtl).TotalMilliseconds
                    )
                );
            var failoverMs = downMs == 0 ? 0 : downMs + (long)delayMs;
            var when = failoverMs > nowMs ? $"in {Age.Format(failoverMs - nowMs)}" : "as soon as possible";
            yield return Create(
                isLimited[false],
                $"{node.Name} is dead; {ListNames([.. isLimited[false]])} will fail over to a standby {when}. "
                    + $"If the machine is off, '{Suggestion.Failover.For(isLimited[false].First())} --machine-off' "
                    + $"fails over now, and loses {LossOf(isLimited[false])}."
                    + WithoutStandby(state, node, isAutomatic[true])
            ) with
            {
                FailoverMs = failoverMs,
            };
        }

        if (isAutomatic[false].Any())
        {
            yield return Create(
                isAutomatic[false],
                $"{node.Name} is dead; {ListNames([.. isAutomatic[false]])} cannot run until that node is back. If that "
                    + $"takes too long, '{Suggestion.Failover.For(isAutomatic[false].First())}' fails over to the "
                    + "standby and loses the latest writes."
                    + WithoutStandby(state, node, isAutomatic[false])
            );
        }

        if (hasStandby[false].Any())
        {
            yield return Create(
                hasStandby[false],
                $"{node.Name} is dead; {ListNames([.. hasStandby[false]])} cannot run until that node is back. "
                    + $"{RecoveryAdvice(node, hasStandby[false].Any(assignment => HasBackup(state, assignment)))}"
            );
        }

        Notice Create(IEnumerable<Assignment> down, string text) =>
            NodeNotice(AlertCode.NodeDeadWithInstances, node, text) with
            {
                IsOutage = true,
                SinceMs = downMs,
                Components = [.. down.Select(assignment => assignment.Instance.Component).Distinct()],
                Instances = [.. down.Select(assignment => assignment.Instance)],
                Effect = $"{ListNames([.. down])} {(down.Count() == 1 ? "does" : "do")} not serve.",
                Command = Suggestion.Explain.For(down.First()),
            };
    }

    private static string LossOf(IEnumerable<Assignment> instances) => StandbyLoss.Describe(instances.First());

    /// <summary>
    /// Returns advice on recovering an instance in case its standby copy is unusable. The advice is always shown, because only
    /// the leader knows whether the copy is complete and current.
    /// </summary>
    private static string WithoutStandby(ClusterState state, Node node, IEnumerable<Assignment> instances) =>
        $" '{Suggestion.Explain.For(instances.First())}' shows whether the standby can be used. "
        + RecoveryAdvice(node, instances.Any(assignment => HasBackup(state, assignment)));

    private static string RecoveryAdvice(Node node, bool hasBackups) =>
        !node.MayBeAbandoned
            ? $"The node's last report was: {node.Condition!.Text}"
            : DiskCopies.Advice(node)
                ?? $"If the node never comes back, 'pryvd node decommission {node.Name}' removes "
                    + $"it{(hasBackups ? ", and 'pryvd backup restore --lost' then restores the last backups on other nodes" : "")}.";

    private static IEnumerable<Notice> Idle(ClusterState state, NodeDowntime downtime)
    {
        var homes = Homes(state);
        return Dead(state)
            .Where(node => !homes[node.Id].Any())
            .Select(node =>
                NodeNotice(
                    AlertCode.NodeDead,
                    node,
                    $"{node.Name} is dead; {DescribeCopiesOn(state, node, downtime.SinceMs(node))}. {DiskCopies.Advice(node)}".TrimEnd()
                ) with
                {
                    SinceMs = downtime.SinceMs(node),
                }
            );
    }

    private static string DescribeCopiesOn(ClusterState state, Node node, long downMs)
    {
        var standbys = state.Running.Assignments.StandbysOn(node.Id).ToList();
        var followers = state.Running.Assignments.On(node.Id).Where(item => item.Role == InstanceRole.Follower).ToList();
        var departed = (
            from job in state.Jobs.Values
            let failover = Operations.FailoverJob.FailoverOf(job)
            where failover?.From == node.Name && failover.AtMs >= downMs
            select state.Running.Assignments.Find(failover.Instance)
        )
            .OfType<Assignment>()
            .Distinct()
            .ToList();
        List<string> copies = [];
        if (departed.Count > 0)
        {
            copies.Add($"{ListNames(departed)}, which failed over{(standbys.Count + followers.Count > 0 ? "," : "")}");
        }

        if (standbys.Count > 0)
        {
            copies.Add($"the standby of {ListNames(standbys)}");
        }

        if (followers.Count > 0)
        {
            copies.Add($"the {(followers.Count == 1 ? "replica" : "replicas")} {ListNames(followers)}");
        }

        return copies.Count == 0 ? "no project depends on it" : $"it had {string.Join(" and ", copies)}";
    }

    /// <summary>
    /// Reports instances whose nodes were removed from the cluster, with the restore command if a backup exists.
    /// </summary>
    private static IEnumerable<Notice> Lost(ClusterState state)
    {
        var homeless = state
            .Running.Assignments.All.Where(assignment =>
                LostHome.IsHomeNodeRemoved(state, assignment) && IsWanted(state, assignment)
            )
            .ToList();
        var (saved, unsaved) = (
            homeless.FindAll(assignment => LostHome.IsLost(state, assignment) && IsBackupNewest(state, assignment)),
            homeless.FindAll(assignment => LostHome.IsLost(state, assignment) && !IsBackupNewest(state, assignment))
        );
        return saved
            .GroupBy(assignment => assignment.Instance.Component)
            .Select(group => group.ToList())
            .Select(assignments => new Notice(
                AlertCode.HomeLost,
                $"component/{assignments[0].Instance.Component}",
                $"{ListNames(assignments)} lost {(assignments.Count == 1 ? "its" : "their")} data with a node that was "
                    + "removed from the cluster. 'pryvd backup restore --lost' restores the last "
                    + $"{(assignments.Count == 1 ? "backup" : "backups")} on other nodes."
            ))
            .Concat(
                unsaved.Select(assignment => InstanceNotice(AlertCode.HomeLost, assignment, DescribeLostHome(state, assignment)))
            )
            .Concat(
                homeless
                    .Except(saved)
                    .Except(unsaved)
                    .Select(assignment =>
                        InstanceNotice(
                            AlertCode.HomeLost,
                            assignment,
                            $"{assignment.DisplayName} does not run: its node was removed from the cluster, and no other "
                                + $"replica is healthy. '{Suggestion.Explain.For(assignment)}' shows details."
                        )
                    )
            )
            .Select(notice => notice with { IsOutage = true });
    }

    private static Notice InstanceNotice(AlertCode code, Assignment assignment, string text) =>
        new(code, $"instance/{assignment.Instance}", text);

    /// <summary>
    /// Reports instances that are not assigned to a node. The notice omits the reason, because only the leader knows each node's
    /// free capacity.
    /// </summary>
    private static IEnumerable<Notice> Unplaced(ClusterState state) =>
        state
            .Running.Components.Values.Where(component => !Planning.DesiredInstances.AwaitOwner(state.Running, component))
            .Select(component => Planning.DesiredInstances.Unplaced(state, component).ToList())
            .Where(instances => instances.Count > 0)
            .Select(instances => new Notice(
                AlertCode.InstanceUnplaced,
                $"component/{instances[0].Component}",
                DescribeUnplaced(state, instances[0], instances.Count - 1)
            )
            {
                IsOutage = true,
            });

    private static string DescribeUnplaced(ClusterState state, InstanceId first, int others)
    {
        var subject =
            others > 0
                ? $"{state.NameOf(first)} and {others} more of {state.NameOf(first.Component)} have"
                : $"{state.NameOf(first)} has";
        return $"{subject} no node; '{Suggestion.Explain.For(state, first)}' shows why.";
    }

    private static string DescribeLostHome(ClusterState state, Assignment assignment)
    {
        var noBackup = HasBackup(state, assignment) ? "" : ", and the cluster knows of no backup";
        return $"{assignment.DisplayName} does not run{noBackup}: {LostHome.Explain(state, assignment)}.";
    }

    private static bool IsWanted(ClusterState state, Assignment assignment) =>
        state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is { Stopped: false, Deleting: false } component
        && component.Spec.Has(assignment.Instance)
        && !RunOnce.IsDone(assignment, state.Running.StatusOf(assignment));

    private static bool HasBackup(ClusterState state, Assignment assignment) =>
        BackupJob.DataMsOf(state, assignment.Instance) > 0;

    /// <summary>Returns whether the last backup is the newest available copy of the data.</summary>
    private static bool IsBackupNewest(ClusterState state, Assignment assignment) =>
        HasBackup(state, assignment) && !LostHome.HasNewerData(state, assignment);

    private static string ListNames(List<Assignment> assignments) =>
        string.Join(", ", assignments.Take(MaxListedNames).Select(item => item.DisplayName))
        + (assignments.Count > MaxListedNames ? $" and {assignments.Count - MaxListedNames} more" : "");

    /// <summary>Reports healthy instances that run with outdated files, because the new files could not be rendered.</summary>
    private static IEnumerable<Notice> OutdatedFiles(ClusterState state) =>
        state
            .Running.Assignments.All.Where(assignment =>
                assignment.Wanted
                && state.Running.StatusOf(assignment)
                    is { State: InstanceState.Healthy, Reason: StatusReason.FormerFile or StatusReason.TemplateRefused }
            )
            .Select(assignment =>
                InstanceNotice(
                    AlertCode.ConfigFileOutdated,
                    assignment,
                    $"{assignment.DisplayName} runs, but {state.Running.StatusOf(assignment)!.Detail}"
                )
            );

    /// <summary>Returns the scheduled instances of enabled components that are waiting for their next start time.</summary>
    private static IEnumerable<Assignment> BetweenRuns(ClusterState state) =>
        state.Running.Assignments.All.Where(assignment =>
            assignment is { Wanted: false, Spec.Schedule: not null }
            && state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is { Stopped: false, Deleting: false }
        );

    /// <summary>
    /// Reports scheduled instances whose last execution failed. The notice remains until a later execution succeeds.
    /// </summary>
    private static IEnumerable<Notice> FailedRuns(ClusterState state) =>
        BetweenRuns(state)
            .Where(assignment => assignment.Runs is [.., { Failure.Length: > 0 }])
            .Select(assignment =>
                RunNotice(
                    AlertCode.RunFailed,
                    assignment,
                    $"The last run of {assignment.DisplayName} failed: {assignment.Runs[^1].Failure}. "
                        + $"'{Suggestion.Logs.For(assignment)}' shows its output, "
                        + $"'{Suggestion.Trigger.For(assignment.Instance.Component)}' runs it now."
                )
            );

    /// <summary>
    /// Reports scheduled instances that did not start on time. Instances on a dead node are reported in that node's notice
    /// instead.
    /// </summary>
    private static IEnumerable<Notice> MissedRuns(ClusterState state, long nowMs) =>
        from assignment in BetweenRuns(state)
        where assignment.ScheduleCheckedMs > 0 && state.Nodes.Find(assignment.Node) is { IsUnresponsive: false, IsRemoved: false }
        let due = CronSchedule.Next(assignment.Spec.Schedule!, state.PastMs(assignment.ScheduleCheckedMs))
        where due + LateRunGrace.TotalMilliseconds < nowMs
        select RunNotice(
            AlertCode.RunMissed,
            assignment,
            $"{assignment.DisplayName} was due {Age.Format(nowMs - due.Value)} ago and has not run; "
                + $"'{Suggestion.Explain.For(assignment)}' shows why. The missed run starts as soon as possible."
        );

    /// <summary>A run that never ends keeps all later ones from starting.</summary>
    private static IEnumerable<Notice> EndlessRuns(ClusterState state, long nowMs) =>
        from assignment in state.Running.Assignments.All
        where assignment is { Wanted: true, Spec.Schedule: not null, ScheduleCheckedMs: > 0 }
        where state.Nodes.Find(assignment.Node) is { IsUnresponsive: false, IsRemoved: false }
        where
            CronSchedule.Next(assignment.Spec.Schedule!, state.PastMs(assignment.ScheduleCheckedMs))
                + LateRunGrace.TotalMilliseconds
            < nowMs
        select RunNotice(
            AlertCode.RunMissed,
            assignment,
            $"{assignment.DisplayName} has missed a scheduled run, because its previous run has not ended; '{Suggestion.Logs.For(assignment)}' shows its output."
        );

    private static IEnumerable<Notice> FailedPartRuns(ClusterState state) =>
        from instance in state.Running.Assignments.All
        where instance is { Wanted: true, PartSchedules.Count: > 0 }
        let failed = instance.PartSchedules.Where(part => part.Value.Runs is [.., { Failure.Length: > 0 }]).ToList()
        where failed.Count > 0
        let name = state.NameOf(instance.Instance with { Part = failed[0].Key })
        select RunNotice(
            AlertCode.RunFailed,
            instance,
            string.Concat(
                failed.Select(part =>
                    $"The last run of {state.NameOf(instance.Instance with { Part = part.Key })} failed: {part.Value.Runs[^1].Failure}. "
                )
            ) + $"'{Suggestion.Logs.For(name)}' shows its output, '{Suggestion.Trigger.For(name)}' runs it now."
        );

    /// <summary>A run that never ends keeps all later ones from starting.</summary>
    private static IEnumerable<Notice> MissedPartRuns(ClusterState state, long nowMs) =>
        from instance in state.Running.Assignments.All
        where instance.PartSchedules.Count > 0 && state.Nodes.Find(instance.Node) is { IsUnresponsive: false, IsRemoved: false }
        let late = PartSchedule
            .AllOf(instance)
            .FirstOrDefault(item => item.Schedule.NextMs(state, instance, item.Part) + LateRunGrace.TotalMilliseconds < nowMs)
        where late.Part is not null
        let name = state.NameOf(instance.Instance with { Part = late.Part.Name })
        select RunNotice(
            AlertCode.RunMissed,
            instance,
            $"{name} has missed a scheduled run{(late.Schedule.Run > 0 ? ", because its previous run has not ended" : "")}; '{Suggestion.Logs.For(name)}' shows its output."
        );

    private static Notice RunNotice(AlertCode code, Assignment assignment, string text) =>
        new(code, $"instance/{assignment.Instance}", text);

    private static IEnumerable<Notice> Stuck(ClusterState state) =>
        state
            .Running.Assignments.All.Where(assignment =>
                (assignment.Wanted || AwaitsLostData(state, assignment))
                && !LostHome.IsHomeNodeRemoved(state, assignment)
                && state.Running.StatusOf(assignment) is { } status
                && IsStuck(status)
                && !IsReportedByUpdate(state, status)
            )
            .Select(assignment =>
                InstanceNotice(AlertCode.InstanceDown, assignment, Why(assignment, state.Running.StatusOf(assignment)!)) with
                {
                    IsOutage = true,
                }
            );

    /// <summary>
    /// Whether the alert about a halted update already covers this instance's outage, so that it needs no alert of its own.
    /// </summary>
    private static bool IsReportedByUpdate(ClusterState state, InstanceStatus status) =>
        status.State != InstanceState.DataLost
        && state.Running.Components.GetValueOrDefault(status.Instance.Component) is { } component
        && status.SpecVersion == component.RunVersion
        && UpdateProgress.From(state, component).Phase == UpdatePhase.Halted;

    private static string Why(Assignment assignment, InstanceStatus status) =>
        status.Detail.Length > 0
            ? $"{assignment.DisplayName} is {status.State.Word()}: {status.Detail}; '{Suggestion.Explain.For(assignment)}' shows details."
            : $"{assignment.DisplayName} is {status.State.Word()}; '{Suggestion.Explain.For(assignment)}' shows why.";

    /// <summary>
    /// Whether an instance is stuck. An instance with failing health checks normally does not count as stuck, because it will be
    /// restarted. It does count if its component disables these restarts.
    /// </summary>
    private static bool IsStuck(InstanceStatus status) =>
        status.State is InstanceState.DataLost or InstanceState.CrashLoop or InstanceState.GaveUp or InstanceState.Failed
        || status is { State: InstanceState.Unhealthy, Reason: StatusReason.RemovedUsersRemain };

    /// <summary>
    /// Whether an instance that should run has lost its data. Includes an instance that was stopped for an update and cannot
    /// restart without the data.
    /// </summary>
    private static bool AwaitsLostData(ClusterState state, Assignment assignment) =>
        IsWanted(state, assignment) && state.Running.StatusOf(assignment) is { State: InstanceState.DataLost };
}
