using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Planning;

namespace Pryvd.Alerts;

/// <summary>Tells a whole failover in one text: what went where, why, for how long it was down, and what was lost.</summary>
internal static class FailoverReports
{
    /// <summary>Returns the incident that records a failover.</summary>
    public static Incident Create(ClusterState state, FailoverRecord failover, NodeDowntime downtime, long nowMs)
    {
        var downMs = state.Nodes.Find(failover.From) is { } node ? downtime.SinceMs(node, failover.AtMs) : 0;
        var outage = failover.ServingMs switch
        {
            null => " It did not start to serve there.",
            { } servingMs when downMs > 0 => $" It was down for {DataProtectionAlerts.FormatOutage(servingMs - downMs)}.",
            _ => "",
        };
        var text =
            $"{state.NameOf(failover.Instance)} failed over from {failover.From} to {failover.To}, because {failover.Cause}.{outage} {failover.Loss}.";
        return new Incident(
            KeyOf(failover),
            AlertCode.FailedOver.Name,
            text,
            IsCritical: false,
            downMs > 0 ? downMs : failover.AtMs
        )
        {
            EndedMs = Math.Max(nowMs, failover.AtMs),
        };
    }

    public static string KeyOf(FailoverRecord failover) =>
        $"{new Notice(AlertCode.FailedOver, $"instance/{failover.Instance}", "").Key}#{failover.AtMs}";

    /// <summary>Returns a recorded alert. The effect of a failover is the instance's present protection, which is not stored.</summary>
    public static Notice? ToNotice(ClusterState state, Incident incident)
    {
        var notice = incident.ToNotice();
        if (!incident.IsFailover || !InstanceId.TryParse(notice!.Name, out var instance))
        {
            return notice;
        }

        var effect = FindProtection(state, instance) ?? "has no second copy that could take over";
        var text = state.Running.Assignments.ServingOf(instance) is null ? "" : $"{state.NameOf(instance)} {effect}.";
        return notice.WithNames(state) with { Effect = text };
    }

    /// <summary>Describes the copy that could take over now, or returns null if there is none.</summary>
    public static string? FindProtection(ClusterState state, InstanceId instance)
    {
        if (state.Running.Assignments.ServingOf(instance) is not { } assignment)
        {
            return null;
        }

        var protection = new MachineLoss(state, voters: []).Assess(assignment);
        var standby = state.Nodes.Find(assignment.Standby ?? assignment.Node)?.Name;
        return protection switch
        {
            { Copy: SurvivingCopy.Replica } => "is protected again by a replica",
            { Copy: SurvivingCopy.Mirror, StandbyFault: null } => $"is protected again by a standby in sync on {standby}",

            // Only the leader knows whether a synced standby is complete.
            { Copy: SurvivingCopy.Standby, StandbyFault: null } when !Standbys.IsContinuous(assignment.Spec) =>
                $"has a new standby on {standby}, whose age 'pryvd ps' shows",
            _ => null,
        };
    }
}
