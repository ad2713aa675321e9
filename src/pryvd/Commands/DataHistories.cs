using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;

namespace Pryvd.Commands;

/// <summary>How decisions change the <see cref="DataHistory"/> of an instance. Before command set 5 it stays empty.</summary>
public static class DataHistories
{
    /// <summary>Whether every node can apply the decisions that record a history.</summary>
    public static bool AreKnown(ClusterState state) => CommandVersions.FindNodeBehind(state, CommandVersions.Fifth) is null;

    /// <summary>The decision that starts a new lineage, because a person replaces the instance's data.</summary>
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

    /// <summary>The history after another node, or none, was chosen for the standby.</summary>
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

        // During a handover the node that is replaced has no complete copy, so the one before it stays the fallback.
        if (history.FormerStandby is null && LostHome.StandbyNodeOf(draft.State, old) is { } former)
        {
            history = history with { FormerStandby = former.Id, FormerStandbyTerm = history.StandbyTerm };
        }

        return history with
        {
            StandbyTerm = draft.Index.Value,
        };
    }

    /// <summary>The history after the home has moved. The node of the home keeps no standby.</summary>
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

        // No round completes after the removal, so an unfinished handover is undone.
        var former = old.History.FormerStandby is { } id ? draft.State.Nodes.Find(id) : null;
        var keeper = former is { IsRemoved: false } ? former.Id : old.Standby;
        var history = AfterStandbyChange(draft, old, keeper).WithoutFormerStandby() with { UsedMs = draft.TimeMs };
        return left with { Standby = keeper, History = history };
    }

    /// <summary>Gives an instance that is placed again its history and its standby back.</summary>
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

        // The home counts as made on whichever node, so a missing or older folder is lost data and not a new, empty home.
        return CopyPolicy.HasSurvivingCopy(state, left) ? resumed with { HomeMade = true, HomeFrom = left.From } : resumed;
    }
}
