using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;

namespace Pryvd.Model.Components;

/// <summary>Detects instances whose data is missing and explains how to recover them.</summary>
public static class LostHome
{
    /// <summary>How long a node keeps the data of an instance that has moved away, unless the job specifies otherwise.</summary>
    public const long DefaultRetentionMs = 24 * 3_600_000;

    /// <summary>
    /// The folder that contains all instance data folders, relative to a node's data folder. 'pryvd component adopt' accepts
    /// paths with this prefix.
    /// </summary>
    public const string Homes = "homes/";

    /// <summary>
    /// Returns true if the instance's data was on a node that was removed from the cluster. Returns false for a follower, because
    /// it can copy the data from its primary again.
    /// </summary>
    public static bool IsHomeNodeRemoved(ClusterState state, Assignment assignment) =>
        assignment is { Spec.KeepsData: true, HomeMade: true, Role: not InstanceRole.Follower }
        && !IsNodeInCluster(state, assignment);

    /// <summary>
    /// Returns true if the instance's data is lost, so that only a backup or an operator can recover the instance. If the
    /// instance's node was removed, the data counts as lost only if no other replica still has it.
    /// </summary>
    public static bool IsLost(ClusterState state, Assignment assignment) =>
        IsHomeNodeRemoved(state, assignment)
            ? !state
                .Running.Assignments.CopiesOf(assignment.Instance)
                .Any(copy =>
                    copy.Instance != assignment.Instance
                    && copy.HomeMade
                    && !ReplicationCheck.IsMissing(assignment.Spec)
                    && IsNodeInCluster(state, copy)
                    && !ReportsDataLost(state, copy)
                )
            : ReportsDataLost(state, assignment)
                && state.Nodes.Find(assignment.Node) is { IsRemoved: false, IsUnresponsive: false };

    /// <summary>For an instance whose node was removed, describes what happened and the commands that recover it.</summary>
    public static string Explain(ClusterState state, Assignment assignment) =>
        $"its data was on node {state.Nodes.Find(assignment.Node)?.Name ?? assignment.Node.Value}, which was removed "
        + $"from the cluster. {ArchiveAdvice(state, assignment)}{PreviousCopyAdvice(state, assignment)}"
        + $"{StandbyAdvice(state, assignment)}"
        + $"'{Suggestion.BackupRestore.For(state, assignment.Instance.First)}' restores its last backup on another node, "
        + $"'{Suggestion.Adopt.For(assignment.Instance)} --from NODE:/FOLDER' uses a folder that has its data, and "
        + $"'{Suggestion.ForgetData.For(assignment.Instance)}' starts it empty";

    /// <summary>Returns true if data newer than the last backup may exist.</summary>
    public static bool HasNewerData(ClusterState state, Assignment assignment) =>
        PreviousCopyAdvice(state, assignment).Length > 0 || StandbyNodeOf(state, assignment) is not null;

    /// <summary>Returns the node that stores the standby copy of the instance's data, or null if there is none.</summary>
    public static Node? StandbyNodeOf(ClusterState state, Assignment assignment) =>
        assignment.Standby is { } standbyId && state.Nodes.Find(standbyId) is { IsRemoved: false } node ? node : null;

    /// <summary>
    /// Returns advice on how to recover a moved instance from the data left on its previous node, followed by a space. Returns an
    /// empty string if that data no longer exists or is not newer than the backups.
    /// </summary>
    public static string PreviousCopyAdvice(ClusterState state, Assignment assignment) =>
        state.Jobs.GetValueOrDefault(assignment.HomeJob) is { } job
        && state.Nodes.FindActive(job.Get(Job.From)) is { } node
        && RecordedBackups.DataMs(state, $"{assignment.Instance.First}") < job.ChangedMs
        && (
            state.TimeMs - state.PastMs(job.ChangedMs) < (job.Get(Job.Keep) ?? DefaultRetentionMs)
            || IsStillRetained(assignment, job, node)
        )
            ? $"Node {node.Name} still has it as it was when it moved away: '{Suggestion.Adopt.For(assignment.Instance)} --from "
                + $"{node.Name}:{Homes}{assignment.Instance}.moved-{job.Id}' continues with that data. "
            : "";

    /// <summary>
    /// Returns true if the instance's previous node reports that it still stores the old data folder. A node keeps an old folder
    /// longer than usual if the instance's current data is lost.
    /// </summary>
    private static bool IsStillRetained(Assignment assignment, Job job, Node node) =>
        node.Warnings.Any(warning =>
            warning.Kind == NodeWarningKind.DataLeftBehind && warning.Subject == $"{assignment.Instance}.moved-{job.Id}"
        );

    /// <summary>Only a listing of the repository shows how far the archive reaches, so the restore makes the comparison.</summary>
    private static string ArchiveAdvice(ClusterState state, Assignment assignment) =>
        assignment.Spec.HasLog && RecordedBackups.DataMs(state, $"{assignment.Instance.First}") > 0
            ? "Try 'pryvd backup restore --lost' first: it replays the archive, unless a node has newer data. "
            : "";

    private static string StandbyAdvice(ClusterState state, Assignment assignment) =>
        StandbyNodeOf(state, assignment) is { } node
            ? $"'{Suggestion.Failover.For(assignment)}' lets it go on with its standby on node {node.Name} and loses "
                + $"{StandbyLoss.Describe(assignment)}, "
            : "";

    private static bool ReportsDataLost(ClusterState state, Assignment assignment) =>
        state.Running.StatusOf(assignment) is { State: InstanceState.DataLost };

    private static bool IsNodeInCluster(ClusterState state, Assignment assignment) =>
        state.Nodes.Find(assignment.Node) is { IsRemoved: false };
}
