using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Networking;
using Pryvd.Model.Projects;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Commands;

/// <summary>
/// Applies the decisions that transfer an instance's data, or the right to write that data, to another node. Each decision is a
/// single log entry, so a transfer is atomic.
/// </summary>
internal static partial class DecideCommand
{
    /// <summary>
    /// Records that an instance's data now lives on another node. No other decision changes this. The instance must be stopped,
    /// and all data must already be on that node.
    /// </summary>
    private static string? Move(StateTransaction transaction, Decision decision, Component component, Assignment old, long job)
    {
        var id = new NodeId(decision.NodeId);
        if (
            (
                component.Deleting
                    ? $"component {component.Name} is being deleted"
                    : CheckInCount(component, old.Instance)
                        ?? NotTakingHome(transaction, old, id, decision.NodeChanged)
                        ?? CheckNoOtherCopy(transaction, id, old.Instance)
                        ?? CheckHandedOver(transaction, old)
                        ?? CheckPorts(transaction, decision.Ports, old.Spec, id, old.Instance)
            ) is
            { } error
        )
        {
            return error;
        }

        if (old.Wanted || old.Node == id)
        {
            return $"{old.Instance} is not stopped, or is on that node already";
        }

        transaction.RemoveStatus(old.Instance);
        var rollback = DataRollbackTransactions.AfterMove(transaction, decision, component, old);
        var next = old with
        {
            Rollback = rollback,
            Node = id,
            Generation = transaction.Index.Value,
            ArrivalGeneration = 0,
            Wanted = !component.Stopped && old.Spec.Schedule is null && !rollback.BlocksStart,
            HomeMade = true,
            HomeJob = job,
            HomeFrom = 0,
            Restart = 0,
            Ports = StandIns.RegularPorts(decision.Ports),
            SparePorts = StandIns.SparePorts(decision.Ports),
            Standby = old.Standby == id ? null : old.Standby,
            History = DataHistories.AfterMove(old, id),
            ChosenNode = decision.EndsChoice ? null : old.ChosenNode,
            PortNode = PortNodeAfter(transaction, decision, old),
        };
        if (transaction.State.Cluster!.ClusterVersion >= FeatureVersions.OverlappingOperations)
        {
            next = next with { VersionAssignedMs = transaction.TimeMs };
        }

        next = decision.IsChosen ? next with { ChosenNode = id } : next;

        // A stateless instance has no data to transfer. If the target node has a folder from an earlier version of the component,
        // keep the job id recorded for it.
        next = old.Spec.KeepsData ? next : next with { HomeMade = false, HomeJob = HomeOn(transaction, decision, old).Job };
        if (old.Spec.KeepsData && old.Previous is not null && id == old.Standby)
        {
            // Schedule the component's 'release' hook (for example a database migration). After a failover, the data may be older
            // than the component's last update.
            next = WithReleaseDue(next);
        }

        transaction.Change(old, WithReason(next, decision), "instance.moved");
        return null;
    }

    private static NodeId? PortNodeAfter(StateTransaction transaction, Decision decision, Assignment? old) =>
        old is null || decision.IsChosen || transaction.State.Cluster!.ClusterVersion < FeatureVersions.ForwardedPorts
            ? null
            : FollowingPorts.NodeAfterMove(transaction.State, old, new NodeId(decision.NodeId));

    /// <summary>
    /// Returns why the node cannot take the instance's data, or null. The node with the standby copy accepts a failover even
    /// while cordoned or draining.
    /// </summary>
    private static string? NotTakingHome(StateTransaction transaction, Assignment old, NodeId id, long decidedFrom)
    {
        var isStandbyNode =
            DataHistories.AreRecorded(transaction)
            && id == old.Standby
            && transaction.State.Nodes.Find(id) is { } node
            && CopyPolicy.AcceptsFailover(node)
            && node.Changed.Value == decidedFrom;
        return isStandbyNode ? null : CheckNodeAccepts(transaction, id, decidedFrom);
    }

    private static string? Replace(StateTransaction transaction, Decision decision, Assignment old, long job)
    {
        var history = old.History.OutOfSync() with { Lineage = transaction.Index.Value, ReplacedMs = transaction.TimeMs };

        // When an operator replaces or discards the data, cancel any pending rollback of the data, which would overwrite the new
        // data. A restore job updates the pending rollback itself.
        var rollback = job == 0 ? old.Rollback with { ReturnTo = 0 } : old.Rollback;
        var next = old with { History = history, Rollback = rollback };
        if (old.Spec.Kind == MemberKind.Database && old.Role == InstanceRole.Follower)
        {
            next = next with { InSync = false };
        }
        else if (old.Spec.Kind == MemberKind.Database)
        {
            MarkOutOfSync(transaction, CommitQuorum.FollowersOf(transaction.State.Running, old));
            next = next with { Quorum = new CommitQuorum(0, 0, transaction.Index.Value), SyncMs = transaction.TimeMs };
        }

        if (ReleaseSteps.HasRelease(old.Spec))
        {
            // The data was replaced, so the 'release' hook (such as a database migration) must run again for this version. Force
            // a restart to run it. A new clone starts with the data as the original left it, whatever its version number is.
            next = old.AwaitsCloneData ? next : WithReleaseDue(next);
            next = next with { Restart = transaction.Index.Value, RestartsChanged = false };
        }

        transaction.Change(old, WithReason(next, decision), "instance.data_replaced");
        return null;
    }

    /// <summary>
    /// Schedules the 'release' hook, such as a database migration, because the instance's data may come from an older version.
    /// The node skips the hook if this version has already used the data. A component's first version needs no hook, because no
    /// older data exists.
    /// </summary>
    private static Assignment WithReleaseDue(Assignment assignment) =>
        assignment.RunVersion > 1 && assignment.Spec.Hooks.ContainsKey(HookNames.Release)
            ? assignment with
            {
                Release = assignment.RunVersion,
            }
            : assignment;

    private static string? FinishHandover(StateTransaction transaction, Decision decision, Assignment old)
    {
        if (old.History.PreviousStandby is null || old.Standby?.Value != decision.NodeId)
        {
            return $"the standby of {old.Instance} is not being handed over to that node";
        }

        var next = old with { History = old.History.WithoutPreviousStandby() with { Spread = default } };
        transaction.Put(next);
        transaction.Emit(
            "instance.standby",
            InstanceTransactionExtensions.Subject(old.Instance),
            transaction.Show(old),
            transaction.Show(WithReason(next, decision))
        );
        return null;
    }

    /// <summary>
    /// Sets the node that stores the instance's standby copy. This does not count as a change to the instance, because the node
    /// that runs it has nothing to do.
    /// </summary>
    private static string? SetStandby(StateTransaction transaction, Decision decision, Assignment old)
    {
        NodeId? standbyNode = decision.NodeId.Length == 0 ? null : new NodeId(decision.NodeId);
        var isAllowedRemoval = standbyNode is null && transaction.State.Cluster!.ClusterVersion >= FeatureVersions.StandbyRemoval;
        if (standbyNode == old.Node || !(Standbys.AreSupported(old.Spec) || isAllowedRemoval))
        {
            return $"{old.Instance} has its home on that node, or nothing that could be copied";
        }

        if (
            standbyNode is { } node
            && node != old.History.PreviousStandby
            && !IsDrainedStandbyNode(transaction, old, node, decision.NodeChanged)
            && CheckNodeAccepts(transaction, node, decision.NodeChanged) is { } error
        )
        {
            return error;
        }

        var next = old with { Standby = standbyNode, History = DataHistories.AfterStandbyChange(transaction, old, standbyNode) };
        transaction.Put(next);
        transaction.Emit(
            "instance.standby",
            InstanceTransactionExtensions.Subject(old.Instance),
            transaction.Show(old),
            transaction.Show(WithReason(next, decision))
        );
        return null;
    }

    /// <summary>A mirrored standby stays as it is, until the instance's node reports that the next one is complete.</summary>
    private static string? SpreadStandby(StateTransaction transaction, Decision decision, Assignment old)
    {
        var (node, sync) = (new NodeId(decision.NodeId), old.History.Sync);
        var isSettled =
            old is { Standby: not null, History.PreviousStandby: null } && sync.Next is null && sync.InSync == sync.IsMirrored;
        if (!isSettled || node == old.Node || node == old.Standby)
        {
            return $"the standby of {old.Instance} has changed in the meantime";
        }

        if (CheckNodeAccepts(transaction, node, decision.NodeChanged) is { } error)
        {
            return error;
        }

        var attempts = new SpreadAttempts(old.History.Spread.Count + 1, transaction.TimeMs, transaction.Index.Value);
        var next = old with { History = old.History with { Spread = attempts } };
        if (!sync.IsMirrored)
        {
            return SetStandby(transaction, decision, next);
        }

        next = next with { History = next.History with { Sync = sync with { Epoch = sync.Epoch + 1, Next = node } } };
        transaction.Put(next);
        transaction.Emit(
            "instance.standby",
            InstanceTransactionExtensions.Subject(old.Instance),
            transaction.Show(old),
            transaction.Show(WithReason(next, decision))
        );
        return null;
    }

    private static bool IsDrainedStandbyNode(StateTransaction transaction, Assignment old, NodeId id, long decidedFrom) =>
        transaction.State.Cluster!.ClusterVersion >= FeatureVersions.RoleSwaps
        && transaction.State.Nodes.Find(id) is { IsUnresponsive: false } node
        && node.Changed.Value == decidedFrom
        && Standbys.StaysWhileDrained(old, node);

    /// <summary>
    /// Promotes the follower and demotes the old primary in one log entry, so there is always exactly one primary.
    /// </summary>
    private static string? MakePrimary(StateTransaction transaction, Decision decision, Component component, Assignment old)
    {
        var primary = transaction.State.Running.Assignments.PrimaryOf(old.Instance);
        if (component.Deleting || component.Stopped || old is not { Role: InstanceRole.Follower, Wanted: true })
        {
            return $"{old.Instance} cannot take over: it is not a follower, or is supposed to be stopped";
        }

        if ((primary?.Changed.Value ?? 0) != decision.PrimaryChanged)
        {
            return $"the primary was changed at index {primary?.Changed ?? LogIndex.Zero}, but the decision was based on {decision.PrimaryChanged}";
        }

        ReplicaLosses.Record(transaction, old);
        if (primary is not null)
        {
            transaction.RemoveStatus(primary.Instance);
            transaction.Change(
                primary,
                WithReason(primary.WithRole(InstanceRole.Follower, transaction.Index.Value) with { Wanted = true }, decision),
                "instance.demoted"
            );
        }

        MarkOutOfSync(transaction, transaction.State.Running.Assignments.CopiesOf(old.Instance));
        transaction.RemoveStatus(old.Instance);
        transaction.Change(
            old,
            WithReason(
                WithInheritedQuorum(
                    transaction,
                    old.WithRole(
                        component.Spec.IsReplicated ? InstanceRole.Primary : InstanceRole.Alone,
                        transaction.Index.Value
                    ),
                    primary
                ),
                decision
            ),
            "instance.promoted"
        );
        if (decision.IsChosen || decision.EndsChoice)
        {
            foreach (var copy in transaction.State.Running.Assignments.CopiesOf(old.Instance).ToList())
            {
                transaction.Put(copy with { IsChosenPrimary = decision.IsChosen && copy.Instance == old.Instance });
            }
        }

        return null;
    }

    /// <summary>An instance that keeps no data any more would leave the database behind in its old data folder.</summary>
    private static string? CheckHandedOver(StateTransaction transaction, Assignment? old) =>
        old is { HomeMade: true, Spec.KeepsData: false } && SeparateParts.IsHandingOver(transaction.State.Running, old)
            ? $"{old.Instance} stays on its node until its database has started there"
            : null;
}
