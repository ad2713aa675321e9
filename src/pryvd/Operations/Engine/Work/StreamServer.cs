using System.Collections.Immutable;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Agent;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Connects other nodes to processes on this node, if an open job in this node's own copy of the state allows it.
/// </summary>
/// <param name="compose">Returns the command and driver for a node's request, or rejects the request with an
/// <see cref="RpcException"/>.</param>
/// <param name="agent">Runs exec sessions for operators. Null if the node has no agent.</param>
/// <param name="entered">Called with the caller and the request before an exec session starts.</param>
internal sealed class StreamServer(
    Func<string, StreamOpening, CancellationToken, Task<(BoundedCommand Program, IDriver Driver)>> compose, NodeAgent? agent = null, Action<string, Pryv.V1.ProgramOrder>? entered = null)
{
    /// <summary>After this long without traffic in either direction, the other end is assumed to be dead or hung.</summary>
    private static readonly TimeSpan Idle = TimeSpan.FromMinutes(10);

    private static readonly Job NoJob = new() { Kind = "", Subjects = [], Values = ImmutableSortedDictionary<string, string>.Empty, Step = "" };

    private readonly StreamSlots _slots = new();

    /// <summary>The server for a node without an agent.</summary>
    public static readonly StreamServer None = new((_, _, _) => throw Errors.Conflict("This node runs no programs."));

    /// <summary>Creates a server for the kinds in <see cref="StreamKind.All"/>.</summary>
    public static StreamServer Of(NodeAgent agent, Action<string, Pryv.V1.ProgramOrder> entered) => new((node, opening, cancel) => ComposeAsync(agent, node, opening, cancel), agent, entered);

    /// <param name="node">The calling node, identified by its certificate.</param>
    public async Task ServeAsync(string node, IAsyncStreamReader<StreamPiece> from, IServerStreamWriter<StreamPiece> to, CancellationToken over)
    {
        if (!await from.MoveNext(over) || from.Current.Opening is not { } opening)
        {
            throw Errors.Invalid("A stream must start with an opening message.");
        }

        if (opening.What == ProgramPieces.Name && agent is { Parts.Session: { } session })
        {
            // Callers on a read-only node may not run commands, no matter how they reached this port.
            var asking = session.Store.Read().State.Nodes.Find(new NodeId(node));
            if (asking?.MayOperate() == false)
            {
                throw new RpcException(new Status(StatusCode.PermissionDenied, asking.OnlyLooks()));
            }

            var order = from.Current.Input.Order;
            entered?.Invoke(opening.Caller.Length > 0 ? opening.Caller : $"a caller on {asking?.Name ?? node}", order);
            await agent.RunProgramAsync(order, new ProgramPieces.Input(from), new ProgramPieces.Output(to), over);
            return;
        }

        using var life = _slots.Enter(opening.What + opening.Replica, opening.Job, over);
        try
        {
            var (program, driver) = await compose(node, opening, life.Token);
            life.CancelAfter(Idle);
            var end = await new JoinedProgram(program, driver).RunAsync(
                (input, cancel) => StreamCopy.ReceiveAsync(new Awake(from, life), input, cancel),
                (output, cancel) => StreamCopy.SendAsync(output, piece => SendAsync(to, piece, life), cancel),
                life.Token);
            await to.WriteAsync(new StreamPiece { End = new StreamEnd { ExitCode = end.ExitCode ?? -1, LastWords = end.LastWords } }, over);
        }
        catch (DriverException lost) when (!over.IsCancellationRequested)
        {
            throw new RpcException(new Status(StatusCode.Aborted, $"The process for the stream could not be run: {lost.Message}"));
        }
        catch (IOException failure) when (!over.IsCancellationRequested)
        {
            throw Errors.Conflict($"The process for the stream could not be run: {failure.Message}");
        }
        catch (OperationCanceledException) when (!over.IsCancellationRequested)
        {
            throw new RpcException(new Status(StatusCode.Aborted, $"The stream was closed: another stream replaced it, or it was idle for {Idle.TotalMinutes:0} minutes."));
        }
        finally
        {
            _slots.Leave(opening.What + opening.Replica, opening.Job, life);
        }
    }

    private static Task SendAsync(IServerStreamWriter<StreamPiece> to, StreamPiece piece, CancellationTokenSource life)
    {
        life.CancelAfter(Idle);
        return to.WriteAsync(piece, life.Token);
    }

    private static async Task<(BoundedCommand Program, IDriver Driver)> ComposeAsync(NodeAgent agent, string node, StreamOpening opening, CancellationToken cancel)
    {
        var kind = StreamKind.All.FirstOrDefault(kind => kind.Name == opening.What)
            ?? throw new RpcException(new Status(StatusCode.Unimplemented, $"This node's version of pryvd does not support the stream '{Clip.To(opening.What, Names.MaxName)}'."));
        if (agent.Parts is not { } parts || await parts.Session.ReadIndexAsync().WaitAsync(cancel) is null)
        {
            throw Errors.NoLeader("The stream was not opened");
        }

        var state = parts.Session.Store.Read().State;
        var job = NoJob;
        if (kind.IsForJobs)
        {
            job = state.Jobs.GetValueOrDefault(opening.Job) is { IsOpen: true } open
                ? open
                : throw Errors.Conflict($"Job {opening.Job} is not running, so no stream can be opened for it.");
        }

        return (await kind.Compose(new StreamAsk(state, job, new NodeId(node), parts, opening), cancel), parts.Driver);
    }

    /// <summary>Resets the idle timeout on every read.</summary>
    private sealed class Awake(IAsyncStreamReader<StreamPiece> from, CancellationTokenSource life) : IAsyncStreamReader<StreamPiece>
    {
        public StreamPiece Current => from.Current;

        public Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            life.CancelAfter(Idle);
            return from.MoveNext(cancellationToken);
        }
    }
}
