using Grpc.Core;
using Pryv.V1;
using Pryvd.Membership;

namespace Pryvd.Api;

/// <summary>Manages notification receivers. Calls are forwarded to the leader, which sends the notifications.</summary>
internal sealed class ReceiverService(NodeHost host, LeaderCalls leader) : Receivers.ReceiversBase
{
    public override Task<ListReceiversReply> ListReceivers(ListReceiversRequest request, ServerCallContext context) => AskAsync<ListReceiversReply>(request, context);

    public override Task<TestReceiverReply> TestReceiver(TestReceiverRequest request, ServerCallContext context)
    {
        AuditLog.SetSubject(context, $"receiver/{Model.Clip.To(request.Name, Model.Names.MaxName)}");
        return AskAsync<TestReceiverReply>(request, context);
    }

    public override Task<SetSilenceReply> SetSilence(SetSilenceRequest request, ServerCallContext context)
    {
        AuditLog.SetSubject(context, Model.Clip.To(string.Join(' ', request.Names), Model.Names.MaxName));
        return AskAsync<SetSilenceReply>(request, context);
    }

    private Task<T> AskAsync<T>(Google.Protobuf.IMessage request, ServerCallContext context)
        where T : Google.Protobuf.IMessage<T>, new() => leader.CallAsync<T>(request, context, Caller.Of(context, host.RequireSession().NodeName));
}
