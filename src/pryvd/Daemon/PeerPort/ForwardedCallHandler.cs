using System.Buffers;
using System.Threading.Channels;
using Grpc.Core;
using Microsoft.AspNetCore.Connections;
using Pryv.Consensus.Runner;
using Pryv.Internal.V1;
using Pryvd.Api;
using Pryvd.Membership;
using Pryvd.Peers;
using Pryvd.Peers.Links;
using Pryvd.Rpc;
using Pryvd.Store;

namespace Pryvd.PeerPort;

/// <summary>
/// Handles calls that another node forwards to the leader over one connection. Calls are started on the reading thread and run
/// concurrently. Replies are written in batches.
/// </summary>
internal sealed class ForwardedCallHandler : ILinkHandler
{
    /// <summary>
    /// Maximum number of concurrent calls from one node. Further calls are not read from the connection until a running call
    /// finishes.
    /// </summary>
    private const int MaxRunning = 4096;

    private const string LeaveMethod = "/pryv.v1.Cluster/Leave";

    private readonly NodeHost _host;
    private readonly LeaderCalls _leader;
    private readonly PeerAccess _access;
    private readonly ConnectionContext _connection;
    private readonly SemaphoreSlim _slots = new(MaxRunning);

    /// <summary>
    /// Replies waiting to be written. The queue is bounded in practice: the number of running calls is limited, and a call counts
    /// as running until its reply is written.
    /// </summary>
    private readonly Channel<ForwardAnswer> _answers = Channel.CreateUnbounded<ForwardAnswer>();
    private readonly Action _write;

    public ForwardedCallHandler(NodeHost host, LeaderCalls leader, PeerAccess access, ConnectionContext connection)
    {
        (_host, _leader, _access, _connection) = (host, leader, access, connection);
        _write = new LinkWriter<ForwardAnswer>(connection.Transport.Output.AsStream(), _answers.Reader, WriteAnswer).Pump;
    }

    public async Task ReceiveAsync(CancellationToken closed)
    {
        var node = _access.RequireNode(_connection.Features);
        var caller = new Caller(node, _host.RequireSession().NameOfNode(node), closed);
        await LinkRecords.ReadAsync(_connection.Transport.Input, HandleRecordsAsync, closed);

        async ValueTask<ReadOnlySequence<byte>> HandleRecordsAsync(ReadOnlySequence<byte> received)
        {
            _access.RequireNode(_connection.Features);
            while (!StartCalls(ref received, caller))
            {
                await _slots.WaitAsync(closed);
                _slots.Release();
            }

            return received;
        }
    }

    public Task RejectAsync(RpcException rejection)
    {
        Answer(0, ReplyOf(rejection));
        return Task.CompletedTask;
    }

    /// <summary>Starts the received calls. Returns false if there are not enough free slots for all of them.</summary>
    private bool StartCalls(ref ReadOnlySequence<byte> received, Caller caller)
    {
        using var batch = Batch.Begin();
        while (_slots.Wait(0))
        {
            if (!LinkRecords.TryRead(ref received, PeerProtocol.MaxMessageBytes, out var record))
            {
                _slots.Release();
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
        _slots.Release();
    }

    private async Task RunAsync(ForwardCall call, Caller caller)
    {
        ForwardReply reply;
        try
        {
            var request = call.Request ?? new ForwardRequest();
            Authorize(request, caller.Node);
            var actor = ActorMessage.Read(request.Actor) with
            {
                Node = caller.Name,
                Remote = request.Remote,
                Grant = request.Credential.IsEmpty ? null : new Logins(_host).Require(request.Credential),
            };
            reply = new ForwardReply
            {
                Reply = await _leader.AnswerAsync(request.Method, request.Request, actor, caller.Disconnected),
            };
        }
        catch (Exception failure)
        {
            reply = ReplyOf(failure);
        }

        Answer(call.Id, reply);
    }

    private static ForwardReply ReplyOf(Exception failure) =>
        failure switch
        {
            NotLeaderException => ReplyOf(StatusCode.Unavailable, "This node is not, or is no longer, the leader."),
            RpcException refused => ReplyOf(refused.StatusCode, refused.Status.Detail),
            StoreException fault => ReplyOf(StatusCode.Unavailable, fault.Message),
            OperationCanceledException => ReplyOf(StatusCode.Unavailable, "The leader cancelled the call."),
            _ => ReplyOf(StatusCode.Unknown, $"The leader failed to answer ({failure.GetType().Name}); see its log for details."),
        };

    private static ForwardReply ReplyOf(StatusCode status, string message) => new() { Status = (int)status, Message = message };

    /// <summary>
    /// Checks that the calling node may send the request. A node may send status reports only for itself. Only voters may forward
    /// another node's request to renew its certificate or to rejoin. Voters are trusted with this because they already hold the
    /// CA key.
    /// </summary>
    private void Authorize(ForwardRequest request, string node)
    {
        var isPublic = request.Method.StartsWith(PeerProtocol.PublicApi, StringComparison.Ordinal);
        if ((isPublic && request.Method != LeaveMethod) || request.Method == Operations.Work.RepositoryCheck.CorrectMethod)
        {
            _access.RequireOperator(node, request.Method, revealsSecrets: false);
        }

        if (request.Method == "/pryv.internal.v1.Peer/ReportAgent")
        {
            PeerAccess.RequireSelf(AgentReport.Parser.ParseFrom(request.Request).NodeId, node);
        }

        var subjectNode = request.Method switch
        {
            "/pryv.internal.v1.Peer/Renew" => RenewRequest.Parser.ParseFrom(request.Request).NodeId,
            "/pryv.internal.v1.Peer/Rejoin" => RejoinRequest.Parser.ParseFrom(request.Request).NodeId,
            _ => node,
        };
        if (subjectNode != node && !_host.RequireSession().IsVoter(node))
        {
            PeerAccess.RequireSelf(subjectNode, node);
        }
    }

    /// <param name="Node">The node's id.</param>
    /// <param name="Disconnected">Cancelled when the caller no longer waits for replies.</param>
    private sealed record Caller(string Node, string Name, CancellationToken Disconnected);
}
