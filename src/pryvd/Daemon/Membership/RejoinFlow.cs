using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Consensus.Log;
using Pryv.Consensus.Membership;
using Pryv.Internal.V1;
using Pryvd.Identity;
using Pryvd.Peers;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Membership;

/// <summary>
/// Rejoins a node that has its certificate but whose log is missing or outdated. The node asks its peers to readmit it as a new
/// member until one does.
/// </summary>
internal static class RejoinFlow
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>
    /// If no peer answers the rejoin request within this time, a warning with recovery instructions is logged. The cluster may
    /// have no other node that can become leader.
    /// </summary>
    private static readonly TimeSpan WarnAfter = TimeSpan.FromMinutes(1);

    /// <summary>Returns when the node has been readmitted and its new data is created.</summary>
    /// <param name="host">This node.</param>
    /// <param name="diskMs">
    /// If the node's disk was restored from an old image, the cluster time recorded on that disk. Otherwise 0.
    /// </param>
    /// <param name="isSuperseded">Whether the cluster was recovered without the node's log.</param>
    /// <param name="stop">Cancels the rejoin.</param>
    /// <exception cref="SessionException">The cluster no longer knows this node, or the node knows no peers.</exception>
    public static async Task RunAsync(NodeHost host, long diskMs, bool isSuperseded, CancellationToken stop)
    {
        var identity = host.Identity!;
        var peerStore = new PeerAddressFile(host.Folder.PeersPath, identity.Cluster.NodeId);
        var peers = peerStore.Read();
        if (peers.Count == 0)
        {
            throw new SessionException(
                $"the log in {host.Folder.LogPath} is missing, and this node knows no peers from which to fetch it. "
                    + "Restore a snapshot with 'pryvd snapshot restore', or join with a new token."
            );
        }

        using var channels = new PeerChannels(
            () => identity.Certificate,
            new PeerCertificates(identity.Authority, _ => false),
            check => host.Logger.LogWarning("This node refused a peer: {Reason}", check.Reason)
        )
        {
            Dialer = host.Dialer,
        };
        var request = new RejoinRequest
        {
            NodeId = identity.Cluster.NodeId,
            NewMember = MemberIds.New().ToString(),
            DiskMs = diskMs,
            Superseded = isSuperseded,
        };
        var reply = await RequestWithRetryAsync(host, channels, peers, request, stop);
        PreviousMembershipData.MoveAside(host.Folder, "before-rejoin", host.Clock.GetUtcNow());
        if (reply.Member.Length == 0)
        {
            // Copy the cluster's count of this node's starts to disk. A lower local count would make the disk look like an old
            // image again. Raft members do not need this, because their count restarts with their new member id.
            StartCount.Write(host.Folder, reply.Starts, reply.Hours);
        }

        peerStore.Remember(reply.Peers);
        await CreateAsync(host, reply, stop);
        host.Logger.LogInformation(
            "The cluster has readmitted this node as {Member}",
            reply.Member.Length > 0 ? $"member {reply.Member}" : "an observer"
        );
    }

    /// <summary>
    /// Creates the node's new Raft log or, for a node without a log, its identity file. Retries while the disk is full, because
    /// the cluster has already readmitted the node.
    /// </summary>
    private static async Task CreateAsync(NodeHost host, RejoinReply reply, CancellationToken stop)
    {
        while (true)
        {
            try
            {
                InitialNodeData.Create(host.Folder, reply.ClusterId, reply.Member, new Epoch(reply.Epoch));
                return;
            }
            catch (DiskException failure) when (failure is NoRoomException or { IsFull: true })
            {
                host.Logger.LogWarning("This node will rejoin as soon as its disk has free space: {Reason}", failure.Message);
            }

            await Task.Delay(RetryDelay, host.Clock, stop);
        }
    }

    private static async Task<RejoinReply> RequestWithRetryAsync(
        NodeHost host,
        PeerChannels channels,
        IReadOnlyList<Member> peers,
        RejoinRequest request,
        CancellationToken stop
    )
    {
        var (since, hasWarned) = (host.Clock.GetTimestamp(), false);
        while (true)
        {
            if (!hasWarned && host.Clock.GetElapsedTime(since) >= WarnAfter)
            {
                hasWarned = true;
                host.SetError(
                    $"{host.Error} This node cannot rejoin without a leader, and none has answered for a minute. Start "
                        + "any other nodes that are down. If no node is down, or most voters are permanently lost, run "
                        + "'pryvd raft recover' on the most up-to-date other node. The cluster continues with that node's "
                        + "data, and this node rejoins automatically."
                );
                host.Logger.LogWarning("{Problem}", host.Error);
            }

            foreach (var peer in peers)
            {
                try
                {
                    await host.OwnAddress.RefreshAsync([peer.Address]);
                    request.Address = host.Address;
                    return await channels
                        .Client(peer.Node, peer.Address)
                        .RejoinAsync(request, deadline: DateTime.UtcNow + RequestTimeout, cancellationToken: stop)
                        .ResponseAsync;
                }
                catch (RpcException rejection) when (rejection.StatusCode is StatusCode.PermissionDenied or StatusCode.NotFound)
                {
                    throw new SessionException($"the cluster refused to readmit this node: {rejection.Status.Detail}");
                }
                catch (RpcException failure)
                {
                    host.Logger.LogWarning(
                        "{Peer} has not readmitted this node yet: {Reason}",
                        peer.Address,
                        ConnectionFailure.Reason(failure)
                    );
                }
            }

            await Task.Delay(RetryDelay, host.Clock, stop);
        }
    }
}
