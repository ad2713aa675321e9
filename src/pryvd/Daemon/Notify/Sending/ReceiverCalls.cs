using Google.Protobuf;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Api;
using Pryvd.Commands;
using Pryvd.Discovery;
using Pryvd.Membership;
using Pryvd.Model.Alerts;
using Pryvd.Model.Receivers;
using Pryvd.Rpc;

namespace Pryvd.Notify.Sending;

/// <summary>The leader's handlers for listing and testing receivers, setting silences and acknowledging alerts.</summary>
internal sealed class ReceiverCalls(NodeHost host, LeaderCalls leader, RunCommand run)
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(20);

    private readonly ReceiverLoader _receivers = new(host, leader);

    public void Register()
    {
        leader.Register<ListReceiversRequest, ListReceiversReply>("/pryv.v1.Receivers/ListReceivers", async (_, _, cancel) =>
            await ListAsync(cancel)
        );
        leader.Register<TestReceiverRequest, TestReceiverReply>("/pryv.v1.Receivers/TestReceiver", async (request, _, cancel) =>
            await TestAsync(request.Name, cancel)
        );
        leader.Register<SetSilenceRequest, SetSilenceReply>("/pryv.v1.Receivers/SetSilence", async (request, caller, _) =>
            await SilenceAsync(request, caller)
        );
        leader.Register<AcknowledgeAlertsRequest, AcknowledgeAlertsReply>(
            "/pryv.v1.Receivers/AcknowledgeAlerts",
            async (request, caller, _) => await AcknowledgeAsync(request, caller)
        );
    }

    private async Task<AcknowledgeAlertsReply> AcknowledgeAsync(AcknowledgeAlertsRequest request, Model.Actor caller)
    {
        var session = host.RequireSession();
        var state = session.Store.Read().State;
        var incidents = IncidentPlanner.ToAcknowledge(state, NodeStatus.Notices(host), request.Names, session.Time.NowMs);
        if (request.Names.FirstOrDefault(name => !incidents.Any(item => IncidentPlanner.Matches(item, name))) is { } unknown)
        {
            throw Errors.NotFound(
                $"There is no data loss or ended incident for '{Model.Clip.To(unknown, Model.Names.MaxName)}'; nothing "
                    + "was changed. Other alerts end when their cause is fixed. 'pryvd notify silence' stops their "
                    + "notifications, and 'pryvd alert accept' ends one about a missing protection."
            );
        }

        if (incidents.Count > 0)
        {
            var envelope = RequestIds.Envelope("", caller, "acknowledged by an operator");
            envelope.RecordIncidents = new RecordIncidents
            {
                Put = { incidents.Select(incident => IncidentCommand.ToRecord(incident, acknowledge: true)) },
            };
            await LeaderCalls.ProposeAsync(session, envelope);
        }

        return new AcknowledgeAlertsReply { Texts = { incidents.Select(incident => incident.Text) } };
    }

    private async Task<ListReceiversReply> ListAsync(CancellationToken cancel)
    {
        var state = host.RequireSession().Store.Read().State;
        var reply = new ListReceiversReply();
        foreach (var item in ReceiverSetting.In(state.Vars))
        {
            var (setting, error) = await _receivers.TryOpenAsync(item, cancel);
            var name = item.Name.Key[ReceiverSetting.Prefix.Length..];
            var notifications = state.Notifications.GetValueOrDefault(name) ?? NotificationState.Initial(name);
            var receiver = new Receiver
            {
                Name = name,
                Open = notifications.Open.Count,
                SentMs = notifications.SentMs,
                Problem = error.Length > 0 ? error : notifications.Error,
            };
            reply.Receivers.Add(setting is null ? receiver : With(receiver, setting));
        }

        return reply;
    }

    private static Receiver With(Receiver receiver, ReceiverSetting setting)
    {
        (receiver.Form, receiver.To) = (setting.Type.ToString().ToLowerInvariant(), DisplayAddress(setting));
        receiver.Components.Add(setting.Components);
        receiver.Groups.Add(setting.Groups);
        receiver.Kinds.Add(setting.Kinds);
        return receiver;
    }

    private async Task<TestReceiverReply> TestAsync(string name, CancellationToken cancel)
    {
        var session = host.RequireSession();
        var state = session.Store.Read().State;
        var item = ReceiverSetting.In(state.Vars).FirstOrDefault(item => item.Name.Key == ReceiverSetting.Prefix + name)
            ?? throw Errors.NotFound(
                $"There is no receiver '{Model.Clip.To(name, Model.Names.MaxName)}'; 'pryvd notify list' shows the existing receivers."
            );
        using var sender = new NotificationSender(run);
        var (setting, cluster) = (await _receivers.OpenAsync(item, cancel), session.Identity.Cluster.ClusterName);
        if (setting.AddressesOf.Length > 0)
        {
            throw Errors.Conflict(
                $"The command of {name} runs when you set it, and when the addresses change. 'pryvd notify list' shows a failure."
            );
        }

        var answer = setting.Type switch
        {
            ReceiverType.Alive => await sender.PingAsync(setting, TestTimeout, cancel),
            ReceiverType.Alertmanager => await sender.AlertAsync(
                setting,
                cluster,
                [new Notice(AlertCode.Test, $"receiver/{name}", "This is a test.")],
                DateTimeOffset.UtcNow,
                TestTimeout,
                cancel
            ),
            _ => await sender.SendAsync(
                setting,
                Notification.Test(cluster, session.NodeName),
                session.NodeName,
                TestTimeout,
                cancel
            ),
        };
        return new TestReceiverReply
        {
            Delivered = answer.IsDelivered,
            Answer = answer.Text,
            Node = session.NodeName,
        };
    }

    /// <summary>
    /// Sets or removes silences. The end time is computed from the cluster time, because the client's clock may be wrong.
    /// </summary>
    private async Task<SetSilenceReply> SilenceAsync(SetSilenceRequest request, Model.Actor caller)
    {
        var session = host.RequireSession();
        var (state, nowMs) = (session.Store.Read().State, session.Time.NowMs);
        if (request.ForMs < 0 || request.ForMs > Silence.MaxDuration.TotalMilliseconds || request.Names.Count > Silence.MaxNames)
        {
            throw Errors.Invalid($"A silence is limited to {Silence.MaxDuration.TotalDays} days and {Silence.MaxNames} names.");
        }

        var silences = Silence.Read(state.Vars, nowMs);
        if (request.Names.FirstOrDefault(name => !Silence.IsKnownName(state, name) && !silences.ContainsKey(name)) is { } unknown)
        {
            throw Errors.NotFound(
                $"There is no component, node or alert kind named '{Model.Clip.To(unknown, Model.Names.MaxName)}'; "
                    + $"the alert kinds are {string.Join(", ", NoticeKinds.AllNames)}."
            );
        }

        var untilMs = request.ForMs == 0 ? 0 : nowMs + request.ForMs;
        IEnumerable<string> names = request.Names;
        if (request.Names.Count == 0)
        {
            names = untilMs > 0 ? [Silence.Everything] : [.. silences.Keys];
        }

        foreach (var name in names)
        {
            silences.Remove(name);
            if (untilMs > 0)
            {
                silences[name] = untilMs;
            }
        }

        var envelope = RequestIds.Envelope("", caller, "messages");
        envelope.SetVars = new SetVars
        {
            Writes =
            {
                new VarWrite
                {
                    Scope = "cluster",
                    Key = Silence.Key,
                    Json = ByteString.CopyFromUtf8(Silence.ToJson(silences)),
                },
            },
        };
        await LeaderCalls.ProposeAsync(session, envelope);
        return new SetSilenceReply { UntilMs = Math.Max(untilMs, silences.GetValueOrDefault(Silence.Everything)) };
    }

    /// <summary>
    /// Returns the receiver's destination for display. For a URL, only the scheme and server are shown, because the full URL
    /// would let others post messages.
    /// </summary>
    private static string DisplayAddress(ReceiverSetting setting) =>
        setting.Type is ReceiverType.Mail or ReceiverType.Command
            ? setting.To
            : new Uri(setting.To).GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);
}
