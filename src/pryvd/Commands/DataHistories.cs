using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;

namespace Pryvd.Commands;

/// <summary>
/// Updates the <see cref="DataHistory"/> of an instance when decisions are applied. The history is empty before command set
/// version 5.
/// </summary>
public static class DataHistories
{
    /// <summary>Whether all nodes support the decisions that record a data history.</summary>
    public static bool AreKnown(ClusterState state) => CommandVersions.FindNodeBehind(state, CommandVersions.Fifth) is null;

    /// <summary>
    /// Builds the decision that records an operator's replacement of the instance's data. The replacement starts a new data
    /// lineage.
    /// </summary>
    public static Decision Replacement(ClusterState state, Assignment held, string reason) =>
        new()
        {
            Component = held.Instance.Component,
            Ordinal = held.Instance.Number,
            Action = JobDecision.Replace,
            Reason = reason,
            ComponentVersion = state.Running.Components[held.Instance.Component].Version,
            AssignmentChanged = held.Changed.Value,
        };

    internal static bool AreRecorded(StateTransaction draft) =>
        draft.State.Cluster is { ClusterVersion: >= CommandVersions.Fifth };

    /// <summary>Returns the data history after the standby is assigned to another node or removed.</summary>
    internal static DataHistory AfterStandbyChange(StateTransaction draft, Assignment old, NodeId? keeper)
    {
        var history = old.History;
        if (!AreRecorded(draft) || keeper == old.Standby)
        {
            return history;
        }

        if (keeper is null)
        {
            return history.WithoutStandby();
        }

        if (keeper == history.FormerStandby)
        {
            return history.WithoutFormerStandby() with { StandbyTerm = history.FormerStandbyTerm };
        }

        // Record the outgoing standby as the fallback, unless an earlier handover is unfinished. In that case the outgoing
        // standby is incomplete, so the existing fallback is retained.
        if (history.FormerStandby is null && LostHome.StandbyNodeOf(draft.State, old) is { } former)
        {
            history = history with { FormerStandby = former.Id, FormerStandbyTerm = history.StandbyTerm };
        }

        return history with
        {
            StandbyTerm = draft.Index.Value,
        };
    }

    /// <summary>
    /// Returns the data history after the instance's home has moved. A standby on the target node is removed from the history.
    /// </summary>
    internal static DataHistory AfterMove(Assignment old, NodeId target)
    {
        if (target == old.Standby)
        {
            return old.History.WithoutStandby();
        }

        return target == old.History.FormerStandby ? old.History.WithoutFormerStandby() : old.History;
    }

    /// <summary>Adds the history and the standby to the record of a removed instance.</summary>
    internal static OrphanedHome Remember(StateTransaction draft, Assignment old, OrphanedHome left)
    {
        if (!AreRecorded(draft))
        {
            return left;
        }

        // Undo an unfinished standby handover, because a standby is no longer refreshed after its instance is removed.
        var former = old.History.FormerStandby is { } id ? draft.State.Nodes.Find(id) : null;
        var keeper = former is { IsRemoved: false } ? former.Id : old.Standby;
        var history = AfterStandbyChange(draft, old, keeper).WithoutFormerStandby() with { UsedMs = draft.TimeMs };
        return left with { Standby = keeper, History = history };
    }

    /// <summary>Restores the data history and the standby node of a previously removed instance that is placed again.</summary>
    internal static Assignment Resume(StateTransaction draft, Assignment placed)
    {
        var state = draft.State;
        var keepsOwnData = placed is { Spec: { KeepsData: true, OnEachNode: false }, Role: not InstanceRole.Follower };
        if (
            !AreRecorded(draft)
            || !keepsOwnData
            || state.Running.OrphanedHomes.GetValueOrDefault(placed.Instance) is not { } left
        )
        {
            return placed;
        }

        var resumed = placed with { HomeJob = left.Job, Standby = left.Standby, History = left.History with { UsedMs = 0 } };
        if (!Standbys.AreSupported(placed.Spec) || left.Standby == placed.Node || LostHome.StandbyNodeOf(state, resumed) is null)
        {
            resumed = resumed with { Standby = null, History = resumed.History.WithoutStandby() };
        }

        // If a copy of the data survives, mark the home as already created, on any node. A missing or outdated folder is then
        // reported as lost data instead of being treated as a new, empty home.
        return CopyPolicy.HasSurvivingCopy(state, left) ? resumed with { HomeMade = true, HomeFrom = left.From } : resumed;
    }
}
