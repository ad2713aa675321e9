using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Sessions;
using Node = Pryvd.Model.Node;

namespace Pryvd.LogCollection;

/// <summary>Receives log lines from the nodes that may send their logs to this node.</summary>
internal sealed class LogIntake
{
    /// <summary>Limits the lines per gRPC message, because a line can be up to 64 KiB and a message at most 8 MiB.</summary>
    private const int LinesPerMessage = 100;

    private readonly NodeHost _host;

    public LogIntake(NodeHost host)
    {
        _host = host;
        Store = new LogStore(host.Options.DataDir, () => host.RequireSession().Store.Read().State.Vars, host.Clock);
        host.Started += session => _ = session.Faults.RunWithRestartAsync(Store.Retention, session.Ended);
        if (host.Options.LogsTo is { } receiver)
        {
            host.Started += session =>
                _ = session.Faults.RunWithRestartAsync(CreateForwarder(session, receiver).Periodic, session.Ended);
        }
    }

    public LogStore Store { get; }

    private LogForwarder CreateForwarder(ClusterSession session, Uri receiver) =>
        new(
            Store,
            _host.Options.DataDir,
            (lines, cancel) =>
                receiver.Scheme == "syslog"
                    ? SyslogDelivery.SendAsync(receiver, lines, cancel)
                    : OtlpLogDelivery.SendAsync(receiver, lines, cancel),
            warning => session.Problems.Set(LogForwarder.TaskName, warning)
        );

    /// <param name="caller">The sending node, as identified by its certificate.</param>
    public async Task ReceiveAsync(
        NodeId caller,
        IAsyncStreamReader<LogBatch> batches,
        IServerStreamWriter<LogBatchStored> answers,
        ServerCallContext context
    )
    {
        var sender = Authorize(caller);

        // The sender waits for these headers before it sends the first line.
        await context.WriteResponseHeadersAsync([]);
        while (await batches.MoveNext(context.CancellationToken))
        {
            try
            {
                Store.Append(Authorize(caller).Name, batches.Current.Lines);
                if (batches.Current.Lines.Count == 0)
                {
                    // A flush can take long, so it must not occupy the small thread pool.
                    await Task.Factory.StartNew(
                        Store.Flush,
                        context.CancellationToken,
                        TaskCreationOptions.LongRunning,
                        TaskScheduler.Default
                    );
                }
            }
            catch (IOException error)
            {
                throw new RpcException(
                    new Status(
                        StatusCode.ResourceExhausted,
                        $"Lines of {sender.Name} cannot be stored on {_host.Options.Name}: {error.Message}"
                    )
                );
            }

            await answers.WriteAsync(new LogBatchStored(), context.CancellationToken);
        }
    }

    /// <summary>
    /// Searches the collected logs. A caller from another datacenter sees only the lines from its own datacenter.
    /// </summary>
    public async Task FindAsync(
        NodeId caller,
        FindLogsRequest request,
        IServerStreamWriter<FoundLogs> answer,
        ServerCallContext context
    )
    {
        var state = _host.RequireSession().Store.Read().State;
        var datacenter = Authorize(caller).Datacenter;
        var found = await Task.Run(
            () =>
                new LogSearch(Store).Find(
                    request,
                    node => datacenter == _host.Options.Datacenter || state.Nodes.Find(node)?.Datacenter == datacenter,
                    context.CancellationToken
                ),
            context.CancellationToken
        );
        foreach (var lines in found.Lines.Chunk(LinesPerMessage))
        {
            await answer.WriteAsync(new FoundLogs { Lines = { lines } }, context.CancellationToken);
        }

        await answer.WriteAsync(new FoundLogs { IsCut = found.IsCut }, context.CancellationToken);
    }

    /// <summary>
    /// Returns the calling node, or throws if this log collector may not accept logs from that node's datacenter. The collector
    /// checks this itself, because the caller's settings may be outdated.
    /// </summary>
    private Node Authorize(NodeId caller)
    {
        var state = _host.RequireSession().Store.Read().State;
        if (state.Nodes.Find(caller) is not { } node)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, "This node does not know the calling node yet."));
        }

        if (!Collectors.MayAccept(state, _host.Options.Datacenter, node.Datacenter))
        {
            throw new RpcException(
                new Status(
                    StatusCode.PermissionDenied,
                    $"This node is in datacenter {_host.Options.Datacenter} and does not accept logs from "
                        + $"{node.Datacenter}. Set {LogSettings.SendToKey} to allow them."
                )
            );
        }

        return node;
    }
}
