using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;

namespace Pryvd.Commands;

/// <summary>
/// Updates an instance's <see cref="DataHistory"/> when the leader's decisions about the instance are applied. No history is
/// recorded before command set version 5.
/// </summary>
public static class DataHistories
{
    /// <summary>Whether all nodes run a release that can record the history of an instance's data.</summary>
    public static bool AreKnown(ClusterState state) => CommandVersions.FindNodeBehind(state, CommandVersions.Fifth) is null;

    /// <summary>
    /// Builds the decision that records that an operator replaced the instance's data. From then on, the cluster treats the new
    /// data as unrelated to all earlier copies.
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
        transaction.State.Cluster is { ClusterVersion: >= CommandVersions.Fifth };

    /// <summary>Returns an instance's data history after its standby copy was assigned to another node or removed.</summary>
    internal static DataHistory AfterStandbyChange(StateTransaction transaction, Assignment old, NodeId? standbyNode)
    {
        var history = old.History;
        if (!AreRecorded(transaction) || standbyNode == old.Standby)
        {
            return history;
        }

        if (standbyNode is null)
        {
            return history.WithoutStandby();
        }

        if (standbyNode == history.PreviousStandby)
        {
            return history.WithoutPreviousStandby() with { StandbyTerm = history.PreviousStandbyTerm };
        }

        // Remember the node with the old standby copy as a fallback until the copy on the new node is complete. Do not overwrite
        // an existing fallback. It means that an earlier move of the standby is unfinished, so the old standby is incomplete too.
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
    /// Returns the data history after the instance's data folder has moved to another node. If the destination node held a
    /// standby copy of the data, that copy is removed from the history.
    /// </summary>
    internal static DataHistory AfterMove(Assignment old, NodeId target)
    {
        if (target == old.Standby)
        {
            return old.History.WithoutStandby();
        }

        return target == old.History.PreviousStandby ? old.History.WithoutPreviousStandby() : old.History;
    }

    /// <summary>
    /// When an instance is removed, the cluster keeps a record of its leftover data. This method copies the instance's data
    /// history and the node of its standby copy into that record.
    /// </summary>
    internal static OrphanedHome Remember(StateTransaction transaction, Assignment old, OrphanedHome orphaned)
    {
        if (!AreRecorded(transaction))
        {
            return orphaned;
        }

        // If the standby copy was being moved to another node, record the node that it was moving from. The copy on the new node
        // will never be completed, because standby copies are not refreshed after their instance is removed.
        var previous = old.History.PreviousStandby is { } id ? transaction.State.Nodes.Find(id) : null;
        var standbyNode = previous is { IsRemoved: false } ? previous.Id : old.Standby;
        var history = AfterStandbyChange(transaction, old, standbyNode).WithoutPreviousStandby() with
        {
            UsedMs = transaction.TimeMs,
        };
        return orphaned with { Standby = standbyNode, History = history };
    }

    /// <summary>
    /// Restores the data history and the standby node of a removed instance when the instance is assigned to a node again.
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

        // If any copy of the instance's data survives, record that the instance already has a data folder, whichever node it is
        // assigned to. A missing or outdated folder is then reported as lost data instead of being recreated empty.
        return CopyPolicy.HasSurvivingCopy(state, orphaned)
            ? resumed with
            {
                HomeMade = true,
                HomeFrom = orphaned.From,
            }
            : resumed;
    }
}
