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
/// Applies the leader's decisions. Each is validated separately: a decision whose records have changed since planning is rejected
/// by its position in the command, and the others are applied (O4). Each decision is recorded as an event with its reason (O5).
/// </summary>
internal static partial class DecideCommand
{
    public const string RestartAction = "restart";
    public const string VerifyAction = "verify";
    public const string InSyncAction = "in_sync";
    public const string OutOfSyncAction = "out_of_sync";
    public const string AwaitAction = "await";
    public const string PortsAction = "ports";
    public const string StandbyAction = "standby";
    public const string CopyKeptAction = "copy_kept";
    public const string StandbyReadyAction = "standby_ready";

    public static CommandReply Apply(Draft draft, Decide command)
    {
        if (command.Decisions.Count + command.Steps.Count is 0 or > Limits.DecisionsInCommand)
        {
            return Reply.Invalid($"a command holds from 1 to {Limits.DecisionsInCommand} decisions, not {command.Decisions.Count + command.Steps.Count}");
        }

        var reply = Reply.Ok();
        for (var i = 0; i < command.Decisions.Count; i++)
        {
            if (Apply(draft, command.Decisions[i]) is { } refusal)
            {
                reply.Refused.Add(new Refusal { Position = i, Reason = refusal });
            }
        }

        for (var i = 0; i < command.Steps.Count; i++)
        {
            if (UpdateSteps.Apply(draft, command.Steps[i]) is { } refusal)
            {
                reply.Refused.Add(new Refusal { Position = command.Decisions.Count + i, Reason = refusal });
            }
        }

        return reply;
    }

    /// <summary>Applies a decision made by a job. Only jobs can transfer a home to another node.</summary>
    public static string? ApplyForJob(Draft draft, Decision decision, long job) => Apply(draft, decision, job);

    /// <summary>Applies the decision and returns null, or returns the reason for rejecting it.</summary>
    /// <param name="job">The job that made the decision, or 0 for the planner.</param>
    private static string? Apply(Draft draft, Decision decision, long job = 0)
    {
        var instance = InstanceId.Of(decision.Component, decision.Ordinal);
        var component = draft.State.Running.Components.GetValueOrDefault(decision.Component);
        var old = draft.State.Running.Assignments.Find(instance);

        // A job may record a replacement right after another decision on the same instance, which was checked itself.
        var followsOwnChange = job > 0 && decision.Action == JobDecision.Replace && old?.Changed == draft.Index;
        if (!followsOwnChange && Stale(decision, component, old) is { } stale)
        {
            return stale;
        }

        return (decision.Action, component, old) switch
        {
            ("place", { } wanted, _) => Place(draft, decision, wanted, instance, old),
            ("update", { } wanted, { } held) => Update(draft, decision, wanted, held),
            ("start", { } wanted, { } held) => Start(draft, decision, wanted, held),
            ("stop", _, { } held) => Stop(draft, decision, held),
            ("remove", { } wanted, { } held) => Remove(draft, decision, wanted, held),
            (RestartAction, { } wanted, { } held) when draft.State.Cluster!.ClusterVersion >= CommandVersions.Second => Restart(draft, decision, wanted, held),
            (VerifyAction, { } wanted, { } held) when draft.State.Cluster!.ClusterVersion >= CommandVersions.Second => Verify(draft, decision, wanted, held),
            (JobDecision.Move, { } wanted, { } held) when job > 0 => Move(draft, decision, wanted, held, job),
            (JobDecision.MakePrimary, { } wanted, { } held) when draft.State.Cluster!.ClusterVersion >= CommandVersions.Second => MakePrimary(draft, decision, wanted, held),
            (InSyncAction or OutOfSyncAction, _, { } held) when draft.State.Cluster!.ClusterVersion >= CommandVersions.Third => Sync(draft, decision, held),
            (AwaitAction, _, { Role: InstanceRole.Primary } held) when draft.State.Cluster!.ClusterVersion >= CommandVersions.Third => Await(draft, decision, held),
            (PortsAction, { } wanted, { } held) when draft.State.Cluster!.ClusterVersion >= CommandVersions.Fourth => GivePorts(draft, decision, wanted, held),
            (StandbyAction, _, { } held) when draft.State.Cluster!.ClusterVersion >= CommandVersions.Fourth => Keep(draft, decision, held),
            (CopyKeptAction, { } wanted, { } held) when DataRollbacks.AreRecorded(draft.State) =>
                DataRollbackDrafts.RecordCopy(draft, decision, wanted, held),
            (JobDecision.DataReturned, { } wanted, { } held) when job > 0 && DataRollbacks.AreRecorded(draft.State) =>
                DataRollbackDrafts.RecordReturn(draft, wanted, held),
            (StandbyReadyAction, _, { } held) when DataHistories.AreRecorded(draft) => FinishHandover(draft, decision, held),
            (JobDecision.Replace, _, { } held) when DataHistories.AreRecorded(draft) => Replace(draft, decision, held, job),
            ("place" or "update" or "start" or "stop" or "remove", _, _) => $"{instance} has no assignment, or its component is gone",
            _ => $"'{Clip.To(decision.Action, 32)}' is no action; it is place, update, stop, start or remove",
        };
    }

    private static string? Stale(Decision decision, Component? component, Assignment? old)
    {
        var version = component?.Version ?? 0;
        if (version != decision.ComponentVersion)
        {
            return $"component {Clip.To(decision.Component, Names.MaxName)} has version {version}, decided was from {decision.ComponentVersion}";
        }

        var changed = old?.Changed ?? LogIndex.Zero;
        return changed.Value == decision.AssignmentChanged
            ? null
            : $"the assignment was changed at index {changed}, decided was from {decision.AssignmentChanged}";
    }

    private static string? Place(Draft draft, Decision decision, Component component, InstanceId instance, Assignment? old)
    {
        var id = new NodeId(decision.NodeId);
        if ((NotRunning(component, instance) ?? NotTaking(draft, id, decision.NodeChanged) ?? OtherCopy(draft, id, instance) ?? BadPorts(draft, decision.Ports, component.Spec, id, instance)) is { } problem)
        {
            return problem;
        }

        if (old is null && draft.State.Running.Assignments.Count >= Limits.Instances)
        {
            return $"the cluster has {Limits.Instances} instances, which is the most it may have";
        }

        var placed = ScheduledRuns.Placed(draft, DataHistories.Resume(draft, Placed(draft, decision, component, old)), old);

        if (draft.State.Running.LeftHomes.GetValueOrDefault(instance) is { } leftHome && leftHome.Node == id)
        {
            var data = DataRollbacks.AfterPlacement(draft.State, component, leftHome.Rollback);
            placed = data.BlocksStart ? placed with { Rollback = data, Wanted = false, HomeMade = true } : placed with { Rollback = data };
        }

        // The old status belongs to another generation.
        draft.RemoveStatus(instance);
        draft.Remove(Tables.LeftHomes, draft.State.Running.LeftHomes.GetValueOrDefault(instance));
        draft.Change(old, placed, "instance.placed");
        return null;
    }

    private static Assignment Placed(Draft draft, Decision decision, Component component, Assignment? old)
    {
        var instance = InstanceId.Of(decision.Component, decision.Ordinal);
        var role = Roles.Of(draft.State.Running, component.Spec, instance, new NodeId(decision.NodeId), old);
        var (isMade, job, from) = HomeOn(draft, decision, old);
        return new Assignment
        {
            Instance = instance,
            Role = role,
            Node = new NodeId(decision.NodeId),
            Generation = draft.Index.Value,
            SpecVersion = component.Version,
            RunVersion = component.RunVersion,
            Spec = component.Spec,
            Wanted = true,
            HomeMade = isMade,
            HomeJob = job,
            HomeFrom = role == InstanceRole.Follower ? 0 : from,
            Restart = 0,
            Release = Release(draft, component, instance),
            GivenMs = GivenMs(draft, component),
            Ports = Numbers(decision.Ports),
            Reason = Clip.To(decision.Reason, Limits.ReasonCharacters),
            Changed = draft.Index,
        };
    }

    /// <summary>
    /// Returns what is known about the data that the instance has, or left behind, on the target node. This prevents an instance
    /// that was removed for a while from silently starting on older data.
    /// </summary>
    private static (bool IsMade, long Job, long From) HomeOn(Draft draft, Decision decision, Assignment? old)
    {
        if (old is not null && old.Node.Value == decision.NodeId)
        {
            return (old.HomeMade, old.HomeJob, old.HomeFrom);
        }

        var left = draft.State.Running.LeftHomes.GetValueOrDefault(InstanceId.Of(decision.Component, decision.Ordinal));
        if (left is not null && left.Node.Value == decision.NodeId)
        {
            return (left.From > 0, left.Job, left.From);
        }

        return default;
    }

    /// <summary>The first instance that starts with a new version runs that version's release hook.</summary>
    private static long Release(Draft draft, Component component, InstanceId instance) =>
        component.IsToRelease && !draft.State.Running.Assignments.Of(component.Name).Any(held => held.Release == component.RunVersion && held.Instance != instance) ? component.RunVersion : 0;

    /// <summary>The time from which the timeouts of an update are measured.</summary>
    private static long GivenMs(Draft draft, Component component) => component.Spec.Update is null && draft.State.Cluster!.ClusterVersion < CommandVersions.Fourth ? 0 : draft.TimeMs;

    private static string? Update(Draft draft, Decision decision, Component component, Assignment old)
    {
        if ((OutOfCount(component, old.Instance) ?? BadPorts(draft, decision.Ports, component.Spec, old.Node, old.Instance)) is { } problem)
        {
            return problem;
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
            return $"{old.Instance} must get its data from before the update first";
        }

        var next = old with
        {
            Rollback = DataRollbacks.AfterUpdate(draft.State, component, old),
            SpecVersion = component.Version,
            RunVersion = component.RunVersion,
            Unchanged = component.RunVersion == old.RunVersion ? old.Unchanged
                : draft.State.Cluster!.ClusterVersion < CommandVersions.Fourth ? Assignment.NoParts
                : RunPart.Unchanged(old, component.Spec, component.RunVersion, withFiles: true),
            Spec = component.Spec,
            Role = Roles.Of(draft.State.Running, component.Spec, old.Instance, old.Node, old),
            GivenMs = component.RunVersion == old.RunVersion ? old.GivenMs : GivenMs(draft, component),
            Verify = component.RunVersion == old.RunVersion ? old.Verify : 0,
            Release = component.RunVersion == old.RunVersion ? old.Release : old.Wanted ? Release(draft, component, old.Instance) : 0,
            // A new run version also satisfies a pending restart.
            Restart = component.RunVersion == old.RunVersion ? old.Restart : Math.Max(old.Restart, component.RestartFrom),
            RestartsChanged = old.RestartsChanged && (component.RunVersion == old.RunVersion || old.Restart >= component.RestartFrom),
            Ports = Numbers(decision.Ports),
        };
        if (next.Rollback.BlocksStart)
        {
            // All parts stop, so that the pre-update copy has every write of the previous version.
            next = next with { Wanted = false, Unchanged = Assignment.NoParts };
        }

        draft.Change(old, WithReason(ScheduledRuns.Updated(draft, old, next), decision), "instance.updated");
        return null;
    }

    private static string? Verify(Draft draft, Decision decision, Component component, Assignment old)
    {
        if (component.Spec.Update?.Verify is null || old.RunVersion != component.RunVersion || old.Verify == old.RunVersion)
        {
            return $"{old.Instance} has nothing to verify, another version, or is being verified already";
        }

        draft.Change(old, WithReason(old with { Verify = old.RunVersion }, decision), "instance.verify");
        return null;
    }

    private static string? Start(Draft draft, Decision decision, Component component, Assignment old)
    {
        if ((NotRunning(component, old.Instance) ?? (old.Wanted ? $"{old.Instance} is wanted already" : null)) is { } problem)
        {
            return problem;
        }

        if (old.Rollback.BlocksStart)
        {
            return $"the data of {old.Instance} must be copied or brought back first";
        }

        draft.Change(old, WithReason(ScheduledRuns.Started(draft, old) with { Release = old.RunVersion == component.RunVersion ? Release(draft, component, old.Instance) : 0 }, decision), "instance.started");
        return null;
    }

    private static string? Restart(Draft draft, Decision decision, Component component, Assignment old)
    {
        if ((NotRunning(component, old.Instance) ?? (old.Wanted ? null : $"{old.Instance} is stopped")) is { } problem)
        {
            return problem;
        }

        draft.NoteRun(component);
        var isChanged = draft.State.Cluster!.ClusterVersion >= CommandVersions.Fourth && !old.IsToRestart(component) && draft.State.Running.StatusOf(old)?.Note == StatusNote.RestartAwaited;
        draft.Change(old, WithReason(old with { Restart = draft.Index.Value, RestartsChanged = isChanged }, decision), "instance.restart");
        return null;
    }

    /// <summary>Also restarts the instance, in case it has already started, so that it listens on the new ports.</summary>
    private static string? GivePorts(Draft draft, Decision decision, Component component, Assignment old)
    {
        if ((NotRunning(component, old.Instance) ?? BadPorts(draft, decision.Ports, old.Spec, old.Node, old.Instance)) is { } problem)
        {
            return problem;
        }

        draft.Change(old, WithReason(old with { Ports = Numbers(decision.Ports), Restart = draft.Index.Value, RestartsChanged = false }, decision), "instance.ports");
        return null;
    }

    private static string? Stop(Draft draft, Decision decision, Assignment old)
    {
        if (!old.Wanted)
        {
            return $"{old.Instance} is stopped already";
        }

        draft.Change(old, WithReason(ScheduledRuns.Stopped(draft, old), decision), "instance.stopped");
        return null;
    }

    private static string? Remove(Draft draft, Decision decision, Component component, Assignment old)
    {
        draft.RemoveStatus(old.Instance);
        draft.Remove(old);
        RememberHome(draft, old);
        draft.Emit("instance.removed", InstanceDrafts.Subject(old.Instance), draft.Show(old), draft.Show(WithReason(old with { Wanted = false }, decision)));
        Deletions.RemoveIfEmpty(draft, component);
        return null;
    }

    private static void RememberHome(Draft draft, Assignment old)
    {
        if (old is not { HomeMade: true, Spec.KeepsData: true } || draft.State.Cluster!.ClusterVersion < CommandVersions.Second)
        {
            return;
        }

        var home = new LeftHome(old.Instance, old.Node, draft.Index, old.HomeJob, old.Role == InstanceRole.Primary, old.HomeFrom);
        if (DataRollbacks.AreRecorded(draft.State))
        {
            home = home with { Rollback = old.Rollback with { DataVersion = DataRollbacks.DataVersionOf(old) } };
        }

        draft.Put(Tables.LeftHomes, DataHistories.Remember(draft, old, home));
        if (draft.State.Running.LeftHomes.Count > Limits.LeftHomes)
        {
            draft.Remove(Tables.LeftHomes, draft.State.Running.LeftHomes.Values.MinBy(left => left.Since));
        }
    }

    private static Assignment WithReason(Assignment item, Decision decision) =>
        item with { Reason = Clip.To(decision.Reason, Limits.ReasonCharacters) };

    private static string? NotRunning(Component component, InstanceId instance) =>
        component.Deleting || component.Stopped
            ? $"component {component.Name} is {(component.Deleting ? "being deleted" : "stopped")}"
            : OutOfCount(component, instance);

    private static string? OutOfCount(Component component, InstanceId instance) =>
        component.Spec.Has(instance)
            ? null
            : $"component {component.Name} has {component.Spec.Count} instances{(component.Spec.IsReplicated ? $" with {component.Spec.Replicas} copies each" : "")}, so there is no {instance}";

    /// <summary>Two copies on one node would be lost together.</summary>
    private static string? OtherCopy(Draft draft, NodeId node, InstanceId instance) =>
        draft.State.Running.Assignments.CopiesOf(instance).FirstOrDefault(item => item.Instance != instance && item.Node == node) is { } other
            ? $"{other.Instance}, another copy of it, is on that node"
            : null;

    private static string? NotTaking(Draft draft, NodeId id, long decidedFrom)
    {
        if (draft.State.Nodes.Find(id) is not { } node)
        {
            return $"there is no node {Clip.To(id.Value, Names.MaxName)}";
        }

        if (node.Changed.Value != decidedFrom)
        {
            return $"node {node.Name} was changed at index {node.Changed}, decided was from {decidedFrom}";
        }

        var why = node switch
        {
            { State: not NodeState.Ready } => node.State.Word(),
            { Cordoned: true } => "cordoned",
            { Role: NodeRole.Witness } => "a witness",
            _ => null,
        };
        return why is null ? null : $"node {node.Name} takes no instances: it is {why}";
    }

    /// <summary>
    /// Every port of the spec needs a number, a fixed port must get its own number, and no other instance on the node may use it.
    /// </summary>
    private static string? BadPorts(Draft draft, MapField<string, int> ports, ComponentSpec spec, NodeId node, InstanceId instance)
    {
        if (ports.Count != spec.Ports.Count || ports.Values.Distinct().Count() < ports.Count)
        {
            return $"{instance} has {spec.Ports.Count} ports, given were {ports.Count}, or one number twice";
        }

        foreach (var (name, wanted) in spec.Ports)
        {
            if (!ports.TryGetValue(name, out var number) || number is < 1 or > SpecLimits.MaxPort || (wanted ?? number) != number)
            {
                return $"port {name} of {instance} was not given its number";
            }
        }

        var other = draft.State.Running.Assignments.On(node).FirstOrDefault(item => item.Instance != instance && item.Ports.Values.Any(ports.Values.Contains));
        return ports.Count > 0 && other is not null ? $"a port for {instance} is taken by {other.Instance} on that node" : null;
    }

    private static SortedDictionary<string, int> Numbers(MapField<string, int> ports) => new(ports, StringComparer.Ordinal);
}
