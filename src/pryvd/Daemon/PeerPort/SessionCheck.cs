using Grpc.Core;
using Pryv.Consensus;
using Pryvd.Membership;
using Pryvd.Peers;
using Pryvd.Sessions;

namespace Pryvd.PeerPort;

/// <summary>Checks that a peer is in the same cluster and epoch and uses a supported protocol version.</summary>
internal static class SessionCheck
{
    /// <param name="host">
    /// This node. It stops taking part in the cluster if the peer shows that the cluster has since been recovered under a newer
    /// epoch.
    /// </param>
    /// <param name="session">This node's connection to its cluster.</param>
    /// <param name="node">The peer's id.</param>
    /// <param name="version">The peer's protocol version.</param>
    /// <param name="cluster">The id of the cluster that the peer claims to belong to.</param>
    /// <param name="epoch">The peer's epoch.</param>
    /// <exception cref="RpcException">The cluster, epoch or version does not match.</exception>
    public static void Require(NodeHost host, ClusterSession session, string node, uint version, string cluster, Epoch epoch)
    {
        if (cluster != session.ClusterId)
        {
            throw new RpcException(
                new Status(
                    StatusCode.FailedPrecondition,
                    $"The message is for cluster {cluster}, but this node belongs to another cluster."
                )
            );
        }

        // Check the cluster epoch before the protocol version. A peer from an old epoch then learns that its epoch has ended,
        // even if its protocol version is unsupported.
        if (epoch < session.Epoch)
        {
            throw new EpochOverException(
                new Status(StatusCode.FailedPrecondition, StartCheck.OldEpochMessage(epoch, session.Epoch, session.Context)),
                session.Epoch
            );
        }

        if (!PeerProtocol.Supports(version))
        {
            throw new RpcException(
                new Status(
                    StatusCode.FailedPrecondition,
                    $"The peer uses protocol version {version}, but this node supports {PeerProtocol.Oldest} to {PeerProtocol.Version}; upgrade the older node."
                )
            );
        }

        if (epoch > session.Epoch)
        {
            // The peer says that the cluster was recovered without this node, so this node should stop. Believe only a peer that
            // is in this node's Raft configuration.
            if (session is MemberSession member && session.Configuration.All.Any(m => m.Node == node))
            {
                _ = Task.Run(() => host.EndEpochAsync(member, epoch));
            }

            throw new RpcException(
                new Status(
                    StatusCode.Unavailable,
                    $"This node is still in the older cluster epoch {session.Epoch} and must rejoin."
                )
            );
        }
    }
}
