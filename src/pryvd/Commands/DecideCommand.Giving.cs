using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Commands;

/// <summary>
/// Decisions that transfer data, or the right to write it, to another node. Each is a single log entry, so there is no
/// intermediate state.
/// </summary>
internal static partial class DecideCommand
{
    /// <summary>
    /// Transfers a home to another node, which no other entry does (invariant 11). All data must be on the target node and the
    /// instance must be stopped.
    /// </summary>
    private static string? Move(Draft draft, Decision decision, Component component, Assignment old, long job)
    {
        var id = new NodeId(decision.NodeId);
        if ((component.Deleting ? $"component {component.Name} is being deleted" : OutOfCount(component, old.Instance) ?? NotTakingHome(draft, old, id, decision.NodeChanged) ?? OtherCopy(draft, id, old.Instance) ?? BadPorts(draft, decision.Ports, old.Spec, id, old.Instance)) is { } problem)
        {
            return problem;
        }

        if (old.Wanted || old.Node == id)
        {
            return $"{old.Instance} is not stopped, or is on that node already";
        }

        draft.RemoveStatus(old.Instance);
        var rollback = DataRollbackDrafts.AfterMove(draft, decision, component, old);
        var next = old with
        {
            Rollback = rollback,
            Node = id,
            Generation = draft.Index.Value,
            ArrivalGeneration = 0,
            Wanted = !component.Stopped && old.Spec.Schedule is null && !rollback.BlocksStart,
            HomeMade = true,
            HomeJob = job,
            HomeFrom = 0,
            Restart = 0,
            Ports = Numbers(decision.Ports),
            Standby = old.Standby == id ? null : old.Standby,
            History = DataHistories.AfterMove(old, id),
        };
        // An instance without data has no home to transfer. A home left behind by an earlier spec does not belong to this job.
        next = old.Spec.KeepsData ? next : next with { HomeMade = false, HomeJob = HomeOn(draft, decision, old).Job };
        draft.Change(old, WithReason(next, decision), "instance.moved");
        return null;
    }

    /// <summary>A failover goes to the node with the standby even if that node is cordoned or being drained.</summary>
    private static string? NotTakingHome(Draft draft, Assignment old, NodeId id, long decidedFrom)
    {
        var isKeeper = DataHistories.AreRecorded(draft) && id == old.Standby
            && draft.State.Nodes.Find(id) is { } node && CopyPolicy.AcceptsFailover(node) && node.Changed.Value == decidedFrom;
        return isKeeper ? null : NotTaking(draft, id, decidedFrom);
    }

    private static string? Replace(Draft draft, Decision decision, Assignment old, long job)
    {
        var history = old.History with { Lineage = draft.Index.Value, ReplacedMs = draft.TimeMs };

        // Data that a person adopts or forgets is not overwritten by a pending rollback. A restore job reports that itself.
        var rollback = job == 0 ? old.Rollback with { ReturnTo = 0 } : old.Rollback;
        draft.Change(old, WithReason(old with { History = history, Rollback = rollback }, decision), "instance.data_replaced");
        return null;
    }

    private static string? FinishHandover(Draft draft, Decision decision, Assignment old)
    {
        if (old.History.FormerStandby is null || old.Standby?.Value != decision.NodeId)
        {
            return $"the standby of {old.Instance} is not being handed over to that node";
        }

        var next = old with { History = old.History.WithoutFormerStandby() };
        draft.Put(next);
        draft.Emit("instance.standby", InstanceDrafts.Subject(old.Instance), draft.Show(old), draft.Show(WithReason(next, decision)));
        return null;
    }

    /// <summary>
    /// Sets the standby node. The assignment's change index stays the same, because nothing changes for the node that has the
    /// home.
    /// </summary>
    private static string? Keep(Draft draft, Decision decision, Assignment old)
    {
        NodeId? keeper = decision.NodeId.Length == 0 ? null : new NodeId(decision.NodeId);
        if (keeper == old.Node || !Standbys.AreOf(old.Spec))
        {
            return $"{old.Instance} has its home on that node, or nothing that could be copied";
        }

        if (keeper is { } node && node != old.History.FormerStandby && NotTaking(draft, node, decision.NodeChanged) is { } problem)
        {
            return problem;
        }

        var next = old with { Standby = keeper, History = DataHistories.AfterStandbyChange(draft, old, keeper) };
        draft.Put(next);
        draft.Emit("instance.standby", InstanceDrafts.Subject(old.Instance), draft.Show(old), draft.Show(WithReason(next, decision)));
        return null;
    }

    /// <summary>Changes the roles of both copies in one entry, so there are never two primaries, or none.</summary>
    private static string? MakePrimary(Draft draft, Decision decision, Component component, Assignment old)
    {
        var primary = draft.State.Running.Assignments.PrimaryOf(old.Instance);
        if (component.Deleting || component.Stopped || old is not { Role: InstanceRole.Follower, Wanted: true })
        {
            return $"{old.Instance} cannot take over: it follows nobody, or shall not run";
        }

        if ((primary?.Changed.Value ?? 0) != decision.PrimaryChanged)
        {
            return $"the primary was changed at index {primary?.Changed ?? LogIndex.Zero}, decided was from {decision.PrimaryChanged}";
        }

        if (primary is not null)
        {
            draft.RemoveStatus(primary.Instance);
            draft.Change(primary, WithReason(primary.As(InstanceRole.Follower, draft.Index.Value) with { Wanted = true }, decision), "instance.demoted");
        }

        Unsync(draft, draft.State.Running.Assignments.CopiesOf(old.Instance));
        draft.RemoveStatus(old.Instance);
        draft.Change(old, WithReason(old.As(component.Spec.IsReplicated ? InstanceRole.Primary : InstanceRole.Alone, draft.Index.Value), decision), "instance.promoted");
        return null;
    }
}
