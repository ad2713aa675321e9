using Pryvd.Identity;
using Pryvd.Rpc;

namespace Pryvd.Membership;

internal static class ClusterKeyLoader
{
    /// <summary>Loads the keys. The caller must dispose them.</summary>
    /// <exception cref="Grpc.Core.RpcException">This node does not have the keys.</exception>
    public static ClusterKeys Require(NodeHost host) =>
        host.IdentityFolder.KeyStore.Exists
            ? host.IdentityFolder.KeyStore.Load()
            : throw Errors.Conflict(
                "This node is the leader but does not have the cluster's keys. Transfer leadership to another voter with 'pryvd raft transfer', and try again."
            );
}
