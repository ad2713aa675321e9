using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;

namespace Pryvd.Commands;

/// <summary>
/// Updates what the cluster records about an instance's data (<see cref="DataHistory"/>) when a decision about the instance is
/// applied. Nothing is recorded below cluster version 5.
/// </summary>
public static class DataHistories
{
    /// <summary>
    /// Builds the record that an operator replaced the instance's data. The cluster then treats the new data as unrelated to all
    /// earlier copies.
    /// </summary>
    public static Decision Replacement(ClusterState state, Assignment assignment, string reason) =>
        new()
        {
            Component = assignment.Instance.Component,
            Ordinal = assignment.Instance.Number,
            Action = JobDecision.Replace,
            Reason = reason,
            ComponentVersion = state.Running.Components[assignment.Instance.Component].Version,
            AssignmentChanged = assignment.Changed.Value,
        };

    internal static bool AreRecorded(StateTransaction transaction) =>
        transaction.State.Cluster is { ClusterVersion: >= FeatureVersions.DataHistory };

    /// <summary>
    /// Returns the instance's <c>DataHistory</c> record, updated because its standby copy is moving to another node or is being
    /// removed.
    /// </summary>
    internal static DataHistory AfterStandbyChange(StateTransaction transaction, Assignment old, NodeId? standbyNode)
    {
        var history = old.History;
        if (!AreRecorded(transaction) || standbyNode == old.Standby)
        {
            return history;
        }

        history = history.OutOfSync();
        if (standbyNode is null)
        {
            return history.WithoutStandby();
        }

        if (standbyNode == history.PreviousStandby)
        {
            return history.WithoutPreviousStandby() with { StandbyTerm = history.PreviousStandbyTerm };
        }

        // Keep the old standby copy as a fallback until the new one is complete. If there already is a fallback, keep that one
        // instead, because the old copy is then incomplete too.
        if (history.PreviousStandby is null && LostHome.StandbyNodeOf(transaction.State, old) is { } previous)
        {
            history = history with { PreviousStandby = previous.Id, PreviousStandbyTerm = history.StandbyTerm };
        }

        return history with
        {
            StandbyTerm = transaction.Index.Value,
        };
    }

    /// <summary>
    /// Updates the record of the instance's data copies after its data has moved to another node. A standby copy on that node is
    /// dropped from the record.
    /// </summary>
    internal static DataHistory AfterMove(Assignment old, NodeId target)
    {
        var history = old.History.OutOfSync();
        if (target == old.Standby)
        {
            return history.WithoutStandby();
        }

        return target == history.PreviousStandby ? history.WithoutPreviousStandby() : history;
    }

    /// <summary>
    /// Copies a removed instance's data history and standby node into the record of the data that it leaves behind.
    /// </summary>
    internal static OrphanedHome Remember(StateTransaction transaction, Assignment old, OrphanedHome orphaned)
    {
        if (!AreRecorded(transaction))
        {
            return orphaned;
        }

        // If the standby copy was being moved to another node, keep the old standby node. The new copy will never be completed,
        // because syncing stops when the instance is removed.
        var previous = old.History.PreviousStandby is { } id ? transaction.State.Nodes.Find(id) : null;
        var standbyNode = previous is { IsRemoved: false } ? previous.Id : old.Standby;
        var history = AfterStandbyChange(transaction, old, standbyNode).WithoutPreviousStandby().OutOfSync() with
        {
            UsedMs = transaction.TimeMs,
        };
        return orphaned with { Standby = standbyNode, History = history };
    }

    /// <summary>
    /// When a removed instance is assigned to a node again, restores what the cluster knew about its data, including its standby
    /// node.
    /// </summary>
    internal static Assignment Resume(StateTransaction transaction, Assignment placed)
    {
        var state = transaction.State;
        var keepsOwnData = placed is { Spec: { KeepsData: true, OnEachNode: false }, Role: not InstanceRole.Follower };
        if (
            !AreRecorded(transaction)
            || !keepsOwnData
            || state.Running.OrphanedHomes.GetValueOrDefault(placed.Instance) is not { } orphaned
        )
        {
            return placed;
        }

        var resumed = placed with
        {
            HomeJob = orphaned.Job,
            Standby = orphaned.Standby,
            History = orphaned.History with { UsedMs = 0 },
        };
        if (
            !Standbys.AreSupported(placed.Spec)
            || orphaned.Standby == placed.Node
            || LostHome.StandbyNodeOf(state, resumed) is null
        )
        {
            resumed = resumed with { Standby = null, History = resumed.History.WithoutStandby() };
        }

        // If a copy of the instance's data still exists on any node, mark its data folder as already created. A missing or
        // outdated folder is then reported as data loss, instead of being recreated empty.
        return CopyPolicy.HasSurvivingCopy(state, orphaned)
            ? resumed with
            {
                HomeMade = true,
                HomeFrom = orphaned.From,
            }
            : resumed;
    }
}
