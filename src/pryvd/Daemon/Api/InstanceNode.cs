using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>Forwards a call to the node that hosts an instance, because only that node can answer.</summary>
internal static class InstanceNode
{
    /// <summary>
    /// Throws if users of this node have only read access. Call this method for writes that this node handles itself. A forwarded
    /// call is checked by the node that receives it.
    /// </summary>
    /// <exception cref="RpcException">Users of this node have read-only access.</exception>
    public static void RequireOperator(ClusterSession session)
    {
        if (session.Store.Read().State.Nodes.Find(new NodeId(session.NodeId)) is { } own && !own.MayOperate())
        {
            throw new RpcException(new Status(StatusCode.PermissionDenied, own.ReadOnlyMessage()));
        }
    }

    /// <param name="why">Why no other node can answer; used in error messages.</param>
    /// <param name="callLocal">Handles the call if this node hosts the instance.</param>
    /// <param name="callRemote">Sends the call to another node.</param>
    /// <exception cref="RpcException">No node hosts the instance, or its node rejected the call, is unreachable or does not
    /// support the call.</exception>
    public static async Task<T> ForwardAsync<T>(
        NodeHost host,
        InstanceId instance,
        string why,
        Func<Task<T>> callLocal,
        Func<Peer.PeerClient, AsyncUnaryCall<T>> callRemote
    )
    {
        var session = host.RequireSession();
        var state = session.Store.Read().State;
        var assignment = state.Running.Assignments.Find(instance)
            ?? throw Errors.NotFound($"There is no instance {instance} on any node; 'pryvd ps' shows the existing projects.");
        if (state.Nodes.Find(assignment.Node) is not { IsRemoved: false } node)
        {
            var reason = LostHome.IsHomeNodeRemoved(state, assignment)
                ? LostHome.Explain(state, assignment)
                : "its node was removed from the cluster, and no other node is assigned yet";
            throw Errors.Conflict($"{state.NameOf(instance)} is not running on any node: {reason}.");
        }

        if (node.Id.Value == session.NodeId)
        {
            return await callLocal();
        }

        try
        {
            return await callRemote(session.Channels.Client(node.Id.Value, node.Address));
        }
        catch (RpcException failure) when (failure.StatusCode is StatusCode.Unavailable or StatusCode.Unimplemented)
        {
            throw Errors.Conflict(
                failure.StatusCode == StatusCode.Unimplemented
                    ? $"Node {node.Name}, which hosts {state.NameOf(instance)}, runs an older version that does not know this command. "
                        + "Upgrade that node first."
                    : $"Node {node.Name} hosts {state.NameOf(instance)}, and {why}, but "
                        + $"{ConnectionFailure.Reason(failure).TrimEnd('.')}. Try again when the node is back."
            );
        }
    }
}
