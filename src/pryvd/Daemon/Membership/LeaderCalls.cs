using Google.Protobuf;
using Grpc.Core;
using Pryv.Consensus.Replication;
using Pryv.Consensus.Runner;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Peers;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Membership;

/// <summary>
/// Dispatches calls that only the leader can answer. On the leader, the calls run locally. Other nodes forward each call
/// unchanged and retry it when the leader changes. Retries use the same request id, so that the call takes effect only once.
/// </summary>
public sealed class LeaderCalls(NodeHost host)
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan InitialBackoff = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(250);

    private readonly Dictionary<string, Handler> _handlers = new(StringComparer.Ordinal);

    private readonly WriteCatchUp _catchUp = new(host);

    private sealed record Handler(
        MessageParser Parser,
        Func<IMessage, Actor, CancellationToken, Task<IMessage>> Run,
        bool RunsInline
    );

    /// <summary>
    /// Registers a handler that runs on the leader after a linearizable read barrier. The barrier ensures that this node is still
    /// the leader and has applied all committed entries (invariant 6 in docs/contributing/promises.md).
    /// </summary>
    /// <param name="method">The full name of the gRPC method.</param>
    /// <param name="handle">Throws RpcException for errors that the caller should see.</param>
    public void Register<TRequest, TReply>(string method, Func<TRequest, Actor, CancellationToken, Task<TReply>> handle)
        where TRequest : IMessage<TRequest>, new()
        where TReply : IMessage<TReply> =>
        Register<TRequest>(
            method,
            async (request, actor, cancel) =>
                await host.RequireSession().ReadIndexAsync().WaitAsync(cancel) is null
                    ? throw new NotLeaderException()
                    : await handle(request, actor, cancel),
            runsInline: false
        );

    /// <summary>
    /// Registers a handler that runs on the leader without first confirming its leadership. Use this for a method that needs no
    /// cluster state, or that checks for itself that the state is current.
    /// </summary>
    /// <param name="method">The full name of the gRPC method.</param>
    /// <param name="handle">Throws RpcException for errors that the caller should see.</param>
    /// <param name="runsInline">
    /// True to run the handler directly on the thread that reads forwarded calls. The handler must then be fast, because it
    /// delays all other forwarded calls.
    /// </param>
    public void Register<TRequest>(
        string method,
        Func<TRequest, Actor, CancellationToken, Task<IMessage>> handle,
        bool runsInline
    )
        where TRequest : IMessage<TRequest>, new() =>
        _handlers[method] = new Handler(
            new MessageParser<TRequest>(() => new TRequest()),
            (request, actor, cancel) => handle((TRequest)request, actor, cancel),
            runsInline
        );

    /// <summary>
    /// Executes a call on the leader, forwarding it if necessary. The call comes from the local socket or from a joining node.
    /// A write of the public API returns only after this node has applied it.
    /// </summary>
    public Task<TReply> CallAsync<TReply>(IMessage request, ServerCallContext context, Actor actor)
        where TReply : IMessage<TReply>, new() =>
        CallAsync<TReply>(context.Method, request, actor, context.Deadline, context.CancellationToken);

    public async Task<TReply> CallAsync<TReply>(
        string method,
        IMessage request,
        Actor actor,
        DateTime deadline,
        CancellationToken cancel
    )
        where TReply : IMessage<TReply>, new()
    {
        var session = host.RequireSession();
        RequestIds.Ensure(request, session.Store.Applied);
        var retryDeadline = Deadline.FromCall(deadline, Margin, DefaultTimeout);
        var backoff = InitialBackoff;
        while (true)
        {
            try
            {
                var isLocal = session.Leads;
                var reply = isLocal
                    ? (TReply)await HandleAsync(method, request, actor, cancel)
                    : await ForwardAsync<TReply>(session, method, request, actor, retryDeadline, cancel);
                if (MethodAccess.IsPublicWrite(method))
                {
                    await (
                        isLocal
                            ? Task.CompletedTask
                            : _catchUp.WaitAsync(request, Deadline.FromCall(deadline, Margin, DefaultTimeout), cancel)
                    );
                    session.RecordConfirmedWrite();
                }

                return reply;
            }
            catch (NotLeaderException) when (backoff < retryDeadline.Remaining)
            {
                await Task.Delay(backoff, host.Clock, cancel);
                backoff = Backoff.Next(backoff, MaxBackoff);
            }
            catch (NotLeaderException)
            {
                throw Errors.NoLeader("The change was not confirmed in time", session.Notices.Denial);
            }
        }
    }

    /// <summary>Handles a call that another node forwarded. The call is never forwarded again.</summary>
    public async Task<ByteString> AnswerAsync(string method, ByteString request, Actor actor, CancellationToken cancel)
    {
        var handler = Find(method);
        if (!handler.RunsInline)
        {
            await Task.Yield();
        }

        var reply = await HandleAsync(method, handler.Parser.ParseFrom(request.Span), actor, cancel);
        return reply.ToByteString();
    }

    /// <summary>
    /// Proposes a command on the leader and waits until it is applied. A rejection is thrown as an error with the reason.
    /// </summary>
    /// <exception cref="NotLeaderException">Leadership was lost. The caller may retry with the same request id.</exception>
    public static async Task<CommandReply> ProposeAsync(ClusterSession session, CommandEnvelope envelope) =>
        ReplyOf(await session.ProposeAsync(envelope).ConfigureAwait(ConfigureAwaitOptions.ForceYielding));

    /// <summary>Returns the state machine's reply, or throws if the command was rejected.</summary>
    /// <exception cref="NotLeaderException">Leadership was lost. The caller may retry with the same request id.</exception>
    public static CommandReply ReplyOf(ProposalResult result)
    {
        switch (result.Status)
        {
            case ProposalStatus.Applied:
                break;
            case ProposalStatus.Invalid:
                throw Errors.Invalid(result.Reason ?? "The command was refused.");
            default:
                throw new NotLeaderException();
        }

        var reply = (CommandReply)result.Result!;
        return reply.Code switch
        {
            ReplyCodes.Ok => reply,
            ReplyCodes.NotFound => throw Errors.NotFound(reply.Message),
            ReplyCodes.Conflict => throw Errors.Conflict(reply.Message),
            ReplyCodes.OutcomeUnknown => throw new RpcException(new Status(StatusCode.Aborted, reply.Message)),
            _ => throw Errors.Invalid(reply.Message),
        };
    }

    private Handler Find(string method) =>
        _handlers.TryGetValue(method, out var handler)
            ? handler
            : throw new RpcException(
                new Status(StatusCode.Unimplemented, $"The leader does not support {method}; it may run an older version.")
            );

    private Task<IMessage> HandleAsync(string method, IMessage request, Actor actor, CancellationToken cancel) =>
        host.RequireSession().Leads ? Find(method).Run(request, actor, cancel) : throw new NotLeaderException();

    private static async Task<TReply> ForwardAsync<TReply>(
        ClusterSession session,
        string method,
        IMessage request,
        Actor actor,
        Deadline deadline,
        CancellationToken cancel
    )
        where TReply : IMessage<TReply>, new()
    {
        var moved = session.LeaderMoved;
        if (session.Leader is not { } leader)
        {
            throw new NotLeaderException();
        }

        try
        {
            var forward = new ForwardRequest
            {
                Method = method,
                Request = request.ToByteString(),
                Actor = ActorMessage.ToProto(actor),
                Remote = actor.Remote,
                Credential = actor.Grant?.KeyHash ?? ByteString.Empty,
            };
            var reply = await session.Forwarding.CallAsync(leader, forward, CallDeadline.For(deadline.Remaining, moved, cancel));
            return (StatusCode)reply.Status switch
            {
                StatusCode.OK => Replies<TReply>.Parser.ParseFrom(reply.Reply.Span),
                StatusCode.Unavailable => throw new NotLeaderException(),
                var refused => throw new RpcException(
                    new Status(refused, AddUpgradeHint(reply.Message, session, leader, refused))
                ),
            };
        }
        catch (RpcException failure)
            when (failure.StatusCode is StatusCode.Unavailable or StatusCode.Internal or StatusCode.Cancelled)
        {
            throw new NotLeaderException();
        }
        catch (TimeoutException)
        {
            throw Errors.NoLeader("The leader did not answer in time", session.Notices.Denial);
        }
    }

    /// <summary>
    /// Adds an upgrade hint to an error if the leader runs an older release. An older leader rejects features that it does not
    /// know, but its error does not say that the release is the cause.
    /// </summary>
    private static string AddUpgradeHint(string message, ClusterSession session, PeerEndpoint leader, StatusCode refused) =>
        refused is StatusCode.InvalidArgument or StatusCode.Unimplemented
        && session.Store.Read().State.Nodes.Find(new Model.NodeId(leader.Node))
            is { CommandVersion: < CommandVersions.Known } older
            ? $"{Model.Sentence.WithPeriod(message)} The leader, node {older.Name}, runs pryvd "
                + $"{CommandVersions.ReleaseOf(older)}. If this is a newer feature, upgrade that node first."
            : message;

    private static class Replies<TReply>
        where TReply : IMessage<TReply>, new()
    {
        public static readonly MessageParser<TReply> Parser = new(() => new TReply());
    }
}
