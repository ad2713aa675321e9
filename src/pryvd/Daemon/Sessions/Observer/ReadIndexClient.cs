using Google.Protobuf;
using Grpc.Core;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Peers;
using Pryvd.Rpc;

namespace Pryvd.Sessions.Observer;

/// <summary>
/// Supports linearizable reads on an observer: asks the leader to confirm its leadership and return the commit index.
/// </summary>
internal static class ReadIndexClient
{
    public const string Method = "/pryv.internal.v1.Peer/ReadIndex";
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns null if no leader could confirm the index.</summary>
    public static async Task<LogIndex?> RequestAsync(ClusterSession session, CancellationToken stop)
    {
        if (session.Leader is not { } leader)
        {
            return null;
        }

        try
        {
            var request = new ForwardRequest
            {
                Method = Method,
                Request = new ReadIndexRequest().ToByteString(),
                Actor = ActorMessage.ToProto(new Model.Actor(session.NodeName, -1, 0)),
            };
            var reply = await session.Forwarding.CallAsync(
                leader,
                request,
                CallDeadline.For(RequestTimeout, session.LeaderMoved, stop)
            );
            return reply.Status == (int)StatusCode.OK ? new LogIndex(ReadIndexReply.Parser.ParseFrom(reply.Reply).Index) : null;
        }
        catch (Exception failure) when (failure is RpcException or TimeoutException or OperationCanceledException)
        {
            // Return null without logging or throwing. The caller retries until its own deadline and then reports the failure.
            return null;
        }
    }
}
