using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Agent.Exec;
using Pryvd.Membership;
using Pryvd.Model.Auditing;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Node = Pryvd.Model.Node;

namespace Pryvd.Api;

/// <summary>Relays an operator's TCP connection to the node of an instance.</summary>
internal sealed class PortService(NodeHost host, AuditLog audit) : Ports.PortsBase
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    public override async Task ForwardPort(
        IAsyncStreamReader<PortData> requestStream,
        IServerStreamWriter<PortData> responseStream,
        ServerCallContext context
    )
    {
        var session = host.RequireSession();
        InstanceNode.RequireOperator(session);
        if (
            !await requestStream.MoveNext(context.CancellationToken)
            || requestStream.Current.Target is not { Port: > 0 and <= ushort.MaxValue } target
        )
        {
            throw Errors.Invalid("The first message must name an instance, and a port from 1 to 65535.");
        }

        AuditLog.SetSubject(context, $"instance/{target.Instance}: port {target.Port}");
        var (instance, node) = ExecService.Find(session.Store.Read().State, target.Instance);
        if (!target.CheckOnly)
        {
            audit.Record(context, AuditKinds.Entered, $"instance/{instance}", $"port {target.Port}");
        }

        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken);
        var resolved = new PortTarget(target) { Instance = $"{instance}" };
        Task[] tasks =
        [
            node.Id.Value == session.NodeId
                ? host.Workloads.ForwardPortAsync(resolved, requestStream, responseStream, lifetime.Token)
                : RelayAsync(session, node, resolved, Duplex.Over(requestStream, responseStream), lifetime.Token),
            FailOnMoveAsync(session, target.Instance, (instance, node), lifetime.Token),
        ];
        var first = await Task.WhenAny(tasks);
        await lifetime.CancelAsync();
        await Task.WhenAll(tasks).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await first;
    }

    private static async Task RelayAsync(
        ClusterSession session,
        Node node,
        PortTarget target,
        Duplex client,
        CancellationToken cancel
    )
    {
        using var call = session.Channels.Streams(node.Id.Value, node.Address).Join(cancellationToken: cancel);
        try
        {
            var opening = new StreamOpening { What = PortConnections.StreamName, Port = target };
            await call.RequestStream.WriteAsync(new StreamPiece { Opening = opening }, cancel);
            await call.ResponseStream.MoveNext(cancel);
            if (!target.CheckOnly)
            {
                await client.JoinAsync(Duplex.Over(call.ResponseStream, call.RequestStream), cancel);
            }
        }
        catch (Exception failure) when (failure is IOException or RpcException { StatusCode: StatusCode.Unavailable })
        {
            var reason = (failure as RpcException)?.Status.Detail ?? failure.Message;
            throw new RpcException(
                new Status(StatusCode.Aborted, $"No connection to node {node.Name}, which hosts {target.Instance}: {reason}")
            );
        }
    }

    /// <summary>A client must not stay connected to a former primary, or wait for a node that has lost the instance.</summary>
    private async Task FailOnMoveAsync(
        ClusterSession session,
        string name,
        (InstanceId Instance, Node Node) start,
        CancellationToken cancel
    )
    {
        while (true)
        {
            await Task.Delay(PollInterval, host.Clock, cancel);
            var (instance, node) = ExecService.Find(session.Store.Read().State, name);
            if (instance != start.Instance || node.Id != start.Node.Id)
            {
                throw new RpcException(new Status(StatusCode.Aborted, $"{name} is now on node {node.Name}; connect again."));
            }
        }
    }
}
