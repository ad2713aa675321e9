using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>
/// Records an incident when a follower replica replaces a primary that kept crashing, or whose node or data was lost. The
/// follower may be missing acknowledged writes, and the cluster cannot tell. The incident therefore stays open until an operator
/// acknowledges it.
/// </summary>
internal static class ReplicaLosses
{
    /// <summary>
    /// Records the possible data loss from promoting the follower replica. Call this before the old primary's role and status are
    /// removed.
    /// </summary>
    public static void Record(StateTransaction transaction, Assignment follower)
    {
        var state = transaction.State;
        if (
            state.Cluster is { ClusterVersion: >= FeatureVersions.Incidents }
            && state.Incidents.Count < Incident.MaxCount
            && Find(state, follower, transaction.TimeMs) is { } incident
        )
        {
            transaction.Put(Tables.Incidents, incident);
        }
    }

    /// <summary>Whether the assignment is a primary that is in a crash loop or has lost its data.</summary>
    public static bool IsFailedPrimary(ClusterState state, Assignment assignment) =>
        state.Cluster is { ClusterVersion: >= FeatureVersions.Incidents }
        && assignment.Role == InstanceRole.Primary
        && state.Running.StatusOf(assignment) is { State: InstanceState.CrashLoop or InstanceState.DataLost };

    /// <summary>
    /// Returns the data-loss incident that promoting the follower replica would cause. Returns null if no writes can be lost, for
    /// example because the primary was stopped cleanly first.
    /// </summary>
    public static Incident? Find(ClusterState state, Assignment follower, long timeMs)
    {
        if (state.Running.Assignments.PrimaryOf(follower.Instance) is not { } primary)
        {
            return null;
        }

        var from = state.Nodes.Find(primary.Node);
        var isNodeLost = from is null or { IsRemoved: true } or { State: NodeState.Dead };
        var hasFailed = primary.StoppedAfterFailure || IsFailedPrimary(state, primary);
        if (!(isNodeLost || hasFailed) || CleanShutdown.StoppedAtMs(state, primary) is not null)
        {
            return null;
        }

        if (CommitQuorum.HoldersOf(state.Running, primary).Count > 0 && follower.InSync && !IsForced(state, primary))
        {
            return null;
        }

        var cause = isNodeLost ? "" : ", because the primary kept crashing or lost its data";
        var text =
            $"{primary.Instance.First} failed over from {from?.Name ?? primary.Node.Value} to its replica on "
            + $"{state.Nodes.Find(follower.Node)?.Name}{cause}. Writes that had not reached this replica are lost.";
        var notice = new Notice(AlertCode.ReplicaPromoted, $"instance/{primary.Instance.First}", text) { SinceMs = timeMs };
        return Incident.From(notice, timeMs);
    }

    /// <summary>
    /// The planner promotes only a follower that has every commit. A job replaces a failed primary with --accept-loss.
    /// </summary>
    private static bool IsForced(ClusterState state, Assignment primary) =>
        state.Jobs.Values.Any(job =>
            job.IsOpen
            && job.Kind == "switchover"
            && job.Subjects.Contains(InstanceTransactionExtensions.Subject(primary.Instance))
        );
}
