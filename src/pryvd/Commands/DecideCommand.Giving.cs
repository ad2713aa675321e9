using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Commands;

/// <summary>
/// Applies the decisions that transfer an instance's data, or the right to write that data, to another node. Each decision is a
/// single log entry, so a transfer is atomic.
/// </summary>
internal static partial class DecideCommand
{
    /// <summary>
    /// Makes another node the owner of an instance's data folder. This is the only decision that changes the owner. All data must
    /// already be on the target node, and the instance must be stopped.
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
        };
        // A stateless instance has no data folder to transfer. The target node may still have a folder from an earlier version of
        // the component. In that case, keep the job id that is recorded for that folder.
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

    /// <summary>
    /// Returns the reason why the node cannot accept the instance's data folder, or null. The node with the instance's standby
    /// copy accepts a failover even while it is cordoned or being drained.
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
        var history = old.History with { Lineage = transaction.Index.Value, ReplacedMs = transaction.TimeMs };

        // If an operator replaces or discards the instance's data, cancel any pending data rollback, which would overwrite the
        // new data. If a restore job replaces the data, the job updates the rollback state itself.
        var rollback = job == 0 ? old.Rollback with { ReturnTo = 0 } : old.Rollback;
        var next = old with { History = history, Rollback = rollback };
        if (ReleaseSteps.HasRelease(old.Spec))
        {
            // Force a restart, so that the node runs the 'release' hook (for example a database migration) again, although it
            // already succeeded for this component version.
            next = WithReleaseDue(next) with { Restart = transaction.Index.Value, RestartsChanged = false };
        }

        transaction.Change(old, WithReason(next, decision), "instance.data_replaced");
        return null;
    }

    /// <summary>
    /// Schedules the 'release' hook (for example a database migration) for an instance whose data may be older than its component
    /// version. The node skips the hook if the metadata file in the data folder shows that this version has already used the
    /// data. Nothing is scheduled for a component's first version, because no older data exists.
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

        var next = old with { History = old.History.WithoutPreviousStandby() };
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
    /// Sets the node that stores the instance's standby copy. The assignment is not marked as changed, because the node that runs
    /// the instance has nothing to do.
    /// </summary>
    private static string? SetStandby(StateTransaction transaction, Decision decision, Assignment old)
    {
        NodeId? standbyNode = decision.NodeId.Length == 0 ? null : new NodeId(decision.NodeId);
        if (standbyNode == old.Node || !Standbys.AreSupported(old.Spec))
        {
            return $"{old.Instance} has its home on that node, or nothing that could be copied";
        }

        if (
            standbyNode is { } node
            && node != old.History.PreviousStandby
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
                old.WithRole(component.Spec.IsReplicated ? InstanceRole.Primary : InstanceRole.Alone, transaction.Index.Value),
                decision
            ),
            "instance.promoted"
        );
        return null;
    }
}
