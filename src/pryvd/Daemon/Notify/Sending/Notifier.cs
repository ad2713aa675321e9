using System.Diagnostics;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Alerts;
using Pryvd.Api;
using Pryvd.Discovery;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Networking;
using Pryvd.Model.Receivers;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Notify.Sending;

/// <summary>
/// Runs on the leader to record incidents and send notifications. It polls the same alerts that the status command shows. Each
/// receiver is served independently, so that a slow receiver does not delay the others.
/// </summary>
internal sealed class Notifier(NodeHost host, MemberSession session, LeaderCalls leader, RunCommand run)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The pause between two scans for alerts is at least this many times as long as one scan takes. A large cluster is therefore
    /// scanned less often.
    /// </summary>
    private const int IdleFactor = 50;

    /// <summary>Limits that pause, because a scan also takes long when the machine stalls.</summary>
    private static readonly TimeSpan MaxPollInterval = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan SendTimeout = TimeSpan.FromSeconds(30);

    /// <summary>How often a dead man's switch is called and the current alerts are sent to Alertmanager.</summary>
    private static readonly TimeSpan RepeatInterval = TimeSpan.FromMinutes(1);

    private readonly long _started = host.Clock.GetTimestamp();
    private readonly ReceiverLoader _receivers = new(host, leader);
    private readonly Dictionary<string, ReceiverSession> _sessions = new(StringComparer.Ordinal);
    private AlertTracker _alerts = new();
    private FailoverTracker _failovers = new();
    private Task _recording = Task.CompletedTask;
    private Term _term;
    private TimeSpan _lastScanDuration;

    /// <summary>Whether a receiver follows the addresses of the proxies.</summary>
    public bool FollowsProxies { get; private set; }

    /// <summary>Monotonic time since this notifier was started.</summary>
    private TimeSpan Elapsed => host.Clock.GetElapsedTime(_started);

    /// <summary>Sends notifications until this node stops taking part in the cluster.</summary>
    public async Task RunAsync()
    {
        using var sender = new NotificationSender(run);
        while (!session.Ended.IsCompleted)
        {
            var moved = session.LeaderMoved;
            await TryAsync(() => RoundAsync(sender));
            var delay = TimeSpan.FromTicks(
                Math.Clamp(IdleFactor * _lastScanDuration.Ticks, PollInterval.Ticks, MaxPollInterval.Ticks)
            );
            await Task.WhenAny([
                session.Ended,
                session.IsElected ? AlignedDelay.WaitAsync(delay, host.Clock) : moved,
                .. _sessions.Values.Select(receiver => receiver.Sending).OfType<Task>(),
            ]);
        }
    }

    /// <summary>
    /// Runs the action and catches failures, so that an error stops neither the cluster nor delivery to other receivers. The
    /// action is retried in the next iteration.
    /// </summary>
    private async Task TryAsync(Func<Task> action)
    {
        try
        {
            await action();
        }
        catch (Exception failure)
            when (failure
                    is RpcException
                        or NotLeaderException
                        or Identity.IdentityException
                        or Store.StoreException
                        or TimeoutException
            )
        {
            host.Logger.LogDebug("Notifications are delayed: {Reason}", failure.Message);
        }
        catch (Exception failure) when (!session.Ended.IsCompleted)
        {
            session.Faults.Record("sending notifications", failure);
        }
    }

    private async Task RoundAsync(NotificationSender sender)
    {
        if (!session.Leads)
        {
            // Discard the delivery state. The next leader resends any notification that was sent but not recorded in the cluster
            // state.
            _sessions.Clear();
            return;
        }

        if (session.Term != _term)
        {
            (_alerts, _failovers, _term) = (new AlertTracker(), new FailoverTracker(), session.Term);
            _sessions.Clear();
        }

        // Handle finished deliveries before any step that may throw. Otherwise the unhandled completed task would wake the loop
        // again immediately.
        foreach (var receiver in _sessions.Values)
        {
            HandleDeliveryResult(receiver);
        }

        var state = session.Store.Read().State;
        var items = ReceiverSetting.In(state.Vars).ToList();
        await RemoveDeletedReceiversAsync(state, items);
        FollowsProxies = _sessions.Values.Any(receiver => receiver.Setting?.AddressesOf == ServingNodes.Proxy);

        var startedAt = Stopwatch.GetTimestamp();
        var notices = NodeStatus.Notices(host);
        var silences = Silence.Read(state.Vars, session.Time.NowMs);
        _alerts.Periods = AlertPeriods.From(state.Vars);
        _alerts.Update(notices, Elapsed);
        _lastScanDuration = Stopwatch.GetElapsedTime(startedAt);
        foreach (var item in items)
        {
            await TryAsync(() =>
                NotifyAsync(
                    sender,
                    item,
                    state,
                    silences,
                    notices.Any(notice => notice.IsOutage && !Silence.Covers(silences, notice.Key))
                )
            );
        }

        // Record incidents in the background. The write blocks while the disk is full, and must not delay the notification about
        // that full disk.
        if (_recording.IsCompleted)
        {
            _recording = TryAsync(RecordIncidentsAsync);
        }
    }

    private Task RecordIncidentsAsync()
    {
        var (view, nowMs) = (session.Store.Read(), session.Time.NowMs);
        var failovers = _failovers.Update(
            view.State,
            new NodeDowntime(view.State, view.NodeHistory),
            _alerts.Periods.Debounce,
            nowMs
        );
        return IncidentPlanner.Plan(view.State, _alerts, nowMs, session.Absence.FindOutage(nowMs), failovers) is { } incidents
            ? ProposeAsync(envelope => envelope.RecordIncidents = incidents)
            : Task.CompletedTask;
    }

    private async Task NotifyAsync(
        NotificationSender sender,
        ExtraVar item,
        ClusterState state,
        IReadOnlyDictionary<string, long> silences,
        bool hasOutage
    )
    {
        var receiver = await GetSessionAsync(state, item);
        if (receiver is { Setting.AddressesOf.Length: > 0 })
        {
            await SendAddressesAsync(sender, receiver, receiver.Setting);
        }
        else if (receiver is { Sending: null, Setting: { } setting } && await session.ReadIndexAsync() is not null)
        {
            if (setting.Type is not (ReceiverType.Alive or ReceiverType.Alertmanager))
            {
                receiver.Scheduler.AddLeaderOutages(
                    state.Incidents.Values.Where(incident => incident.EndedMs > item.TimeMs),
                    notice => setting.Matches(state, notice)
                );
                receiver.Scheduler.SetFailovers(
                    state,
                    item.TimeMs,
                    notice => setting.Matches(state, notice),
                    key => Silence.Covers(silences, key)
                );
            }

            StartDelivery(
                sender,
                receiver,
                setting,
                notice => setting.Matches(state, notice),
                key => Silence.Covers(silences, key),
                hasOutage
            );
        }

        if (receiver.Scheduler.ToRecord(Elapsed) is { } notifications)
        {
            await ProposeAsync(envelope => envelope.RecordTold = ToProto(state, notifications));
            receiver.Scheduler.OnRecorded(notifications);
        }
    }

    /// <summary>Runs the command if it has not succeeded with the current addresses. A change ends the delay after a failure.</summary>
    private async Task SendAddressesAsync(NotificationSender sender, ReceiverSession receiver, ReceiverSetting setting)
    {
        var moved = session.LeaderMoved;
        if (
            receiver.Sending is null
            && AddressCommand.Build(session.Store.Read().State, setting) is { } command
            && (!command.SequenceEqual(receiver.LastCommand) || (receiver.HasFailed && receiver.Scheduler.MayTry(Elapsed)))
            && await session.ReadIndexAsync() is not null
        )
        {
            host.Logger.LogInformation("Passing the addresses of {Component} to {Receiver}", setting.AddressesOf, receiver.Name);
            receiver.LastCommand = command;
            receiver.Sending = SendAsync(() => sender.RunAsync(setting, command, SendTimeout, moved));
        }
    }

    /// <summary>
    /// Returns the delivery state of a notification receiver. If the receiver's settings changed, the list of notifications
    /// already sent is kept. Settings that cannot be read are retried with the same delay as a failed delivery.
    /// </summary>
    private async Task<ReceiverSession> GetSessionAsync(ClusterState state, ExtraVar item)
    {
        var name = NameOf(item);
        var cached = _sessions.GetValueOrDefault(name);
        if (cached?.Version == item.Version && (cached.Setting is not null || !cached.Scheduler.MayTry(Elapsed)))
        {
            return cached;
        }

        var (setting, error) = await _receivers.TryOpenAsync(item, CancellationToken.None);
        var scheduler = cached?.Scheduler
            ?? new NotificationScheduler(
                state.Notifications.GetValueOrDefault(name) ?? NotificationState.Initial(name),
                state.Incidents.Values
            );
        if (
            (cached is not null && cached.Version != item.Version)
            || (setting is not null && scheduler.Current.Fault == DeliveryFault.UnreadableSetting)
        )
        {
            // The receiver's configuration has changed, so its last delivery error no longer applies.
            scheduler.OnReachable();
        }

        if (setting is null)
        {
            scheduler.OnFailed(error, Elapsed, DeliveryFault.UnreadableSetting);
        }

        return _sessions[name] = new ReceiverSession(name, setting, item.Version, scheduler) { Sending = cached?.Sending };
    }

    private void HandleDeliveryResult(ReceiverSession receiver)
    {
        if (receiver.Sending is not { IsCompletedSuccessfully: true } sending)
        {
            return;
        }

        receiver.Sending = null;
        var (result, notification) = sending.Result;
        receiver.HasFailed = !result.IsDelivered;
        if (!result.IsDelivered)
        {
            host.Logger.LogWarning(
                "A notification to {Receiver} was not delivered and will be retried: {Reason}",
                receiver.Name,
                result.Text
            );
            receiver.Scheduler.OnFailed(result.Text, Elapsed);
        }
        else if (notification is null)
        {
            receiver.Scheduler.OnReachable();
        }
        else
        {
            host.Logger.LogInformation("Notified {Receiver}: {Title}", receiver.Name, notification.Title);
            receiver.Scheduler.OnSent(notification, session.Time.NowMs);
            if (result.IsPartial)
            {
                receiver.Scheduler.OnRecipientsRejected(result.Text);
            }
        }
    }

    private void StartDelivery(
        NotificationSender sender,
        ReceiverSession receiver,
        ReceiverSetting setting,
        Func<Notice, bool> wants,
        Func<string, bool> isSilenced,
        bool hasOutage
    )
    {
        var (cluster, now) = (session.Identity.Cluster.ClusterName, Elapsed);
        if (setting.Type is not (ReceiverType.Alive or ReceiverType.Alertmanager))
        {
            receiver.Sending = receiver.Scheduler.Next(cluster, _alerts, wants, isSilenced, now, session.Time.NowMs)
                is { } notification
                ? SendAsync(
                    () => sender.SendAsync(setting, notification, session.NodeName, SendTimeout, CancellationToken.None),
                    notification
                )
                : null;
        }
        else if (receiver.Scheduler.MayTry(now) && IsRepeatDue(receiver, wants, now))
        {
            // After a delivery error, call Alertmanager even if there are no alerts, to test whether it is reachable again.
            // Silenced alerts are sent too, because Alertmanager has its own silences and would treat omitted alerts as resolved.
            var alerts = _alerts
                .Firing.Where(wants)
                .Select(alert => alert with { SinceMs = _alerts.SinceMs(alert, session.Time.NowMs) })
                .ToList();
            receiver.CriticalKeys = [.. alerts.Where(alert => alert.IsCritical).Select(alert => alert.Key)];
            if (setting.Type != ReceiverType.Alertmanager)
            {
                receiver.Sending = hasOutage
                    ? null
                    : SendAsync(() => sender.PingAsync(setting, SendTimeout, CancellationToken.None));
            }
            else if (alerts.Count == 0 && receiver.Scheduler.Current.Error.Length == 0)
            {
                receiver.Sending = null;
            }
            else
            {
                receiver.Sending = SendAsync(() =>
                    sender.AlertAsync(setting, cluster, alerts, session.Time.Now, SendTimeout, CancellationToken.None)
                );
            }

            receiver.RepeatedAt = receiver.Sending is null ? receiver.RepeatedAt : now;
        }
    }

    /// <summary>
    /// Whether it is time for the periodic call to the alert receiver. A new critical alert triggers the call immediately.
    /// </summary>
    private bool IsRepeatDue(ReceiverSession receiver, Func<Notice, bool> wants, TimeSpan now) =>
        receiver.RepeatedAt is null
        || now - receiver.RepeatedAt >= RepeatInterval
        || _alerts.Firing.Any(alert => alert.IsCritical && !receiver.CriticalKeys.Contains(alert.Key) && wants(alert));

    private static async Task<(DeliveryResult, Notification?)> SendAsync(
        Func<Task<DeliveryResult>> send,
        Notification? notification = null
    ) => (await Task.Run(send), notification);

    private async Task RemoveDeletedReceiversAsync(ClusterState state, List<ExtraVar> items)
    {
        var names = items.Select(NameOf).ToHashSet(StringComparer.Ordinal);
        foreach (var name in _sessions.Keys.Except(names).ToList())
        {
            _sessions.Remove(name);
        }

        foreach (var name in state.Notifications.Keys.Except(names))
        {
            await ProposeAsync(envelope => envelope.RecordTold = new RecordTold { Receiver = name, Removed = true });
        }
    }

    private static string NameOf(ExtraVar item) => item.Name.Key[ReceiverSetting.Prefix.Length..];

    private static RecordTold ToProto(ClusterState state, NotificationState notifications) =>
        new()
        {
            Receiver = notifications.Receiver,
            Problem = Clip.To(notifications.Error, NotificationState.MaxErrorLength),
            Fault =
                notifications.Error.Length > 0 && state.Cluster?.ClusterVersion >= Commands.FeatureVersions.FaultCodes
                    ? Model.Components.ComponentEnumNames.WordOf(notifications.Fault)
                    : "",
            SentMs = notifications.SentMs,
            PauseMs = notifications.DelayMs,
            Open =
            {
                notifications.Open.Select(item => new ToldMatter
                {
                    Key = item.Key,
                    SinceMs = item.Value.SinceMs,
                    Told = item.Value.IsNotified,
                }),
            },
        };

    private Task ProposeAsync(Action<CommandEnvelope> setCommand)
    {
        var envelope = RequestIds.Envelope("", new Model.Actor(session.NodeName, -1, 0), "messages");
        setCommand(envelope);
        return LeaderCalls.ProposeAsync(session, envelope);
    }

    /// <summary>The leader's state for delivering notifications to one receiver.</summary>
    /// <param name="Setting">The receiver's setting, or null while it cannot be read.</param>
    private sealed record ReceiverSession(string Name, ReceiverSetting? Setting, long Version, NotificationScheduler Scheduler)
    {
        public Task<(DeliveryResult Answer, Notification? Letter)>? Sending { get; set; }

        public TimeSpan? RepeatedAt { get; set; }

        public IReadOnlyList<string> LastCommand { get; set; } = [];

        public bool HasFailed { get; set; }

        /// <summary>The keys of the critical alerts that were active at the last periodic call to the receiver.</summary>
        public HashSet<string> CriticalKeys { get; set; } = [];
    }
}
