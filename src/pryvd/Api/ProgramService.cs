using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations.Work;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Node = Pryvd.Model.Node;

namespace Pryvd.Api;

/// <summary>
/// Runs a user's command inside an instance (R17), from any node. The instance's node runs the process, and this node relays its
/// input and output.
/// </summary>
internal sealed class ProgramService(NodeHost host, AuditLog audit) : Programs.ProgramsBase
{
    private const int MostWords = 1_000;

    public override async Task RunProgram(IAsyncStreamReader<ProgramInput> requestStream, IServerStreamWriter<ProgramOutput> responseStream, ServerCallContext context)
    {
        if (!await requestStream.MoveNext(context.CancellationToken) || requestStream.Current.Order is not { Command.Count: < MostWords } order)
        {
            throw Errors.Invalid($"The first message must be the command to run, with at most {MostWords} words.");
        }

        var session = host.RequireSession();
        InstanceNode.RequireOperator(session);
        var (instance, node) = Find(session.Store.Read().State, order.Instance);
        var (command, caller) = (CommandOf(order), Caller.Of(context, session.NodeName));
        AuditLog.SetSubject(context, $"instance/{instance} on {node.Name}: {command}");
        audit.Entered(caller, $"{instance}", node.Name, command);
        order.Instance = $"{instance}";
        await (node.Id.Value == session.NodeId
            ? host.Workloads.RunProgramAsync(order, requestStream, responseStream, context.CancellationToken)
            : RunThereAsync(session, node, (order, AuditLog.NameOf(caller)), requestStream, responseStream, context.CancellationToken));
    }

    /// <summary>Formats the command for the audit log.</summary>
    public static string CommandOf(ProgramOrder order) => order.Command.Count == 0 ? "a shell" : string.Join(' ', order.Command);

    private static (InstanceId Instance, Node Node) Find(ClusterState state, string name)
    {
        var meant = MeantProgram.Of(state.Running, name);
        var instance = meant.Found ?? throw (meant.IsUnknown ? Errors.NotFound(meant.Problem) : Errors.Invalid(meant.Problem));
        var order = state.Running.Assignments.Find(instance.Whole)!;
        return state.Nodes.Find(order.Node) is { IsGone: false } node ? (instance, node)
            : throw Errors.Conflict($"{instance} is not running on any node: its node was removed from the cluster, and no other node is assigned yet.");
    }

    private static async Task RunThereAsync(
        ClusterSession session, Node node, (ProgramOrder Order, string Caller) asked, IAsyncStreamReader<ProgramInput> from, IServerStreamWriter<ProgramOutput> to, CancellationToken cancel)
    {
        var order = asked.Order;
        using var life = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        using var call = session.Channels.Streams(node.Id.Value, node.Address).Join(cancellationToken: life.Token);
        var sending = Task.CompletedTask;
        try
        {
            await call.RequestStream.WriteAsync(new StreamPiece { Opening = new StreamOpening { What = ProgramPieces.Name, Caller = asked.Caller }, Input = new ProgramInput { Order = order } }, life.Token);
            sending = SendAsync(from, call.RequestStream, life);
            while (await call.ResponseStream.MoveNext(life.Token))
            {
                var said = ProgramPieces.OutputOf(call.ResponseStream.Current);
                await to.WriteAsync(said, life.Token);
                if (said.End is not null)
                {
                    return;
                }
            }
        }
        catch (RpcException refused) when (refused.StatusCode == StatusCode.Unimplemented)
        {
            throw Errors.Conflict($"Node {node.Name}, which has {order.Instance}, runs an older version that cannot run commands in instances. Update it first.");
        }
        catch (Exception lost) when (lost is IOException or RpcException { StatusCode: StatusCode.Unavailable } && !cancel.IsCancellationRequested)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, $"No connection to node {node.Name}, which has {order.Instance}: {(lost as RpcException)?.Status.Detail ?? lost.Message}. If the command was running there, it is terminated."));
        }
        finally
        {
            await life.CancelAsync();
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Forwards the user's input. Cancels the remote stream if the user disconnects.</summary>
    private static async Task SendAsync(IAsyncStreamReader<ProgramInput> from, IClientStreamWriter<StreamPiece> to, CancellationTokenSource life)
    {
        try
        {
            while (await from.MoveNext(life.Token))
            {
                foreach (var piece in ProgramPieces.Of(from.Current))
                {
                    await to.WriteAsync(piece, life.Token);
                }
            }

            await to.CompleteAsync();
        }
        catch
        {
            await life.CancelAsync();
            throw;
        }
    }
}
