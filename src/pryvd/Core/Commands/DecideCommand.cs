using Google.Protobuf.Collections;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Rows;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Commands;

/// <summary>
/// Applies the leader's decisions about instances. Each decision is validated separately, and is rejected if the state that it
/// was based on has changed. The reply lists the indexes of the rejected decisions. All other decisions are applied, and each is
/// recorded as an event with its reason.
/// </summary>
internal static partial class DecideCommand
{
    public const string RestartAction = "restart";
    public const string VerifyAction = "verify";
    public const string InSyncAction = "in_sync";
    public const string OutOfSyncAction = "out_of_sync";
    public const string AwaitAction = "await";
    public const string QuorumAction = "quorum";
    public const string PortsAction = "ports";
    public const string StandbyAction = "standby";
    public const string CopyKeptAction = "copy_kept";
    public const string StandbyReadyAction = "standby_ready";
    public const string SpreadStandbyAction = "spread_standby";

    public static CommandReply Apply(StateTransaction transaction, Decide command)
    {
        if (command.Decisions.Count + command.Steps.Count is 0 or > Limits.DecisionsInCommand)
        {
            return Reply.Invalid(
                $"a command must hold between 1 and {Limits.DecisionsInCommand} decisions, not {command.Decisions.Count + command.Steps.Count}"
            );
        }

        var reply = Reply.Ok();
        for (var i = 0; i < command.Decisions.Count; i++)
        {
            if (Apply(transaction, command.Decisions[i]) is { } rejection)
            {
                reply.Refused.Add(new Refusal { Position = i, Reason = rejection });
            }
        }

        for (var i = 0; i < command.Steps.Count; i++)
        {
            if (UpdateSteps.Apply(transaction, command.Steps[i]) is { } rejection)
            {
                reply.Refused.Add(new Refusal { Position = command.Decisions.Count + i, Reason = rejection });
            }
        }

        return reply;
    }

    /// <summary>Applies a decision made by a job. Only jobs can transfer an instance's data folder to another node.</summary>
    public static string? ApplyForJob(StateTransaction transaction, Decision decision, long job) =>
        Apply(transaction, decision, job);

    /// <summary>
    /// Applies a decision about an instance. Returns null on success, or the reason for rejecting the decision.
    /// </summary>
    /// <param name="job">The job that made the decision, or 0 for the planner.</param>
    private static string? Apply(StateTransaction transaction, Decision decision, long job = 0)
    {
        var instance = InstanceId.FromNumber(decision.Component, decision.Ordinal);
        var component = transaction.State.Running.Components.GetValueOrDefault(decision.Component);
        var old = transaction.State.Running.Assignments.Find(instance);

        // A decision is normally rejected as stale if its instance has changed since. Skip this check if a job replaces the data
        // and the same log entry has just changed the instance, because that change already passed it.
        var followsOwnChange = job > 0 && decision.Action == JobDecision.Replace && old?.Changed == transaction.Index;
        if (!followsOwnChange && CheckNotStale(decision, component, old) is { } stale)
        {
            return stale;
        }

        return (decision.Action, component, old) switch
        {
            ("place", { } current, _) => Place(transaction, decision, current, instance, old),
            ("update", { } current, { } assignment) => Update(transaction, decision, current, assignment),
            ("start", { } current, { } assignment) => Start(transaction, decision, current, assignment),
            ("stop", _, { } assignment) => Stop(transaction, decision, assignment),
            ("remove", { } current, { } assignment) => Remove(transaction, decision, current, assignment),
            (RestartAction, { } current, { } assignment)
                when transaction.State.Cluster!.ClusterVersion >= FeatureVersions.RollingRestarts => Restart(
                transaction,
                decision,
                current,
                assignment
            ),
            (VerifyAction, { } current, { } assignment)
                when transaction.State.Cluster!.ClusterVersion >= FeatureVersions.UpdateVerification => Verify(
                transaction,
                decision,
                current,
                assignment
            ),
            (JobDecision.Move, { } current, { } assignment) when job > 0 => Move(transaction, decision, current, assignment, job),
            (JobDecision.MakePrimary, { } current, { } assignment)
                when transaction.State.Cluster!.ClusterVersion >= FeatureVersions.Replicas => MakePrimary(
                transaction,
                decision,
                current,
                assignment
            ),
            (InSyncAction or OutOfSyncAction, _, { } assignment)
                when transaction.State.Cluster!.ClusterVersion >= FeatureVersions.InSyncFollowers => Sync(
                transaction,
                decision,
                assignment
            ),
            (AwaitAction, _, { Role: InstanceRole.Primary } assignment)
                when transaction.State.Cluster!.ClusterVersion >= FeatureVersions.InSyncFollowers => RecordFailoverWait(
                transaction,
                decision,
                assignment
            ),
            (PortsAction, { } current, { } assignment)
                when transaction.State.Cluster!.ClusterVersion >= FeatureVersions.PortReassignment => ReassignPorts(
                transaction,
                decision,
                current,
                assignment
            ),
            (StandbyAction, _, { } assignment) when transaction.State.Cluster!.ClusterVersion >= FeatureVersions.Standbys =>
                SetStandby(transaction, decision, assignment),
            (SpreadStandbyAction, _, { } assignment) => SpreadStandby(transaction, decision, assignment),
            (CopyKeptAction, { } wanted, { } assignment) when DataRollbacks.AreRecorded(transaction.State) =>
                DataRollbackTransactions.RecordCopy(transaction, decision, wanted, assignment),
            (JobDecision.DataReturned, { } wanted, { } assignment) when job > 0 && DataRollbacks.AreRecorded(transaction.State) =>
                DataRollbackTransactions.RecordReturn(transaction, wanted, assignment),
            (StandbyReadyAction, _, { } assignment) when DataHistories.AreRecorded(transaction) => FinishHandover(
                transaction,
                decision,
                assignment
            ),
            (JobDecision.Replace, _, { } assignment) when DataHistories.AreRecorded(transaction) => Replace(
                transaction,
                decision,
                assignment,
                job
            ),
            (QuorumAction, _, { Role: InstanceRole.Primary, Spec.IsSynchronous: true } assignment) => SetQuorum(
                transaction,
                decision,
                assignment
            ),
            ("place" or "update" or "start" or "stop" or "remove", _, _) =>
                $"{instance} has no assignment, or its component is gone",
            _ => $"'{Clip.To(decision.Action, 32)}' is not a valid action; expected place, update, stop, start or remove",
        };
    }

    private static string? CheckNotStale(Decision decision, Component? component, Assignment? old)
    {
        var version = component?.Version ?? 0;
        if (version != decision.ComponentVersion)
        {
            return $"component {Clip.To(decision.Component, Names.MaxName)} has version {version}, but the decision was based on {decision.ComponentVersion}";
        }

        var changed = old?.Changed ?? LogIndex.Zero;
        return changed.Value == decision.AssignmentChanged
            ? null
            : $"the assignment was changed at index {changed}, but the decision was based on {decision.AssignmentChanged}";
    }

    private static string? Place(
        StateTransaction transaction,
        Decision decision,
        Component current,
        InstanceId instance,
        Assignment? old
    )
    {
        if (CheckShouldRun(current, instance) is { } unwanted)
        {
            return unwanted;
        }

        if (FindVersion(transaction.State.Running, current, old, decision.Version) is not { } component)
        {
            return $"version {decision.Version} is neither approved nor the version of {instance}";
        }

        var id = new NodeId(decision.NodeId);
        if (
            (
                CheckNodeAccepts(transaction, id, decision.NodeChanged)
                ?? CheckNoOtherCopy(transaction, id, instance)
                ?? CheckHandedOver(transaction, old)
                ?? CheckPorts(transaction, decision.Ports, component.Spec, id, instance)
            ) is
            { } error
        )
        {
            return error;
        }

        if (old is null && transaction.State.Running.Assignments.Count >= Limits.Instances)
        {
            return $"the cluster has {Limits.Instances} instances, which is the cluster's limit";
        }

        var placed = ScheduledRuns.Placed(
            transaction,
            DataHistories.Resume(transaction, Placed(transaction, decision, component, old)),
            old
        );

        if (transaction.State.Running.OrphanedHomes.GetValueOrDefault(instance) is { } orphanedHome && orphanedHome.Node == id)
        {
            var data = DataRollbacks.AfterPlacement(transaction.State, component, orphanedHome.Rollback);
            placed = data.BlocksStart
                ? placed with
                {
                    Rollback = data,
                    Wanted = false,
                    HomeMade = true,
                }
                : placed with
                {
                    Rollback = data,
                };
        }

        if (placed.AwaitsCloneData)
        {
            placed = placed with { Wanted = false };
        }

        // Drop the instance's last reported status, which was for its previous assignment to a node.
        transaction.RemoveStatus(instance);
        transaction.Remove(Tables.OrphanedHomes, transaction.State.Running.OrphanedHomes.GetValueOrDefault(instance));
        transaction.KeepSpec(placed);
        transaction.Change(old, placed, "instance.placed");
        return null;
    }

    private static Component? FindVersion(ComponentTables running, Component component, Assignment? old, long version)
    {
        if (version == 0)
        {
            return component;
        }

        if (version == old?.SpecVersion)
        {
            return ApprovedVersions.Of(component, old);
        }

        return version == component.Approved ? ApprovedVersions.Find(running, component) : null;
    }

    private static Assignment Placed(StateTransaction transaction, Decision decision, Component component, Assignment? old)
    {
        var instance = InstanceId.FromNumber(decision.Component, decision.Ordinal);
        var role = Roles.For(transaction.State.Running, component.Spec, instance, new NodeId(decision.NodeId), old);
        var (isMade, job, from) = HomeOn(transaction, decision, old);
        return new Assignment
        {
            Instance = instance,
            Role = role,
            Quorum = NewQuorum(transaction, component.Spec),
            Node = new NodeId(decision.NodeId),
            Generation = transaction.Index.Value,
            SpecVersion = component.Version,
            RunVersion = component.RunVersion,
            Spec = component.Spec,
            Wanted = true,
            HomeMade = isMade,
            HomeJob = job,
            HomeFrom = role == InstanceRole.Follower ? 0 : from,
            Restart = 0,
            DoneTasks = old?.DoneTasks ?? "",
            ChosenNode = old?.ChosenNode,
            PortNode = PortNodeAfter(transaction, decision, old),
            Release = Release(transaction, component, instance),
            VersionAssignedMs = AssignedAtMs(transaction, component),
            KnownPorts = old?.KnownPorts ?? KnownPorts.None,
            Ports = StandIns.RegularPorts(decision.Ports),
            SparePorts = StandIns.SparePorts(decision.Ports),
            Reason = Clip.To(decision.Reason, Limits.ReasonCharacters),
            Changed = transaction.Index,
        };
    }

    /// <summary>
    /// Returns the cluster's record of the instance's data folder on the target node. A folder left by a removed instance counts
    /// too. Otherwise a re-added instance could silently start with outdated data.
    /// </summary>
    private static (bool IsMade, long Job, long From) HomeOn(StateTransaction transaction, Decision decision, Assignment? old)
    {
        if (old is not null && old.Node.Value == decision.NodeId)
        {
            return (old.HomeMade, old.HomeJob, old.HomeFrom);
        }

        var orphaned = transaction.State.Running.OrphanedHomes.GetValueOrDefault(
            InstanceId.FromNumber(decision.Component, decision.Ordinal)
        );
        if (orphaned is not null && orphaned.Node.Value == decision.NodeId)
        {
            return (orphaned.From > 0, orphaned.Job, orphaned.From);
        }

        return default;
    }

    /// <summary>
    /// Returns the component version whose 'release' hook (for example a database migration) this instance must run, or 0. Only
    /// the first instance that starts with a new version runs the hook.
    /// </summary>
    private static long Release(StateTransaction transaction, Component component, InstanceId instance) =>
        component.IsReleasePending
        && !transaction
            .State.Running.Assignments.ForComponent(component.Name)
            .Any(assignment => assignment.Release == component.RunVersion && assignment.Instance != instance)
            ? component.RunVersion
            : 0;

    /// <summary>The time from which the timeouts of an update are measured.</summary>
    private static long AssignedAtMs(StateTransaction transaction, Component component) =>
        component.Spec.Update is null && transaction.State.Cluster!.ClusterVersion < FeatureVersions.AutomaticRollback
            ? 0
            : transaction.TimeMs;

    private static string? Update(StateTransaction transaction, Decision decision, Component component, Assignment old)
    {
        if (
            (
                CheckInCount(component, old.Instance)
                ?? CheckPorts(transaction, decision.Ports, component.Spec, old.Node, old.Instance)
            ) is
            { } error
        )
        {
            return error;
        }

        if (component.Deleting || old.SpecVersion == component.Version)
        {
            return $"{old.Instance} has spec {old.SpecVersion} already, or its component is being deleted";
        }

        if (component.Update.IsPaused)
        {
            return $"the update of {component.Name} is paused";
        }

        if (old.Rollback.ReturnTo > 0)
        {
            return $"{old.Instance} must first be rolled back to its data from before the update";
        }

        var unchanged = old.Unchanged;
        var release = old.Release;
        var previous = old.Previous;
        if (component.RunVersion != old.RunVersion)
        {
            unchanged =
                transaction.State.Cluster!.ClusterVersion < FeatureVersions.PartialRestarts
                    ? Assignment.NoParts
                    : RuntimeSpec.UnchangedParts(old, component.Spec, component.RunVersion, withFiles: true);
            release = old.Wanted ? Release(transaction, component, old.Instance) : 0;
            unchanged = previous?.RunVersion == component.RunVersion ? previous.Unchanged : unchanged;
            previous =
                transaction.State.Cluster.ClusterVersion < FeatureVersions.PreviousRuns || component.ForcesDataRollback
                    ? null
                    : PreviousRun.After(transaction.State.Running, old, component.Spec);
        }

        var next = old with
        {
            Rollback = DataRollbacks.AfterUpdate(transaction.State, component, old),
            SpecVersion = component.Version,
            RunVersion = component.RunVersion,
            Unchanged = unchanged,
            Previous = previous,
            Quorum = component.Spec.IsSynchronous && old.Spec.IsSynchronous ? old.Quorum : NewQuorum(transaction, component.Spec),
            Spec = component.Spec,
            Role = Roles.For(transaction.State.Running, component.Spec, old.Instance, old.Node, old),
            VersionAssignedMs =
                component.RunVersion == old.RunVersion ? old.VersionAssignedMs : AssignedAtMs(transaction, component),
            Verify = component.RunVersion == old.RunVersion ? old.Verify : 0,
            Release = release,
            // A new program version restarts the instance anyway, so any pending restart request counts as done.
            Restart = component.RunVersion == old.RunVersion ? old.Restart : Math.Max(old.Restart, component.RestartFrom),
            RestartsChanged =
                old.RestartsChanged && (component.RunVersion == old.RunVersion || old.Restart >= component.RestartFrom),
            Ports = StandIns.RegularPorts(decision.Ports),
            SparePorts = StandIns.SparePorts(decision.Ports),
        };
        if (next.Rollback.BlocksStart)
        {
            // Stop all programs of the instance, so that the data snapshot taken before the update contains every write of the
            // previous version.
            next = next with { Wanted = false, Unchanged = Assignment.NoParts };
        }

        if (
            transaction.State.Cluster!.ClusterVersion >= FeatureVersions.CheckTrials
            && component.RunVersion == old.RunVersion
            && !old.Spec.Checks.SequenceEqual(component.Spec.Checks)
        )
        {
            next = next with { VersionAssignedMs = transaction.TimeMs };
            ForgetFailedChecks(transaction, old);
        }

        transaction.Change(old, WithReason(ScheduledRuns.Updated(transaction, old, next), decision), "instance.updated");
        return null;
    }

    /// <summary>A status does not name the checks that it comes from, so an earlier failure would count against the new ones.</summary>
    private static void ForgetFailedChecks(StateTransaction transaction, Assignment assignment)
    {
        if (
            transaction.State.Running.StatusOf(assignment) is
            { State: InstanceState.CrashLoop or InstanceState.Backoff or InstanceState.Unhealthy } status
        )
        {
            var awaited = status with
            {
                State = InstanceState.Starting,
                Detail = StatusReason.ChecksAwaited.Sentence(),
                ReportedNote = StatusReason.ChecksAwaited,
                SinceMs = transaction.TimeMs,
                Changed = transaction.Index,
            };
            transaction.Put(Model.Rows.Tables.InstanceStatuses, awaited);
        }
    }

    private static string? Verify(StateTransaction transaction, Decision decision, Component component, Assignment old)
    {
        if (component.Spec.Update?.Verify is null || old.RunVersion != component.RunVersion || old.Verify == old.RunVersion)
        {
            return $"{old.Instance} cannot be verified: it has no verify check, runs another version, or is already being verified";
        }

        transaction.Change(old, WithReason(old with { Verify = old.RunVersion }, decision), "instance.verify");
        return null;
    }

    private static string? Start(StateTransaction transaction, Decision decision, Component component, Assignment old)
    {
        if (
            (CheckShouldRun(component, old.Instance) ?? (old.Wanted ? $"{old.Instance} is already set to run" : null)) is
            { } error
        )
        {
            return error;
        }

        if (old.Rollback.BlocksStart)
        {
            return $"the data of {old.Instance} must be copied or rolled back first";
        }

        transaction.Change(
            old,
            WithReason(
                ScheduledRuns.Started(transaction, old) with
                {
                    Release = ReleaseAtStart(transaction, component, old),
                    StoppedAfterFailure = false,
                },
                decision
            ),
            "instance.started"
        );
        return null;
    }

    /// <summary>
    /// Returns the component version whose 'release' hook must run at the instance's next start. If the hook was already
    /// scheduled because older data was restored, it stays scheduled.
    /// </summary>
    private static long ReleaseAtStart(StateTransaction transaction, Component component, Assignment old)
    {
        if (DataHistories.AreRecorded(transaction) && old.Release == old.RunVersion)
        {
            return old.Release;
        }

        return old.RunVersion == component.RunVersion ? Release(transaction, component, old.Instance) : 0;
    }

    private static string? Restart(StateTransaction transaction, Decision decision, Component component, Assignment old)
    {
        if ((CheckShouldRun(component, old.Instance) ?? (old.Wanted ? null : $"{old.Instance} is stopped")) is { } error)
        {
            return error;
        }

        transaction.MarkAsRun(component);
        var isChanged =
            transaction.State.Cluster!.ClusterVersion >= FeatureVersions.PartialRestarts
            && !old.IsRestartPending(component)
            && transaction.State.Running.StatusOf(old)?.Reason == StatusReason.RestartAwaited;
        transaction.Change(
            old,
            WithReason(old with { Restart = transaction.Index.Value, RestartsChanged = isChanged }, decision),
            "instance.restart"
        );
        return null;
    }

    /// <summary>
    /// Assigns new ports and restarts the instance, so that an instance that is already running listens on the new ports.
    /// </summary>
    private static string? ReassignPorts(StateTransaction transaction, Decision decision, Component component, Assignment old)
    {
        if (
            (
                CheckShouldRun(component, old.Instance)
                ?? CheckPorts(transaction, decision.Ports, old.Spec, old.Node, old.Instance)
            ) is
            { } error
        )
        {
            return error;
        }

        transaction.Change(
            old,
            WithReason(
                old with
                {
                    Ports = StandIns.RegularPorts(decision.Ports),
                    SparePorts = StandIns.SparePorts(decision.Ports),
                    Restart = transaction.Index.Value,
                    RestartsChanged = false,
                },
                decision
            ),
            "instance.ports"
        );
        return null;
    }

    private static string? Stop(StateTransaction transaction, Decision decision, Assignment old)
    {
        if (!old.Wanted)
        {
            return $"{old.Instance} is stopped already";
        }

        var next = ScheduledRuns.Stopped(transaction, old) with
        {
            StoppedAfterFailure = ReplicaLosses.IsFailedPrimary(transaction.State, old),
        };
        transaction.Change(old, WithReason(next, decision), "instance.stopped");
        return null;
    }

    private static string? Remove(StateTransaction transaction, Decision decision, Component component, Assignment old)
    {
        transaction.RemoveStatus(old.Instance);
        transaction.Remove(old);
        RecordOrphanedHome(transaction, old);
        transaction.Emit(
            "instance.removed",
            InstanceTransactionExtensions.Subject(old.Instance),
            transaction.Show(old),
            transaction.Show(WithReason(old with { Wanted = false }, decision))
        );
        Deletions.RemoveIfEmpty(transaction, component);
        return null;
    }

    private static void RecordOrphanedHome(StateTransaction transaction, Assignment old)
    {
        if (
            old is not { HomeMade: true, Spec.KeepsData: true }
            || transaction.State.Cluster!.ClusterVersion < FeatureVersions.OrphanedHomes
        )
        {
            return;
        }

        var home = new OrphanedHome(
            old.Instance,
            old.Node,
            transaction.Index,
            old.HomeJob,
            old.Role == InstanceRole.Primary,
            old.HomeFrom
        );
        if (DataRollbacks.AreRecorded(transaction.State))
        {
            home = home with { Rollback = old.Rollback with { DataVersion = DataRollbacks.DataVersionOf(old) } };
        }

        transaction.Put(Tables.OrphanedHomes, DataHistories.Remember(transaction, old, home));
        if (transaction.State.Running.OrphanedHomes.Count > Limits.OrphanedHomes)
        {
            transaction.Remove(
                Tables.OrphanedHomes,
                transaction.State.Running.OrphanedHomes.Values.MinBy(orphaned => orphaned.Since)
            );
        }
    }

    private static Assignment WithReason(Assignment item, Decision decision) =>
        item with
        {
            Reason = Clip.To(decision.Reason, Limits.ReasonCharacters),
        };

    private static string? CheckShouldRun(Component component, InstanceId instance) =>
        component.Deleting || component.Stopped
            ? $"component {component.Name} is {(component.Deleting ? "being deleted" : "stopped")}"
            : CheckInCount(component, instance);

    private static string? CheckInCount(Component component, InstanceId instance)
    {
        if (component.Spec.Has(instance))
        {
            return null;
        }

        var copies = component.Spec.IsReplicated ? $" with {component.Spec.Replicas} copies each" : "";
        return $"component {component.Name} has {component.Spec.Count} instances{copies}, so there is no {instance}";
    }

    /// <summary>
    /// Rejects a node that already hosts another replica of the instance, because a node failure would destroy both replicas.
    /// </summary>
    private static string? CheckNoOtherCopy(StateTransaction transaction, NodeId node, InstanceId instance) =>
        transaction
            .State.Running.Assignments.CopiesOf(instance)
            .FirstOrDefault(item => item.Instance != instance && item.Node == node)
            is { } other
            ? $"{other.Instance}, another replica of the same instance, is on that node"
            : null;

    private static string? CheckNodeAccepts(StateTransaction transaction, NodeId id, long decidedFrom)
    {
        if (transaction.State.Nodes.Find(id) is not { } node)
        {
            return $"there is no node {Clip.To(id.Value, Names.MaxName)}";
        }

        if (node.Changed.Value != decidedFrom)
        {
            return $"node {node.Name} was changed at index {node.Changed}, but the decision was based on {decidedFrom}";
        }

        var why = node switch
        {
            { State: not NodeState.Ready } => node.State.Word(),
            { Cordoned: true } => "cordoned",
            { Role: NodeRole.Witness } => "a witness",
            _ => null,
        };
        return why is null ? null : $"node {node.Name} does not accept instances: it is {why}";
    }

    /// <summary>
    /// Validates the port assignment. Every port in the spec needs a number, fixed ports must match the spec, and no other
    /// instance on the node may use the same number.
    /// </summary>
    private static string? CheckPorts(
        StateTransaction transaction,
        MapField<string, int> ports,
        ComponentSpec spec,
        NodeId node,
        InstanceId instance
    )
    {
        var specPorts = CopyPorts.ExpectedIn(ports, spec);
        if (ports.Count != specPorts.Count || ports.Values.Distinct().Count() < ports.Count)
        {
            return $"{instance} has {specPorts.Count} ports, but the decision assigns {ports.Count}, or assigns the same port "
                + "twice";
        }

        foreach (var (name, wanted) in specPorts)
        {
            if (!ports.TryGetValue(name, out var number) || number is < 1 or > SpecLimits.MaxPort || (wanted ?? number) != number)
            {
                return $"port {name} of {instance} was not assigned its configured number";
            }
        }

        var other = transaction
            .State.Running.Assignments.On(node)
            .FirstOrDefault(item => item.Instance != instance && item.AllPorts.Values.Any(ports.Values.Contains));
        return ports.Count > 0 && other is not null ? $"a port for {instance} is taken by {other.Instance} on that node" : null;
    }
}
