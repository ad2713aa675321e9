using Grpc.Core;
using Pryv.V1;
using Pryvd.Model.Copies;
using Pryvd.Sessions;
using Node = Pryvd.Model.Node;

namespace Pryvd.Api;

/// <summary>Lists the copies of instance data that are stored on all nodes.</summary>
internal static class ClusterCopies
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3);

    /// <param name="component">Empty for all components.</param>
    /// <param name="measure">Whether the nodes also measure sizes and the times of the last writes.</param>
    public static async Task<CopyList> ListAsync(ClusterSession session, string component, bool measure, CancellationToken cancel)
    {
        var state = session.Store.Read().State;
        var request = new ListCopiesRequest { Component = component, Measure = measure };
        var lists = await Task.WhenAll(state.Nodes.Active.Select(node => ListNodeAsync(session, node, request, cancel)));

        var nowMs = session.Time.NowMs;
        var copies = lists
            .SelectMany(list => CopyPolicy.WithHistoryExpiry(list.Copies, state))
            .Select(copy => CopyPolicy.Describe(copy, state, nowMs))
            .OrderByDescending(copy => copy.TimeMs);
        var removed = state.Nodes.Removed.Select(node => new UnlistedNode(node.Id, node.Name, UnlistedReason.Removed));
        return new CopyList([.. copies], [.. lists.SelectMany(list => list.Unlisted), .. removed])
        {
            IdleLogs = [.. lists.SelectMany(list => list.IdleLogs).DistinctBy(log => log.Key)],
        };
    }

    private static async Task<CopyList> ListNodeAsync(
        ClusterSession session,
        Node node,
        ListCopiesRequest request,
        CancellationToken cancel
    )
    {
        try
        {
            if (node.Id.Value == session.NodeId)
            {
                return new CopyList(await LocalCopies.ListAsync(session, request.Component, request.Measure, cancel), [])
                {
                    IdleLogs = session.IdleLogs,
                };
            }

            var timeout = request.Measure && !node.IsUnresponsive ? CallTimeout + LocalCopies.MeasureTimeout : CallTimeout;
            var reply = await session
                .Channels.Client(node.Id.Value, node.Address)
                .ListCopiesAsync(request, deadline: DateTime.UtcNow + timeout, cancellationToken: cancel);
            return new CopyList([.. reply.Copies.Select(info => CopyMessages.FromProto(info, node.Id))], [])
            {
                IdleLogs = [.. reply.IdleLogs],
            };
        }
        catch (RpcException) when (!cancel.IsCancellationRequested)
        {
            return new CopyList([], [new UnlistedNode(node.Id, node.Name, UnlistedReason.NoAnswer)]);
        }
    }
}
