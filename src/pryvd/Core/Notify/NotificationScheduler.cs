using Pryvd.Alerts;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Receivers;

namespace Pryvd.Notify;

/// <summary>
/// Decides which notifications to send to one receiver, and when. Simultaneous alerts are batched into one message. The delay
/// between messages doubles as long as new alerts keep arriving, but critical alerts are not delayed. The state is recorded in
/// the cluster, so it survives a change of leader.
/// </summary>
/// <param name="recorded">The state recorded by this leader or a previous one.</param>
/// <param name="incidents">
/// The recorded incidents, oldest first. They provide the details of alerts that began under a previous leader.
/// </param>
internal sealed class NotificationScheduler(NotificationState recorded, IEnumerable<Incident> incidents)
{
    /// <summary>
    /// How long unsent alert changes wait before they are saved in the cluster state. Also the minimum time between two saves.
    /// </summary>
    public static readonly TimeSpan RecordInterval = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan InitialRetryDelay = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMinutes(5);

    /// <summary>Number of failed deliveries before an error is reported. A single failure may be transient.</summary>
    private const int FailuresBeforeError = 2;

    /// <summary>The most severe form of each unresolved alert so far, by alert key.</summary>
    private readonly Dictionary<string, Notice> _worst = incidents
        .Reverse()
        .Where(incident => recorded.Open.ContainsKey(incident.Key))
        .Select(incident => incident.ToNotice())
        .OfType<Notice>()
        .DistinctBy(notice => notice.Key)
        .ToDictionary(notice => notice.Key, StringComparer.Ordinal);

    /// <summary>The alert codes that the receiver has been told, or is about to be told, by alert key.</summary>
    private readonly Dictionary<string, HashSet<AlertCode>> _announced = new(StringComparer.Ordinal);

    /// <summary>
    /// The end time of each resolved alert, by alert key. An entry is kept until the receiver has been told that the alert
    /// resolved.
    /// </summary>
    private Dictionary<string, long> _endedMs = [];

    /// <summary>
    /// The receiver has already been told, or is about to be told, about all leader outages that ended up to this cluster time.
    /// </summary>
    private long _outagesUntilMs = recorded.SentMs;

    /// <summary>The reports of failovers that wait to be sent.</summary>
    private List<Notice> _failovers = [];

    /// <summary>The cluster time at which the newest of those reports was recorded.</summary>
    private long _newestFailoverMs;

    /// <summary>The receiver has been told about the failovers that were recorded up to this cluster time.</summary>
    private long _failoversUntilMs = recorded.SentMs;

    private AlertPeriods _periods = AlertPeriods.Default;
    private TimeSpan _nextUrgentTry;
    private NotificationState _recorded = recorded;
    private TimeSpan? _pendingSince;
    private TimeSpan? _differsSince;
    private TimeSpan _nextTry;
    private bool _isDue;
    private int _failures;

    public NotificationState Current { get; private set; } = recorded;

    /// <summary>
    /// Returns the message to send now, or null. This method also tracks new alerts, so it must be called even while the receiver
    /// is unreachable.
    /// </summary>
    /// <param name="cluster">Name of the cluster.</param>
    /// <param name="tracker">The current alerts.</param>
    /// <param name="wants">Returns true if an alert passes the receiver's filters.</param>
    /// <param name="isSilenced">Returns true if the alert with a key is silenced. Neither its start nor its resolution is sent
    /// until the silence ends.</param>
    /// <param name="at">The current time on a monotonic clock.</param>
    /// <param name="nowMs">Cluster time.</param>
    public Notification? Next(
        string cluster,
        AlertTracker tracker,
        Func<Notice, bool> wants,
        Func<string, bool> isSilenced,
        TimeSpan at,
        long nowMs
    )
    {
        _periods = tracker.Periods;
        Current = Current with { Open = UpdateOpenAlerts(tracker, wants, isSilenced, nowMs) };
        _endedMs = Current
            .Open.Where(item => tracker.IsResolved(item.Key) || item.Key == IncidentPlanner.LeaderOutageKey)
            .ToDictionary(
                item => item.Key,
                item => _endedMs.GetValueOrDefault(item.Key, tracker.EndedMs(item.Value.SinceMs, nowMs))
            );
        var resolved = Current
            .Open.Where(item => tracker.IsResolved(item.Key) && !isSilenced(item.Key))
            .Select(item => new ResolvedAlert(item.Key, _endedMs[item.Key] - item.Value.SinceMs, item.Value.IsNotified)
            {
                Worst = _worst.GetValueOrDefault(item.Key),
            })
            .ToList();
        var firing = tracker
            .Firing.Where(notice => Current.Open.TryGetValue(notice.Key, out var alert) && !alert.IsNotified)
            .Select(notice => notice with { SinceMs = tracker.SinceMs(notice, nowMs) })
            .ToList();
        var notification = new Notification(
            cluster,
            firing,
            resolved,
            Current.Open.Count(item => item.Value.IsNotified && !tracker.IsResolved(item.Key))
        )
        {
            Failovers = _failovers,
            FailoversUntilMs = _newestFailoverMs,
        };
        _pendingSince = notification.IsEmpty ? null : _pendingSince ?? at;
        if (_pendingSince is null || at - _pendingSince < _periods.BatchWindow)
        {
            return null;
        }

        if ((notification.IsUrgent || _failovers.Count > 0) && at >= _nextUrgentTry)
        {
            _nextUrgentTry = at + _periods.UrgentInterval;
            return notification;
        }

        return MayTry(at) && !IsThrottled(nowMs) ? notification : null;
    }

    /// <summary>
    /// Queues notifications about past periods without a leader. They could not be sent at the time, because only a leader sends
    /// notifications.
    /// </summary>
    public void AddLeaderOutages(IEnumerable<Incident> recordedIncidents, Func<Notice, bool> wants)
    {
        foreach (var outage in recordedIncidents.Where(incident => incident.Code == AlertCode.NoLeader.Name))
        {
            if (outage.EndedMs <= _outagesUntilMs || outage.ToNotice() is not { } notice || !wants(notice))
            {
                continue;
            }

            // Only one "no leader" notification can be queued. If an earlier one is still queued, add this one after that has
            // been sent.
            if (Current.Open.TryGetValue(outage.Key, out var waiting) && waiting.SinceMs != outage.SinceMs)
            {
                return;
            }

            Current = Current with { Open = Current.Open.SetItem(outage.Key, new OpenAlert(outage.SinceMs, IsNotified: false)) };
            (_worst[outage.Key], _endedMs[outage.Key], _outagesUntilMs) = (notice, outage.EndedMs, outage.EndedMs);
        }
    }

    /// <summary>Queues the reports of failovers and maintenance windows that are newer than the last notification.</summary>
    /// <param name="sinceMs">When the receiver was configured.</param>
    public void SetFailovers(ClusterState state, long sinceMs, Func<Notice, bool> wants, Func<string, bool> isSilenced)
    {
        var unsent = state
            .Incidents.Values.Where(item => item.IsReport && item.EndedMs > Math.Max(sinceMs, _failoversUntilMs))
            .ToList();
        _newestFailoverMs = unsent.Select(report => report.EndedMs).DefaultIfEmpty().Max();
        _failovers =
        [
            .. unsent
                .Select(report => FailoverReports.ToNotice(state, report)!)
                .Where(notice => wants(notice) && !isSilenced(notice.Key)),
        ];
        if (_failovers.Count == 0)
        {
            _failoversUntilMs = Math.Max(_failoversUntilMs, _newestFailoverMs);
        }
    }

    public bool MayTry(TimeSpan at) => at >= _nextTry;

    public void OnSent(Notification notification, long nowMs)
    {
        var open = Current
            .Open.RemoveRange(notification.Resolved.Select(alert => alert.Key))
            .SetItems(
                notification
                    .Firing.Where(notice => Current.Open.ContainsKey(notice.Key))
                    .Select(notice => KeyValuePair.Create(notice.Key, Current.Open[notice.Key] with { IsNotified = true }))
            );
        Current = Current with
        {
            Open = open,
            SentMs = nowMs,
            DelayMs =
                nowMs >= Current.SentMs && nowMs - Current.SentMs < _periods.DelayResetMs
                    ? Math.Min(_periods.MaxDelayMs, 2 * Math.Max(Current.DelayMs, _periods.InitialDelayMs / 2))
                    : _periods.InitialDelayMs,
        };
        (_pendingSince, _isDue) = (null, true);
        _failoversUntilMs = Math.Max(_failoversUntilMs, notification.FailoversUntilMs);
        OnReachable();
    }

    /// <summary>
    /// Records that the mail server rejected some recipients. The error is kept until a mail reaches all recipients or the
    /// receiver's setting changes.
    /// </summary>
    public void OnRecipientsRejected(string reason) =>
        (Current, _isDue) = (
            Current with
            {
                Error = DeliveryFaultText.Rejected + reason,
                Fault = DeliveryFault.RejectedRecipients,
            },
            true
        );

    /// <summary>Clears the error and the retry backoff, because the receiver is reachable.</summary>
    public void OnReachable()
    {
        (_failures, _nextTry, _isDue) = (0, TimeSpan.Zero, _isDue || Current.Error.Length > 0);
        Current = Current with { Error = "", Fault = DeliveryFault.None };
    }

    /// <summary>Schedules a retry with exponential backoff.</summary>
    /// <param name="error">The error message. The first recorded error is kept until delivery works again.</param>
    public void OnFailed(string error, TimeSpan at, DeliveryFault fault = DeliveryFault.Failing)
    {
        _nextTry = at + (_failures < 5 ? InitialRetryDelay * (1 << _failures) : MaxRetryDelay);
        if (++_failures >= FailuresBeforeError && Current.Fault is DeliveryFault.None or DeliveryFault.RejectedRecipients)
        {
            (Current, _isDue) = (Current with { Error = error, Fault = fault }, true);
        }
    }

    /// <summary>Returns the notification state that must be saved in the cluster state now, or null if no save is due.</summary>
    public NotificationState? ToRecord(TimeSpan at)
    {
        _differsSince = Current.HasSameContent(_recorded) ? null : _differsSince ?? at;
        return _differsSince is { } since && (_isDue || at - since >= RecordInterval) ? Current : null;
    }

    public void OnRecorded(NotificationState notifications) => (_recorded, _differsSince, _isDue) = (notifications, null, false);

    /// <summary>
    /// Returns true if the minimum delay since the last message has not passed yet. A send time in the future is ignored, because
    /// the cluster time may have been set back.
    /// </summary>
    private bool IsThrottled(long nowMs) => nowMs >= Current.SentMs && nowMs - Current.SentMs < Current.DelayMs;

    private System.Collections.Immutable.ImmutableSortedDictionary<string, OpenAlert> UpdateOpenAlerts(
        AlertTracker tracker,
        Func<Notice, bool> wants,
        Func<string, bool> isSilenced,
        long nowMs
    )
    {
        var open = Current.Open.ToBuilder();
        open.RemoveRange(Current.Open.Where(item => !item.Value.IsNotified && isSilenced(item.Key)).Select(item => item.Key));
        foreach (
            var notice in tracker
                .Firing.Where(notice => !Current.Open.ContainsKey(notice.Key) && !isSilenced(notice.Key) && wants(notice))
                .Take(NotificationState.MaxOpen - open.Count)
        )
        {
            open[notice.Key] = new OpenAlert(tracker.SinceMs(notice, nowMs), IsNotified: false);
        }

        foreach (var notice in tracker.Firing.Where(notice => open.ContainsKey(notice.Key) && !isSilenced(notice.Key)))
        {
            // If an alert's severity rises from warning to critical, notify the receiver again.
            if (!_worst.TryAdd(notice.Key, notice) && notice.IsCritical && !_worst[notice.Key].IsCritical)
            {
                _worst[notice.Key] = notice;
                open[notice.Key] = open[notice.Key] with { IsNotified = false };
            }

            if (HasNewProblem(tracker, notice))
            {
                open[notice.Key] = open[notice.Key] with { IsNotified = false };
            }

            if (!open[notice.Key].IsNotified || !_announced.ContainsKey(notice.Key))
            {
                _announced[notice.Key] = [.. _announced.GetValueOrDefault(notice.Key, []), .. tracker.CodesOf(notice)];
            }
        }

        foreach (var key in _worst.Keys.Where(key => !open.ContainsKey(key)).ToList())
        {
            _worst.Remove(key);
            _announced.Remove(key);
        }

        return open.ToImmutable();
    }

    /// <summary>
    /// Whether an open alert now includes a problem that the receiver has not been told about. All problems of one kind about one
    /// object share a key. A single warning that is left over from a critical alert does not count, because it is an improvement.
    /// </summary>
    private bool HasNewProblem(AlertTracker tracker, Notice notice)
    {
        var hasImproved = _worst[notice.Key].IsCritical && !notice.IsCritical && tracker.CodesOf(notice).Count() == 1;
        return !hasImproved
            && _announced.TryGetValue(notice.Key, out var announced)
            && !announced.IsSupersetOf(tracker.LastingCodesOf(notice));
    }
}
