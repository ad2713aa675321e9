using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Network;

namespace Pryvd.Api;

/// <summary>Asks the nodes which of their containers are connected to other components.</summary>
internal static class ClusterCalls
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Returns null unless all nodes with instances answer, because a partial list would hide a client.</summary>
    public static async Task<IReadOnlyCollection<ServiceCall>?> ReadAsync(
        NodeHost host,
        ClusterState state,
        CancellationToken cancel
    )
    {
        var session = host.RequireSession();
        var nodes = state.Nodes.Active.Where(node => state.Running.Assignments.On(node.Id).Any()).ToList();
        if (nodes.Exists(node => node.IsUnresponsive))
        {
            return null;
        }

        async Task<ReadCallsReply> QueryAsync(Node node) =>
            node.Id.Value == session.NodeId
                ? await host.Workloads.ReadCallsAsync(cancel)
                : await session
                    .Channels.Client(node.Id.Value, node.Address)
                    .ReadCallsAsync(new ReadCallsRequest(), deadline: DateTime.UtcNow + QueryTimeout, cancellationToken: cancel);

        try
        {
            var replies = await Task.WhenAll(nodes.Select(QueryAsync));
            return replies
                .SelectMany(reply => reply.Calls)
                .Select(call => new ServiceCall(call.Client, call.Server, call.Service))
                .ToHashSet();
        }
        catch (RpcException failure)
        {
            host.Logger.LogDebug("A node has not listed its connections: {Reason}", failure.Status.Detail);
            return null;
        }
    }
}
