using Google.Protobuf;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>
/// Forwards writes from the local socket to the leader. On the leader, turns each request into a command and returns its reply.
/// </summary>
internal sealed class Writes(NodeHost host, LeaderCalls leader)
{
    // Maximum size of a request. It is lower than the size limit of a replicated command, because the command also contains the
    // caller's identity, the cause and the encryption overhead of each value.
    public const int MaxRequestBytes = Limits.CommandBytes - (128 << 10);

    /// <summary>Forwards a validated request to the leader.</summary>
    /// <param name="subject">The target of the request, as recorded in the audit log.</param>
    /// <param name="method">The leader method to call, or null for the method that the client called.</param>
    public Task<TReply> SendAsync<TReply>(IMessage request, string subject, ServerCallContext context, string? method = null)
        where TReply : IMessage<TReply>, new()
    {
        AuditLog.SetSubject(context, subject);
        if (request.CalculateSize() > MaxRequestBytes)
        {
            throw Errors.Invalid(
                $"The request has {request.CalculateSize()} bytes, at most {MaxRequestBytes} are allowed; split it into several requests."
            );
        }

        return leader.CallAsync<TReply>(
            method ?? context.Method,
            request,
            Caller.Identify(context, host.RequireSession().NodeName),
            context.Deadline,
            context.CancellationToken
        );
    }

    /// <summary>Registers the leader-side handler for a method whose requests each become one command.</summary>
    public void Register<TRequest>(
        string method,
        string cause,
        Func<TRequest, string> idOf,
        Action<TRequest, CommandEnvelope> fill
    )
        where TRequest : IMessage<TRequest>, new() =>
        leader.Register<TRequest>(
            method,
            async (request, actor, cancel) =>
            {
                var envelope = RequestIds.Envelope(idOf(request), actor, cause);
                fill(request, envelope);
                envelope.Cause = RequestIds.PrefixWithRemoteCaller(envelope.Cause, actor);

                // The code after this await runs on the thread that applies Raft log entries. It must not block that thread, so
                // it only replies and writes the audit entry.
                var reply = LeaderCalls.ReplyOf(await host.RequireSession().ProposeAsync(envelope).WaitAsync(cancel));
                return new WriteReply { Index = reply.Index, Versions = { reply.Versions } };
            },
            runsInline: true
        );

    /// <summary>Proposes a command on the leader and returns once it is applied locally.</summary>
    public Task<CommandReply> CommitAsync(CommandEnvelope envelope, CancellationToken cancel) =>
        LeaderCalls.ProposeAsync(host.RequireSession(), envelope).WaitAsync(cancel);
}
