using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Agent.Networking;

/// <summary>Sends this node's public WireGuard key to the leader until the key appears in the cluster state.</summary>
internal sealed class NetworkKeyReporter(ClusterSession session, LeaderCalls leader)
{
    private const string Method = "/pryv.internal.v1.Peer/ReportNetworkKey";
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Delay before a rejected key is sent again, because each attempt adds an entry to the Raft log.</summary>
    private static readonly TimeSpan RejectionBackoff = TimeSpan.FromSeconds(30);

    /// <summary>This node's public WireGuard key. Empty until the node has loaded it.</summary>
    public string Key { get; set; } = "";

    /// <summary>Why the cluster rejected this node's WireGuard key, or empty.</summary>
    public string Rejection { get; private set; } = "";

    /// <summary>Registers the leader's handler. A node may report only its own key.</summary>
    public static void Register(LeaderCalls calls, NodeHost host) =>
        calls.Register<SetNetworkKey, WriteReply>(Method, async (report, actor, _) =>
        {
            var session = host.RequireSession();
            if (session.Store.Read().State.Nodes.Find(new NodeId(report.NodeId))?.Name != actor.Node)
            {
                throw new RpcException(
                    new Status(
                        StatusCode.PermissionDenied,
                        $"Node {actor.Node} sent a network key that belongs to node {report.NodeId}."
                    )
                );
            }

            var envelope = RequestIds.Envelope("", actor, "report");
            envelope.SetNetworkKey = report;
            return new WriteReply { Index = (await LeaderCalls.ProposeAsync(session, envelope)).Index };
        });

    public async Task ReportAsync(CancellationToken cancel)
    {
        var recorded = session.Store.Read().State.Nodes.Find(new NodeId(session.NodeId))?.NetworkKey;
        if (Key.Length == 0 || Key == recorded || !session.Context.Trust.IsVerified)
        {
            return;
        }

        try
        {
            var report = new SetNetworkKey { NodeId = session.NodeId, Key = Key };
            var actor = new Actor(session.NodeName, -1, 0);
            await leader.CallAsync<WriteReply>(Method, report, actor, DateTime.UtcNow + RequestTimeout, cancel);
            Rejection = "";
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.FailedPrecondition)
        {
            Rejection = failure.Status.Detail;
            await Task.Delay(RejectionBackoff, session.Clock, cancel);
        }
        catch (RpcException)
        {
            // There is no leader right now. The node's public key is sent again at the next periodic attempt.
        }
    }
}
