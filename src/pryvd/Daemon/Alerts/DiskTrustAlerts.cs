using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Sessions;

namespace Pryvd.Alerts;

/// <summary>
/// Builds alerts for instances that cannot start until a leader has confirmed that this node's disk is not an outdated image.
/// Each alert includes the command to force the start.
/// </summary>
internal static class DiskTrustAlerts
{
    public static IEnumerable<Notice> Create(DiskTrust trust, ClusterState state, NodeId self, bool hasQuorum)
    {
        if (hasQuorum && !trust.IsGraceOver)
        {
            return [];
        }

        // Instances with a lease are omitted, because they cannot start without a leader anyway.
        var waiting = trust.Waiting(state, self);
        return state
            .Running.Assignments.On(self)
            .Where(assignment => assignment is { Wanted: true, IsLeased: false } && waiting.Contains(assignment.Instance))
            .Where(assignment => CopyPolicy.MayHaveNewerCopy(state, assignment))
            .Select(assignment => new Notice(
                AlertCode.DiskUnverified,
                $"instance/{assignment.Instance}",
                $"{assignment.DisplayName} is not started on this node until a leader confirms that the node's disk is up "
                    + "to date. If the disk was restored from an old image, a standby or a backup could have newer data. If "
                    + "no leader is available and this machine was not restored from an image, run "
                    + $"'{Suggestion.Adopt.For(assignment.Instance)} --from {LostHome.Homes}{assignment.Instance}' on this node to start the "
                    + "instance."
            ));
    }
}
