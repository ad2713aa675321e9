using Pryv.Internal.V1;
using Pryvd.Alerts;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Alerts;

namespace Pryvd.Notify;

/// <summary>
/// Decides when the leader writes an entry to the alert history: when an alert begins, becomes more severe, or ends.
/// </summary>
internal static class IncidentPlanner
{
    /// <summary>
    /// Maximum number of open incidents. Further alerts are shown and sent but not recorded, which leaves room for data-loss
    /// incidents.
    /// </summary>
    private const int MaxOpen = Incident.MaxCount / 2;

    /// <summary>Maximum number of closed incidents.</summary>
    private const int MaxClosed = Incident.MaxCount / 4;

    private static readonly TimeSpan Retention = TimeSpan.FromDays(30);

    /// <summary>
    /// A new leader records the leaderless period before its election as an incident. It stops trying once that period ended
    /// longer ago than this. After a power failure of several days, the cluster time needs an hour to catch up.
    /// </summary>
    private static readonly TimeSpan MaxOutageAge = TimeSpan.FromHours(2);

    public static readonly string LeaderOutageKey = OutageNotice("").Key;

    /// <summary>Returns the command that updates the recorded incidents, or null if nothing has changed.</summary>
    /// <param name="leaderless">The period without a leader that ended with this leader's election, or null.</param>
    /// <param name="failovers">The reports of failovers that are not recorded yet.</param>
    public static RecordIncidents? Plan(
        ClusterState state,
        AlertTracker tracker,
        long nowMs,
        LeaderOutage? leaderless = null,
        IEnumerable<Incident>? failovers = null
    )
    {
        var command = new RecordIncidents();
        command.Remove.AddRange(Expired(state, nowMs).Select(incident => incident.Id));
        var open = state.Incidents.Values.Where(incident => incident.IsOpen).ToList();
        var ended = open.Where(incident => !incident.IsLoss && tracker.IsResolved(incident.Key))
            .Select(incident => incident with { EndedMs = tracker.EndedMs(incident.SinceMs, nowMs) });
        command.Put.AddRange(ended.Select(incident => IncidentCommand.ToRecord(incident)));

        var openByKey = open.ToLookup(incident => incident.Key);
        var (openCount, count) = (open.Count, state.Incidents.Count - command.Remove.Count);
        if (leaderless is { } period && count < Incident.MaxCount && ToIncident(state, period, nowMs) is { } outage)
        {
            command.Put.Add(IncidentCommand.ToRecord(outage));
            count++;
        }

        foreach (var notice in tracker.Firing)
        {
            if (openByKey[notice.Key].FirstOrDefault() is { } known)
            {
                if (notice.IsCritical && !known.IsCritical)
                {
                    command.Put.Add(IncidentCommand.ToRecord(Incident.From(notice, known.SinceMs)));
                }
            }
            else if (count < Incident.MaxCount && (notice.Code.IsLoss || openCount < MaxOpen))
            {
                command.Put.Add(IncidentCommand.ToRecord(Incident.From(notice, tracker.SinceMs(notice, nowMs))));
                (openCount, count) = (openCount + 1, count + 1);
            }
        }

        command.Put.AddRange(
            (failovers ?? [])
                .Concat(MaintenanceAlerts.FindUnrecordedReport(state, nowMs))
                .Concat(FollowAlerts.FindUnrecordedReports(state, nowMs))
                .Take(Incident.MaxCount - count)
                .Select(report => IncidentCommand.ToRecord(report))
        );
        return command.Put.Count + command.Remove.Count > 0 ? command : null;
    }

    /// <summary>
    /// Returns the incidents to acknowledge: active data-loss incidents, and ended incidents that still need attention. If names
    /// are given, only matching incidents are returned.
    /// </summary>
    public static IReadOnlyList<Incident> ToAcknowledge(
        ClusterState state,
        IReadOnlyList<Notice> active,
        IReadOnlyCollection<string> names,
        long nowMs
    ) =>
        [
            .. active
                .Where(notice => notice.Code.IsLoss)
                .Select(notice => Incident.From(notice, notice.SinceMs))
                .Concat(Incidents.Ended(state, active).Where(incident => Incidents.IsUnseen(incident, nowMs)))
                .Where(incident => names.Count == 0 || names.Any(name => Matches(incident, name))),
        ];

    /// <summary>
    /// Returns true if the name matches the incident's alert code, its component, or the affected object (as in node/n1 or n1).
    /// </summary>
    public static bool Matches(Incident incident, string name)
    {
        var subject = Notice.SubjectOf(incident.Key);
        return name == incident.Code
            || name == subject
            || name == subject[(subject.IndexOf('/', StringComparison.Ordinal) + 1)..]
            || name == Notice.TopicOf(incident.Key);
    }

    /// <summary>
    /// Creates the incident for a period without a leader. Returns null if the period is too old or already recorded. Times are
    /// compared loosely, because they are estimates that vary between calls.
    /// </summary>
    private static Incident? ToIncident(ClusterState state, LeaderOutage outage, long nowMs)
    {
        var middleMs = (outage.SinceMs + outage.EndedMs) / 2;
        if (
            nowMs - outage.EndedMs > MaxOutageAge.TotalMilliseconds
            || state.Incidents.Values.Any(incident => incident.Key == LeaderOutageKey && incident.EndedMs > middleMs)
        )
        {
            return null;
        }

        var period = $"from {ClusterTimeText.Format(outage.SinceMs)} to {ClusterTimeText.Format(outage.EndedMs)}";
        var text = outage.IncludesRestart
            ? $"The cluster had no leader {period}. Some or all nodes were down, for example because of a power failure. "
                + "Projects whose lease expired, and all projects on machines that were off, did not serve."
            : $"The cluster had no leader {period}. Nothing could be changed, and projects whose lease expired did not serve.";
        return Incident.From(OutageNotice(text), outage.SinceMs) with { EndedMs = outage.EndedMs };
    }

    private static Notice OutageNotice(string text) => new(AlertCode.NoLeader, "cluster/leader", text);

    /// <summary>
    /// Returns the closed incidents to delete. Data-loss incidents are deleted last, because their records prevent the same loss
    /// from being reported again.
    /// </summary>
    private static IEnumerable<Incident> Expired(ClusterState state, long nowMs) =>
        state
            .Incidents.Values.Where(incident => !incident.IsOpen)
            .OrderByDescending(incident => incident.IsLoss)
            .ThenByDescending(ClosedMs)
            .Where((incident, index) => index >= MaxClosed || nowMs - ClosedMs(incident) > Retention.TotalMilliseconds);

    private static long ClosedMs(Incident incident) => Math.Max(incident.EndedMs, incident.AcknowledgedMs);
}
