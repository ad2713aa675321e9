using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Node = Pryvd.Model.Node;

namespace Pryvd.Collecting;

/// <summary>Takes the lines of other nodes, if they may come here.</summary>
internal sealed class LogIntake
{
    /// <summary>Each may have 64 KiB, and a message 8 MiB.</summary>
    private const int LinesPerMessage = 100;

    private readonly NodeHost _host;

    public LogIntake(NodeHost host)
    {
        _host = host;
        Store = new LogStore(host.Options.DataDir, () => host.RequireSession().Store.Read().State.Vars, host.Clock);
        host.Started += session => _ = session.Faults.KeepAsync(Store.Retention, session.Ended);
    }

    public LogStore Store { get; }

    /// <param name="caller">The node that sends, as its certificate says.</param>
    public async Task TakeAsync(NodeId caller, IAsyncStreamReader<LogBatch> batches, IServerStreamWriter<LogBatchStored> answers, ServerCallContext context)
    {
        var sender = Require(caller);

        // Only now it sends the first line.
        await context.WriteResponseHeadersAsync([]).ConfigureAwait(false);
        while (await batches.MoveNext(context.CancellationToken).ConfigureAwait(false))
        {
            try
            {
                Store.Append(Require(caller).Name, batches.Current.Lines);
            }
            catch (IOException refused)
            {
                throw new RpcException(new Status(StatusCode.ResourceExhausted, $"Lines of {sender.Name} cannot be stored on {_host.Options.Name}: {refused.Message}"));
            }

            await answers.WriteAsync(new LogBatchStored(), context.CancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>What a node of the same datacenter looks for. Another one, whose lines come here by a setting, sees those of its own datacenter.</summary>
    public async Task FindAsync(NodeId caller, FindLogsRequest request, IServerStreamWriter<FoundLogs> answer, ServerCallContext context)
    {
        var state = _host.RequireSession().Store.Read().State;
        var datacenter = Require(caller).Datacenter;
        var found = await Task.Run(
            () => new LogSearch(Store).Find(request, node => datacenter == _host.Options.Datacenter || state.Nodes.Find(node)?.Datacenter == datacenter, context.CancellationToken),
            context.CancellationToken).ConfigureAwait(false);
        foreach (var lines in found.Lines.Chunk(LinesPerMessage))
        {
            await answer.WriteAsync(new FoundLogs { Lines = { lines } }, context.CancellationToken).ConfigureAwait(false);
        }

        await answer.WriteAsync(new FoundLogs { IsCut = found.IsCut }, context.CancellationToken).ConfigureAwait(false);
    }

    /// <summary>Lines stay within their datacenter, whatever another node believes.</summary>
    private Node Require(NodeId caller)
    {
        var state = _host.RequireSession().Store.Read().State;
        return state.Nodes.Find(caller) is not { } node ? throw new RpcException(new Status(StatusCode.Unavailable, "This node does not know the calling one yet."))
            : Collectors.MayTake(state, _host.Options.Datacenter, node.Datacenter) ? node
            : throw new RpcException(new Status(StatusCode.PermissionDenied, $"This node is in datacenter {_host.Options.Datacenter} and takes no lines of {node.Datacenter}; {LogSettings.SendToKey} could allow it."));
    }
}
