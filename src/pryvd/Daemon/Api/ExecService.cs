using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Operations.Work;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Node = Pryvd.Model.Node;

namespace Pryvd.Api;

/// <summary>
/// Runs an operator's command inside an instance. Any node accepts the request. The instance's node runs the process, and this
/// node relays its input and output.
/// </summary>
internal sealed class ExecService(NodeHost host, AuditLog audit) : Programs.ProgramsBase
{
    private const int MaxArguments = 1_000;

    public override async Task RunProgram(
        IAsyncStreamReader<ProgramInput> requestStream,
        IServerStreamWriter<ProgramOutput> responseStream,
        ServerCallContext context
    )
    {
        if (
            !await requestStream.MoveNext(context.CancellationToken)
            || requestStream.Current.Order is not { Command.Count: < MaxArguments } request
        )
        {
            throw Errors.Invalid($"The first message must be the command to run, with at most {MaxArguments} arguments.");
        }

        var session = host.RequireSession();
        InstanceNode.RequireOperator(session);
        var (instance, node) = Find(session.Store.Read().State, request.Instance);
        var (command, caller) = (CommandOf(request), Caller.Identify(context, session.NodeName));
        AuditLog.SetSubject(context, $"instance/{instance} on {node.Name}: {command}");
        audit.ExecStarted(context, $"{instance}", node.Name, command);
        request.Instance = $"{instance}";
        await (
            node.Id.Value == session.NodeId
                ? host.Workloads.ExecAsync(request, requestStream, responseStream, context.CancellationToken)
                : RunRemoteAsync(
                    session,
                    node,
                    (request, AuditLog.NameOf(caller)),
                    requestStream,
                    responseStream,
                    context.CancellationToken
                )
        );
    }

    /// <summary>Formats the command for the audit log.</summary>
    public static string CommandOf(ProgramOrder request) =>
        request switch
        {
            { Files: { } files } =>
                $"cp ({files.Action} {Path.Join(files.Folder, files.Name)}), or else {string.Join(' ', request.Command)}",
            { Command.Count: 0 } => "a shell",
            _ => string.Join(' ', request.Command),
        };

    public static (InstanceId Instance, Node Node) Find(ClusterState state, string name)
    {
        var target = ProcessSelection.Resolve(state.Running, name);
        var instance = target.Found ?? throw (target.IsUnknown ? Errors.NotFound(target.Error) : Errors.Invalid(target.Error));
        var assignment = state.Running.Assignments.Find(instance.Parent)!;
        return state.Nodes.Find(assignment.Node) is { IsRemoved: false } node
            ? (instance, node)
            : throw Errors.Conflict(
                $"{instance} is not running on any node: its node was removed from the cluster, and no other node is assigned yet."
            );
    }

    private static async Task RunRemoteAsync(
        ClusterSession session,
        Node node,
        (ProgramOrder Order, string Caller) exec,
        IAsyncStreamReader<ProgramInput> from,
        IServerStreamWriter<ProgramOutput> to,
        CancellationToken cancel
    )
    {
        var request = exec.Order;
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        using var call = session.Channels.Streams(node.Id.Value, node.Address).Join(cancellationToken: lifetime.Token);
        var sending = Task.CompletedTask;
        try
        {
            await call.RequestStream.WriteAsync(
                new StreamPiece
                {
                    Opening = new StreamOpening { What = ExecChunks.Name, Caller = exec.Caller },
                    Input = new ProgramInput { Order = request },
                },
                lifetime.Token
            );
            sending = SendAsync(from, call.RequestStream, lifetime);
            while (await call.ResponseStream.MoveNext(lifetime.Token))
            {
                var output = ExecChunks.OutputOf(call.ResponseStream.Current);
                await to.WriteAsync(output, lifetime.Token);
                if (output.End is not null)
                {
                    return;
                }
            }
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.Unimplemented)
        {
            throw Errors.Conflict(
                $"Node {node.Name}, which hosts {request.Instance}, runs an older version that cannot run commands in "
                    + "instances. Upgrade that node first."
            );
        }
        catch (Exception failure)
            when (failure is IOException or RpcException { StatusCode: StatusCode.Unavailable } && !cancel.IsCancellationRequested
            )
        {
            throw new RpcException(
                new Status(
                    StatusCode.Unavailable,
                    $"No connection to node {node.Name}, which hosts {request.Instance}: "
                        + $"{(failure as RpcException)?.Status.Detail ?? failure.Message}. If the command was already "
                        + "running, it is terminated."
                )
            );
        }
        finally
        {
            await lifetime.CancelAsync();
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Forwards the user's input. Cancels the remote stream if the user disconnects.</summary>
    private static async Task SendAsync(
        IAsyncStreamReader<ProgramInput> from,
        IClientStreamWriter<StreamPiece> to,
        CancellationTokenSource lifetime
    )
    {
        try
        {
            while (await from.MoveNext(lifetime.Token))
            {
                foreach (var chunk in ExecChunks.Split(from.Current))
                {
                    await to.WriteAsync(chunk, lifetime.Token);
                }
            }

            await to.CompleteAsync();
        }
        catch
        {
            await lifetime.CancelAsync();
            throw;
        }
    }
}
