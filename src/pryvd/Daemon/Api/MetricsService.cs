using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Monitoring;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>
/// Collects metrics from the nodes that measure them. A node that does not respond is listed as missing and does not fail the
/// call.
/// </summary>
internal sealed class MetricsService(NodeHost host) : Figures.FiguresBase
{
    private const int MaxParallelQueries = 100;

    /// <summary>Nodes that have not been asked after this time are listed as missing.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(2);

    public override async Task<GetFiguresReply> GetFigures(GetFiguresRequest request, ServerCallContext context)
    {
        if (request.Span is not ("" or "hour" or MetricHistory.DaySpan))
        {
            throw Errors.Invalid(
                $"'{request.Span}' is not a valid time span; metrics are kept for the last hour and the last day."
            );
        }

        var session = host.RequireSession();
        var nodes = NodesFor(request.Subject, session.Store.Read().State);
        var (replies, deadline) = (new GetFiguresReply?[nodes.Count], Hosting.Deadline.In(CallTimeout));
        await Parallel.ForAsync(
            0,
            nodes.Count,
            new ParallelOptions { MaxDegreeOfParallelism = MaxParallelQueries },
            async (position, _) =>
                replies[position] = await QueryAsync(session, nodes[position], !deadline.IsExpired, request, context)
        );
        var sum = MetricMerger.Merge(
            [.. replies.OfType<GetFiguresReply>().Append(new GetFiguresReply())],
            isCurrent: request.Subject.Length == 0
        );
        sum.Missing.AddRange(nodes.Zip(replies).Where(item => item.Second is null).Select(item => item.First.Name));
        return sum;
    }

    /// <summary>
    /// Returns the nodes to query for metrics. For an instance's metrics, all nodes are queried, because the instance may have
    /// run on other nodes during the last day. The instance's current node comes first.
    /// </summary>
    private static List<Model.Node> NodesFor(string subject, ClusterState state)
    {
        var holder =
            subject.StartsWith(MetricHistory.InstancePrefix, StringComparison.Ordinal)
            && InstanceId.TryParse(subject[MetricHistory.InstancePrefix.Length..], out var instance)
                ? state.Running.Assignments.Find(instance)?.Node
                : null;
        return
        [
            .. state
                .Nodes.Active.Where(node =>
                    !subject.StartsWith(MetricHistory.NodePrefix, StringComparison.Ordinal)
                    || subject == $"{MetricHistory.NodePrefix}{node.Name}"
                )
                .OrderBy(node => node.Id != holder),
        ];
    }

    private async Task<GetFiguresReply?> QueryAsync(
        ClusterSession session,
        Model.Node node,
        bool shouldQuery,
        GetFiguresRequest request,
        ServerCallContext context
    )
    {
        if (node.Id.Value == session.NodeId)
        {
            return host.Workloads.ReadMetrics(request);
        }

        try
        {
            return !shouldQuery || node.State is NodeState.Dead or NodeState.Unreachable
                ? null
                : await session
                    .Channels.Client(node.Id.Value, node.Address)
                    .ReadFiguresAsync(
                        request,
                        deadline: DateTime.UtcNow + QueryTimeout,
                        cancellationToken: context.CancellationToken
                    )
                    .ResponseAsync;
        }
        catch (RpcException)
        {
            return null;
        }
    }
}
