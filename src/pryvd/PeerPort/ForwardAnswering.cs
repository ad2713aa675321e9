using System.Buffers;
using System.Threading.Channels;
using Grpc.Core;
using Microsoft.AspNetCore.Connections;
using Pryv.Consensus.Runner;
using Pryv.Internal.V1;
using Pryvd.Membership;
using Pryvd.Peers;
using Pryvd.Peers.Links;
using Pryvd.Rpc;
using Pryvd.Store;

namespace Pryvd.PeerPort;

/// <summary>
/// The leader's end of a link for forwarded calls. Calls run concurrently on the thread that reads them, and replies that
/// complete together are written together.
/// </summary>
internal sealed class ForwardAnswering : ILinkEnd
{
    /// <summary>Maximum number of concurrent calls from one node. Further calls wait in the connection.</summary>
    private const int MaxRunning = 4096;

    /// <summary>
    /// Prefix of the methods that operators call. Nodes use internal methods for their own requests, except for
    /// <see cref="OwnLeave"/>.
    /// </summary>
    private const string PublicApi = "/pryv.v1.";
    private const string OwnLeave = "/pryv.v1.Cluster/Leave";

    private readonly NodeHost _host;
    private readonly LeaderCalls _leader;
    private readonly PeerAccess _access;
    private readonly ConnectionContext _connection;
    private readonly SemaphoreSlim _room = new(MaxRunning);

    /// <summary>
    /// Bounded by the number of running calls, because a call's slot is released only after its reply is written.
    /// </summary>
    private readonly Channel<ForwardAnswer> _answers = Channel.CreateUnbounded<ForwardAnswer>();
    private readonly Action _write;

    public ForwardAnswering(NodeHost host, LeaderCalls leader, PeerAccess access, ConnectionContext connection)
    {
        (_host, _leader, _access, _connection) = (host, leader, access, connection);
        _write = new LinkWriter<ForwardAnswer>(connection.Transport.Output.AsStream(), _answers.Reader, WriteAnswer).Pump;
    }

    public async Task TakeAsync(CancellationToken over)
    {
        var node = _access.RequireNode(_connection.Features);
        var caller = new Caller(node, _host.RequireSession().NameOfNode(node), over);
        await LinkRecords.ReadAsync(_connection.Transport.Input, TakeAllAsync, over);

        async ValueTask<ReadOnlySequence<byte>> TakeAllAsync(ReadOnlySequence<byte> received)
        {
            _access.RequireNode(_connection.Features);
            while (!BeginAll(ref received, caller))
            {
                await _room.WaitAsync(over);
                _room.Release();
            }

            return received;
        }
    }

    public Task RefuseAsync(RpcException refusal)
    {
        Answer(0, ReplyOf(refusal));
        return Task.CompletedTask;
    }

    /// <summary>Starts the received calls. Returns false if there are not enough free slots for all of them.</summary>
    private bool BeginAll(ref ReadOnlySequence<byte> received, Caller caller)
    {
        using var batch = Batch.Begin();
        while (_room.Wait(0))
        {
            if (!LinkRecords.TryRead(ref received, PeerProtocol.MaxMessageBytes, out var record))
            {
                _room.Release();
                return true;
            }

            _ = RunAsync(ForwardCall.Parser.ParseFrom(record), caller);
        }

        return false;
    }

    private void Answer(long id, ForwardReply reply)
    {
        _answers.Writer.TryWrite(new ForwardAnswer { Id = id, Reply = reply });
        Batch.AtEnd(_write);
    }

    private void WriteAnswer(IBufferWriter<byte> to, ForwardAnswer answer)
    {
        LinkRecords.Write(to, answer);
        _room.Release();
    }

    private async Task RunAsync(ForwardCall call, Caller caller)
    {
        ForwardReply reply;
        try
        {
            var request = call.Request ?? new ForwardRequest();
            RequireMaySpeak(request, caller.Node);
            var actor = ActorMessage.Read(request.Actor) with { Node = caller.Name, Remote = request.Remote };
            reply = new ForwardReply { Reply = await _leader.AnswerAsync(request.Method, request.Request, actor, caller.IsGone) };
        }
        catch (Exception failure)
        {
            reply = ReplyOf(failure);
        }

        Answer(call.Id, reply);
    }

    private static ForwardReply ReplyOf(Exception failure) => failure switch
    {
        NotLeaderException => ReplyOf(StatusCode.Unavailable, "This node is not the leader, or no longer."),
        RpcException refused => ReplyOf(refused.StatusCode, refused.Status.Detail),
        StoreException fault => ReplyOf(StatusCode.Unavailable, fault.Message),
        OperationCanceledException => ReplyOf(StatusCode.Unavailable, "The leader cancelled the call."),
        _ => ReplyOf(StatusCode.Unknown, $"The leader failed to answer ({failure.GetType().Name}); see its log for details."),
    };

    private static ForwardReply ReplyOf(StatusCode status, string message) => new() { Status = (int)status, Message = message };

    /// <summary>
    /// Only a voter may forward another node's renew or rejoin request, since voters hold the CA key anyway. A node's status
    /// report must always come from the node itself.
    /// </summary>
    private void RequireMaySpeak(ForwardRequest request, string node)
    {
        if (request.Method.StartsWith(PublicApi, StringComparison.Ordinal) && request.Method != OwnLeave)
        {
            _access.RequirePerson(node, request.Method, reveals: false);
        }

        if (request.Method == "/pryv.internal.v1.Peer/ReportAgent")
        {
            PeerAccess.RequireSelf(AgentReport.Parser.ParseFrom(request.Request).NodeId, node);
        }

        var asked = request.Method switch
        {
            "/pryv.internal.v1.Peer/Renew" => RenewRequest.Parser.ParseFrom(request.Request).NodeId,
            "/pryv.internal.v1.Peer/Rejoin" => RejoinRequest.Parser.ParseFrom(request.Request).NodeId,
            _ => node,
        };
        if (asked != node && !_host.RequireSession().IsVoter(node))
        {
            PeerAccess.RequireSelf(asked, node);
        }
    }

    /// <summary>The node at the other end.</summary>
    /// <param name="Node">The node's id.</param>
    /// <param name="IsGone">Cancelled when the caller no longer waits for replies.</param>
    private sealed record Caller(string Node, string Name, CancellationToken IsGone);
}
