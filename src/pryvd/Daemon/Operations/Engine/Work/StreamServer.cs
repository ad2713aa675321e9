using System.Collections.Immutable;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Agent;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Exec;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Answers the calls of other nodes, and connects their streams to processes. Requests are authorized by checking them against the
/// unfinished jobs in this node's copy of the cluster state.
/// </summary>
/// <param name="buildCommand">Returns the command and driver for a node's request, or rejects the request with an
/// <see cref="RpcException"/>.</param>
/// <param name="agent">Runs exec sessions for operators. Null if the node has no agent.</param>
/// <param name="onExec">Called with the caller and the request before an exec session starts.</param>
internal sealed class StreamServer(
    Func<string, StreamOpening, CancellationToken, Task<(BoundedCommand Program, IDriver Driver)>> buildCommand,
    NodeAgent? agent = null,
    Func<string, Pryv.V1.ProgramOrder, Task>? onExec = null
)
{
    /// <summary>After this long without traffic in either direction, the other end is assumed to be dead or hung.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(10);

    private static readonly Job NoJob = new()
    {
        Kind = "",
        Subjects = [],
        Values = ImmutableSortedDictionary<string, string>.Empty,
        Step = "",
    };

    private readonly StreamSlots _slots = new();

    /// <summary>Each continuous standby keeps one of these streams open, which transfers nothing.</summary>
    private readonly StreamSlots _watchSlots = new(maxStreams: 1_000);

    /// <summary>Rejects every stream request. Used on nodes that do not run instances.</summary>
    public static readonly StreamServer None = new((_, _, _) => throw Errors.Conflict("This node does not run instances."));

    /// <summary>Creates a server for the kinds in <see cref="StreamKind.All"/>.</summary>
    public static StreamServer Create(NodeAgent agent, Func<string, Pryv.V1.ProgramOrder, Task> onExec) =>
        new((node, opening, cancel) => BuildCommandAsync(agent, node, opening, cancel), agent, onExec);

    /// <param name="node">The calling node, identified by its certificate.</param>
    public async Task ServeAsync(
        string node,
        IAsyncStreamReader<StreamPiece> from,
        IServerStreamWriter<StreamPiece> to,
        CancellationToken aborted
    )
    {
        if (!await from.MoveNext(aborted) || from.Current.Opening is not { } opening)
        {
            throw Errors.Invalid("The first message of a stream must be the opening request.");
        }

        if (opening.What is ExecChunks.Name or PortConnections.StreamName && agent is { Context: { } context })
        {
            // Reject commands from a node whose clients are restricted to read-only access, no matter how the caller reached this
            // port.
            var callerNode = context.Session.Store.Read().State.Nodes.Find(new NodeId(node));
            if (callerNode?.MayOperate() == false)
            {
                throw new RpcException(new Status(StatusCode.PermissionDenied, callerNode.ReadOnlyMessage()));
            }

            if (opening.Port is { } port)
            {
                await agent.Ports.ServeAsync(
                    context,
                    port,
                    Duplex.Over(from, to),
                    () => to.WriteAsync(new StreamPiece()),
                    aborted
                );
                return;
            }

            var execRequest = from.Current.Input.Order;
            await (
                onExec?.Invoke(
                    opening.Caller.Length > 0 ? opening.Caller : $"a caller on {callerNode?.Name ?? node}",
                    execRequest
                ) ?? Task.CompletedTask
            );
            await agent.ExecAsync(execRequest, new ExecChunks.Input(from), new ExecChunks.Output(to), aborted);
            return;
        }

        var call = opening.Call;
        var slots = call?.AwaitChange is null ? _slots : _watchSlots;
        using var lifetime = slots.Enter(opening.What + opening.Replica, opening.Job, aborted);
        try
        {
            if (call is not null)
            {
                var request = await ResolveAsync(agent, node, opening, DataCalls.NeedsJob(call, opening), lifetime.Token);
                var reply = await Task.Run(() => DataCalls.AnswerAsync(request, call, lifetime.Token), lifetime.Token);
                await to.WriteAsync(new StreamPiece { End = new StreamEnd { Reply = reply } }, aborted);
                return;
            }

            var (command, driver) = await buildCommand(node, opening, lifetime.Token);
            lifetime.CancelAfter(IdleTimeout);
            var end = await new PipedProcess(command, driver).RunAsync(
                (input, cancel) => StreamCopy.ReceiveAsync(new IdleResettingReader(from, lifetime), input, cancel),
                (output, cancel) => StreamCopy.SendAsync(output, chunk => SendAsync(to, chunk, lifetime), cancel),
                lifetime.Token
            );
            await to.WriteAsync(
                new StreamPiece
                {
                    End = new StreamEnd { ExitCode = end.ExitCode ?? -1, LastWords = end.StderrTail },
                },
                aborted
            );
        }
        catch (DriverException lost) when (!aborted.IsCancellationRequested)
        {
            throw new RpcException(
                new Status(StatusCode.Aborted, $"The process for the stream could not be run: {lost.Message}")
            );
        }
        catch (IOException failure) when (!aborted.IsCancellationRequested)
        {
            throw Errors.Conflict($"The process for the stream could not be run: {failure.Message}");
        }
        catch (OperationCanceledException) when (!aborted.IsCancellationRequested)
        {
            throw new RpcException(
                new Status(
                    StatusCode.Aborted,
                    $"The stream was closed: another stream replaced it, or it was idle for {IdleTimeout.TotalMinutes:0} minutes."
                )
            );
        }
        finally
        {
            slots.Leave(opening.What + opening.Replica, opening.Job, lifetime);
        }
    }

    private static Task SendAsync(IServerStreamWriter<StreamPiece> to, StreamPiece chunk, CancellationTokenSource lifetime)
    {
        lifetime.CancelAfter(IdleTimeout);
        return to.WriteAsync(chunk, lifetime.Token);
    }

    private static async Task<(BoundedCommand Program, IDriver Driver)> BuildCommandAsync(
        NodeAgent agent,
        string node,
        StreamOpening opening,
        CancellationToken cancel
    )
    {
        var kind = StreamKind.All.FirstOrDefault(kind => kind.Name == opening.What)
            ?? throw new RpcException(
                new Status(
                    StatusCode.Unimplemented,
                    $"This node's version of pryvd does not support the stream '{Clip.To(opening.What, Names.MaxName)}'."
                )
            );
        var request = await ResolveAsync(agent, node, opening, kind.IsForJobs, cancel);
        return (await kind.BuildCommand(request, cancel), request.Context.Driver);
    }

    private static async Task<StreamRequest> ResolveAsync(
        NodeAgent? agent,
        string node,
        StreamOpening opening,
        bool needsJob,
        CancellationToken cancel
    )
    {
        if (agent?.Context is not { } context || await context.Session.ReadIndexAsync().WaitAsync(cancel) is null)
        {
            throw Errors.NoLeader("The data stream between the nodes could not be opened");
        }

        var state = context.Session.Store.Read().State;
        var job = NoJob;
        if (needsJob)
        {
            job = state.Jobs.GetValueOrDefault(opening.Job) is { IsOpen: true } open
                ? open
                : throw Errors.Conflict($"Job {opening.Job} is not running, so no stream can be opened for it.");
        }

        return new StreamRequest(state, job, new NodeId(node), context, opening);
    }

    /// <summary>Resets the idle timeout on every read.</summary>
    private sealed class IdleResettingReader(IAsyncStreamReader<StreamPiece> from, CancellationTokenSource lifetime)
        : IAsyncStreamReader<StreamPiece>
    {
        public StreamPiece Current => from.Current;

        public Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            lifetime.CancelAfter(IdleTimeout);
            return from.MoveNext(cancellationToken);
        }
    }
}
