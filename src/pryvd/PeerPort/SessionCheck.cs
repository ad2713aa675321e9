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
    /// The local node, which stops taking part in the cluster if the peer shows that a later cluster epoch has started.
    /// </param>
    /// <param name="session">This node's session.</param>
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
            // The peer reports a later cluster epoch, so this node should stop taking part in the cluster. Trust the report only
            // if the peer is in this node's Raft configuration.
            if (session is MemberSession && session.Configuration.All.Any(m => m.Node == node))
            {
                _ = host.RetireAsync(session, StartCheck.OldEpochMessage(session.Epoch, epoch, session.Context));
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
