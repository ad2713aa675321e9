using System.Globalization;
using Pryv.Consensus;

namespace Pryvd.Agent.Core;

/// <summary>
/// Rejects assignments from an outdated cluster state. Acting on them could stop running instances or create a data folder twice.
/// The state can be outdated if this node lost its data and is catching up, or if the cluster was recovered from a node that
/// lagged behind.
/// </summary>
public static class StaleAssignmentFilter
{
    /// <summary>Returns why this node cannot act on the instance assignments yet, or null if it can.</summary>
    /// <param name="assignments">The instances assigned to this node, according to its copy of the cluster state.</param>
    /// <param name="through">Identifies the newest instance assignment that this node has accepted so far.</param>
    /// <param name="confirmed">
    /// The cluster epoch and applied log index in the last reply from a leader, or null if no leader has replied.
    /// </param>
    public static string? FindRejection(
        NodeAssignments assignments,
        AssignmentStamp through,
        (Epoch Epoch, LogIndex Applied)? confirmed
    )
    {
        if (!assignments.IsNodeKnown)
        {
            return "this node is still downloading the cluster state";
        }

        if (assignments.Epoch < through.Epoch)
        {
            return string.Create(
                CultureInfo.InvariantCulture,
                $"the local state is outdated: it is from epoch {assignments.Epoch.Value}, but this node has already "
                    + $"carried out instructions from epoch {through.Epoch.Value}"
            );
        }

        if (assignments.Epoch > through.Epoch)
        {
            return confirmed is { } leader && leader.Epoch == assignments.Epoch && assignments.Applied >= leader.Applied
                ? null
                : string.Create(
                    CultureInfo.InvariantCulture,
                    $"this node has received no instructions in cluster epoch {assignments.Epoch.Value} yet, and the "
                        + $"leader has not confirmed that its local state is current"
                );
        }

        return assignments.Applied.Value < through.Generation
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"the local state is outdated: it is at index {assignments.Applied.Value}, but this node has already "
                    + $"carried out an instruction from index {through.Generation}"
            )
            : null;
    }
}
