using Pryvd.Identity;
using Pryvd.Model;
using Pryvd.Rpc;

namespace Pryvd.Membership;

internal static class ClusterKeyLoader
{
    /// <summary>Loads the current keys. The caller must dispose them.</summary>
    /// <exception cref="Grpc.Core.RpcException">This node does not have the keys.</exception>
    public static ClusterKeys Require(NodeHost host)
    {
        var cluster = host.RequireStore().Read().State.Cluster;
        using var ring = RequireAll(host);
        return RequireCurrent(ring, cluster).Copy();
    }

    /// <exception cref="NotLeaderException">This node gave up its vote during the call, and has deleted its keys.</exception>
    public static KeyRing RequireAll(NodeHost host)
    {
        if (host.IdentityFolder.KeyStore.LoadAll() is { All.Count: > 0 } ring)
        {
            return ring;
        }

        var session = host.RequireSession();
        throw session.IsVoter(session.NodeId) ? Missing() : new NotLeaderException();
    }

    public static ClusterKeys RequireCurrent(KeyRing ring, ClusterInfo? cluster) => ring.FindCurrent(cluster) ?? throw Missing();

    public static Grpc.Core.RpcException Missing() =>
        Errors.Conflict(
            "This node is the leader but does not have the cluster's keys. Transfer leadership to another voter with 'pryvd raft transfer', and try again."
        );
}
