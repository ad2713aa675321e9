using Grpc.Core;
using Pryv.V1;
using Pryvd.Membership;

namespace Pryvd.Api;

/// <summary>Manages notification receivers. Calls are forwarded to the leader, which sends the notifications.</summary>
internal sealed class ReceiverService(NodeHost host, LeaderCalls leader) : Receivers.ReceiversBase
{
    public override Task<ListReceiversReply> ListReceivers(ListReceiversRequest request, ServerCallContext context) =>
        CallLeaderAsync<ListReceiversReply>(request, context);

    public override Task<TestReceiverReply> TestReceiver(TestReceiverRequest request, ServerCallContext context)
    {
        AuditLog.SetSubject(context, $"receiver/{Model.Clip.To(request.Name, Model.Names.MaxName)}");
        return CallLeaderAsync<TestReceiverReply>(request, context);
    }

    public override Task<SetSilenceReply> SetSilence(SetSilenceRequest request, ServerCallContext context)
    {
        AuditLog.SetSubject(context, Model.Clip.To(string.Join(' ', request.Names), Model.Names.MaxName));
        return CallLeaderAsync<SetSilenceReply>(request, context);
    }

    public override Task<AcknowledgeAlertsReply> AcknowledgeAlerts(AcknowledgeAlertsRequest request, ServerCallContext context)
    {
        AuditLog.SetSubject(context, Model.Clip.To(string.Join(' ', request.Names), Model.Names.MaxName));
        return CallLeaderAsync<AcknowledgeAlertsReply>(request, context);
    }

    private Task<T> CallLeaderAsync<T>(Google.Protobuf.IMessage request, ServerCallContext context)
        where T : Google.Protobuf.IMessage<T>, new() =>
        leader.CallAsync<T>(request, context, Caller.Identify(context, host.RequireSession().NodeName));
}
