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
    /// <summary>Whether all nodes run a release that can record the history of an instance's data.</summary>
    public static bool AreKnown(ClusterState state) => CommandVersions.FindNodeBehind(state, CommandVersions.Fifth) is null;

    /// <summary>
    /// Builds the decision that records that an operator replaced the instance's data. The new data is treated as unrelated to
    /// earlier copies, so it starts a new lineage.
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

    /// <summary>Returns the data history after the standby is assigned to another node or removed.</summary>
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

        // Remember the old standby node as a fallback until the new standby is complete. If an earlier change of the standby node
        // is still unfinished, the old standby is itself incomplete, so keep the existing fallback.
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
    /// Returns the data history after the instance's data folder has moved to another node. If that node held a standby, the
    /// standby is removed from the history.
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
    /// Copies the data history and the standby node into the record that the cluster keeps of a removed instance's data.
    /// </summary>
    internal static OrphanedHome Remember(StateTransaction transaction, Assignment old, OrphanedHome orphaned)
    {
        if (!AreRecorded(transaction))
        {
            return orphaned;
        }

        // If the standby was being moved to another node, record the previous standby node. The new standby will never be
        // completed, because standbys are not refreshed after their instance is removed.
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
