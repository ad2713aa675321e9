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
    /// Builds the decision that records that an operator replaced the instance's data. The new data counts as a separate data set
    /// (lineage).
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

        // Records the old standby as the fallback. If an earlier change of standby is still unfinished, the old standby is
        // incomplete, so the existing fallback is kept instead.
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
    /// Returns the data history after the instance's home has moved. A standby on the target node is removed from the history.
    /// </summary>
    internal static DataHistory AfterMove(Assignment old, NodeId target)
    {
        if (target == old.Standby)
        {
            return old.History.WithoutStandby();
        }

        return target == old.History.PreviousStandby ? old.History.WithoutPreviousStandby() : old.History;
    }

    /// <summary>Adds the history and the standby to the record of a removed instance.</summary>
    internal static OrphanedHome Remember(StateTransaction transaction, Assignment old, OrphanedHome orphaned)
    {
        if (!AreRecorded(transaction))
        {
            return orphaned;
        }

        // Reverts an unfinished change of the standby node, because a standby is no longer refreshed after its instance is
        // removed.
        var previous = old.History.PreviousStandby is { } id ? transaction.State.Nodes.Find(id) : null;
        var standbyNode = previous is { IsRemoved: false } ? previous.Id : old.Standby;
        var history = AfterStandbyChange(transaction, old, standbyNode).WithoutPreviousStandby() with
        {
            UsedMs = transaction.TimeMs,
        };
        return orphaned with { Standby = standbyNode, History = history };
    }

    /// <summary>Restores the data history and the standby node of a previously removed instance that is placed again.</summary>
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

        // If any copy of the instance's data survives, marks the data folder as already created, whichever node is chosen. A
        // missing or outdated folder is then reported as lost data instead of being recreated empty.
        return CopyPolicy.HasSurvivingCopy(state, orphaned)
            ? resumed with
            {
                HomeMade = true,
                HomeFrom = orphaned.From,
            }
            : resumed;
    }
}
