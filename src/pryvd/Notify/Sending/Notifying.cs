using System.Diagnostics;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Api;
using Pryvd.Discovery;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Notices;
using Pryvd.Model.Receivers;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Notify.Sending;

/// <summary>
/// Sends the leader's notifications (V7). It polls the notices that the status command shows, and delivers to each receiver
/// independently, so that a slow one delays no other.
/// </summary>
internal sealed class Notifying(NodeHost host, MemberSession session, LeaderCalls leader, RunCommand run)
{
    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The wait between scans is at least this many times the duration of a scan, so a large cluster is scanned less often.
    /// </summary>
    private const int Rest = 50;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>How often a dead man's switch is called and the current alerts are sent to Alertmanager.</summary>
    private static readonly TimeSpan Repeats = TimeSpan.FromMinutes(1);

    private readonly long _started = host.Clock.GetTimestamp();
    private readonly Receivers _receivers = new(host, leader);
    private readonly Dictionary<string, Line> _lines = new(StringComparer.Ordinal);
    private Matters _matters = new();
    private Term _term;
    private TimeSpan _looked;

    /// <summary>Monotonic time since the start.</summary>
    private TimeSpan Passed => host.Clock.GetElapsedTime(_started);

    /// <summary>Runs until the session ends.</summary>
    public async Task RunAsync()
    {
        using var sender = new Sender(run);
        while (!session.Ended.IsCompleted)
        {
            var moved = session.LeaderMoved;
            await TryAsync(() => RoundAsync(sender));
            var pause = TimeSpan.FromTicks(Math.Max(Pace.Ticks, Rest * _looked.Ticks));
            await Task.WhenAny([session.Ended, session.IsElected ? Task.Delay(pause) : moved, .. _lines.Values.Select(line => line.Sending).OfType<Task>()]);
        }
    }

    /// <summary>
    /// Contains a failure, so that it stops neither the cluster nor the other receivers. The work is retried in the next round.
    /// </summary>
    private async Task TryAsync(Func<Task> action)
    {
        try
        {
            await action();
        }
        catch (Exception failure) when (failure is RpcException or NotLeaderException or Identity.IdentityException or Store.StoreException or TimeoutException)
        {
            host.Logger.LogDebug("Notifications are delayed: {Reason}", failure.Message);
        }
        catch (Exception failure) when (!session.Ended.IsCompleted)
        {
            session.Faults.Note("sending notifications", failure);
        }
    }

    private async Task RoundAsync(Sender sender)
    {
        if (!session.Leads)
        {
            // The next leader resends anything that was sent but not recorded.
            _lines.Clear();
            return;
        }

        if (session.Term != _term)
        {
            (_matters, _term) = (new Matters(), session.Term);
            _lines.Clear();
        }

        // Handle finished deliveries before anything that may fail. Otherwise the same completed task would start the next round
        // immediately.
        foreach (var line in _lines.Values)
        {
            Hear(line);
        }

        var state = session.Store.Read().State;
        var items = ReceiverSetting.In(state.Vars).ToList();
        await ForgetAsync(state, items);
        if (items.Count == 0)
        {
            return;
        }

        var began = Stopwatch.GetTimestamp();
        var notices = NodeStatus.Notices(host);
        var silences = Silence.Of(state.Vars, session.Time.NowMs);
        _matters.Look(notices, Passed);
        _looked = Stopwatch.GetElapsedTime(began);
        foreach (var item in items)
        {
            await TryAsync(() => TellAsync(sender, item, state, silences, notices.Any(notice => notice.IsOutage && !Silence.Covers(silences, notice.Key))));
        }
    }

    private async Task TellAsync(Sender sender, ExtraVar item, ClusterState state, IReadOnlyDictionary<string, long> silences, bool isDown)
    {
        var line = await LineOfAsync(state, item);
        if (line is { Sending: null, Setting: { } setting } && await session.ReadIndexAsync() is not null)
        {
            Begin(sender, line, setting, notice => setting.Wants(state, notice), key => Silence.Covers(silences, key), isDown);
        }

        if (line.Telling.ToRecord(Passed) is { } told)
        {
            await ProposeAsync(Message(told));
            line.Telling.Recorded(told);
        }
    }

    /// <summary>
    /// Returns the session of a receiver. A new version of the setting may change the address but keeps the notification state.
    /// An unreadable setting is retried like an unreachable receiver.
    /// </summary>
    private async Task<Line> LineOfAsync(ClusterState state, ExtraVar item)
    {
        var name = NameOf(item);
        var known = _lines.GetValueOrDefault(name);
        if (known?.Version == item.Version && (known.Setting is not null || !known.Telling.MayTry(Passed)))
        {
            return known;
        }

        var (setting, problem) = await _receivers.TryOpenAsync(item, CancellationToken.None);
        var telling = known?.Telling ?? new Telling(state.Told.GetValueOrDefault(name) ?? Told.Nothing(name));
        if ((known is not null && known.Version != item.Version) || (setting is not null && telling.Now.IsUnread))
        {
            // An error of the previous setting does not apply to the new one.
            telling.Answered();
        }

        if (setting is null)
        {
            telling.Failed(problem, Passed);
        }

        return _lines[name] = new Line(name, setting, item.Version, telling) { Sending = known?.Sending };
    }

    private void Hear(Line line)
    {
        if (line.Sending is not { IsCompletedSuccessfully: true } sending)
        {
            return;
        }

        line.Sending = null;
        var (answer, letter) = sending.Result;
        if (!answer.IsDone)
        {
            host.Logger.LogWarning("A notification to {Receiver} was not delivered and will be retried: {Reason}", line.Name, answer.Text);
            line.Telling.Failed(answer.Text, Passed);
        }
        else if (letter is null)
        {
            line.Telling.Answered();
        }
        else
        {
            host.Logger.LogInformation("Notified {Receiver}: {Title}", line.Name, letter.Title);
            line.Telling.Sent(letter, session.Time.NowMs);
        }
    }

    private void Begin(Sender sender, Line line, ReceiverSetting setting, Func<Notice, bool> wants, Func<string, bool> isSilenced, bool isDown)
    {
        var (cluster, now) = (session.Identity.Cluster.ClusterName, Passed);
        if (setting.Form is not (ReceiverForm.Alive or ReceiverForm.Alertmanager))
        {
            line.Sending = line.Telling.Next(cluster, _matters, wants, isSilenced, now, session.Time.NowMs) is { } letter
                ? SendAsync(() => sender.SendAsync(setting, letter, session.NodeName, Patience, CancellationToken.None), letter) : null;
        }
        else if (line.Telling.MayTry(now) && (line.RepeatedAt is null || now - line.RepeatedAt >= Repeats))
        {
            // After an error, Alertmanager is called even without alerts, to see whether it is reachable again. Silences do not
            // apply to it: it has its own, and would treat omitted alerts as resolved.
            var alerts = _matters.Lasting.Where(wants).ToList();
            var ages = alerts.ToDictionary(alert => alert.Key, alert => _matters.AgeOf(alert.Key), StringComparer.Ordinal);
            line.Sending = setting.Form == ReceiverForm.Alertmanager
                ? alerts.Count == 0 && line.Telling.Now.Problem.Length == 0 ? null : SendAsync(() => sender.AlertAsync(setting, cluster, alerts, alert => ages[alert.Key], session.Time.Now, Patience, CancellationToken.None))
                : isDown ? null : SendAsync(() => sender.CallAsync(setting, Patience, CancellationToken.None));
            line.RepeatedAt = line.Sending is null ? line.RepeatedAt : now;
        }
    }

    private static async Task<(Answer, Letter?)> SendAsync(Func<Task<Answer>> send, Letter? letter = null) => (await Task.Run(send), letter);

    private async Task ForgetAsync(ClusterState state, List<ExtraVar> items)
    {
        var names = items.Select(NameOf).ToHashSet(StringComparer.Ordinal);
        foreach (var name in _lines.Keys.Except(names).ToList())
        {
            _lines.Remove(name);
        }

        foreach (var name in state.Told.Keys.Except(names))
        {
            await ProposeAsync(new RecordTold { Receiver = name, Removed = true });
        }
    }

    private static string NameOf(ExtraVar item) => item.Name.Key[ReceiverSetting.Prefix.Length..];

    private static RecordTold Message(Told told) => new()
    {
        Receiver = told.Receiver,
        Problem = Clip.To(told.Problem, Told.MaxProblem),
        SentMs = told.SentMs,
        PauseMs = told.PauseMs,
        Open = { told.Open.Select(item => new ToldMatter { Key = item.Key, SinceMs = item.Value.SinceMs, Told = item.Value.IsTold }) },
    };

    private Task ProposeAsync(RecordTold command)
    {
        var envelope = RequestIds.Envelope("", new Model.Actor(session.NodeName, -1, 0), "messages");
        envelope.RecordTold = command;
        return LeaderCalls.ProposeAsync(session, envelope);
    }

    /// <summary>This leader's delivery state for one receiver.</summary>
    /// <param name="Setting">Null while the setting cannot be read.</param>
    private sealed record Line(string Name, ReceiverSetting? Setting, long Version, Telling Telling)
    {
        public Task<(Answer Answer, Letter? Letter)>? Sending { get; set; }

        public TimeSpan? RepeatedAt { get; set; }
    }
}
