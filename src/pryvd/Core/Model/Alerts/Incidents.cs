namespace Pryvd.Model.Alerts;

/// <summary>Queries over both the active alerts and the recorded alert history.</summary>
public static class Incidents
{
    /// <summary>How long the status command keeps showing an unacknowledged critical incident after it has ended.</summary>
    private static readonly TimeSpan ShownFor = TimeSpan.FromDays(3);

    private static readonly TimeSpan FailoverShownFor = TimeSpan.FromDays(1);

    /// <summary>
    /// Returns the active alerts, most severe first. An alert with a recorded incident uses that incident's start time. A
    /// data-loss alert stays active until it is acknowledged, even if its cause is gone.
    /// </summary>
    public static IReadOnlyList<Notice> Active(ClusterState state, IEnumerable<Notice> conditions)
    {
        var recorded = state.Incidents.Values.Where(incident => incident.IsOpen || incident.IsLoss).ToLookup(item => item.Key);
        var losses = state
            .Incidents.Values.Where(incident => incident is { IsLoss: true, IsOpen: true })
            .Select(incident => incident.ToNotice()!);
        var others = conditions
            .Where(notice => !notice.Code.IsLoss || !recorded.Contains(notice.Key))
            .Select(notice =>
                notice.SinceMs == 0 && recorded[notice.Key].FirstOrDefault() is { } incident
                    ? notice with
                    {
                        SinceMs = incident.SinceMs,
                    }
                    : notice
            );
        return [.. Notice.WorstFirst(losses.Concat(others))];
    }

    /// <summary>
    /// Returns the incidents whose alerts are no longer active, newest first. The newest incidents may have no end time yet,
    /// because the leader records it one minute after the alert ends.
    /// </summary>
    public static IEnumerable<Incident> Ended(ClusterState state, IEnumerable<Notice> active)
    {
        var keys = active.Where(notice => notice.Severity != AlertSeverity.Info).Select(notice => notice.Key).ToHashSet();
        return state.Incidents.Values.Reverse().Where(incident => !incident.IsOpen || !keys.Contains(incident.Key));
    }

    /// <summary>Returns true if an incident that has ended should still be brought to an operator's attention.</summary>
    public static bool IsUnseen(Incident ended, long nowMs) =>
        ended is { AcknowledgedMs: 0 } and ({ IsCritical: true } or { IsFailover: true })
        && (ended.EndedMs == 0 || nowMs - ended.EndedMs < (ended.IsFailover ? FailoverShownFor : ShownFor).TotalMilliseconds);
}
