using Grpc.Core;
using Pryv.Consensus.Observers;
using Pryv.Internal.V1;
using Pryvd.Store;

namespace Pryvd.Sessions.Observer;

/// <summary>
/// Serves the observers that replicate from this node, up to the node's capacity. A rejected observer receives a list of other
/// nodes to try.
/// </summary>
internal static class PullServer
{
    public static async Task ServeAsync(
        ClusterSession session,
        string child,
        PullRequest request,
        IServerStreamWriter<PullFrame> stream,
        Action check,
        CancellationToken cancel
    )
    {
        if (request.Epoch < session.Epoch.Value)
        {
            await stream.WriteAsync(
                new PullFrame { NewerEpoch = session.Epoch.Value, Standing = PullStatus.Create(session) },
                cancel
            );
            return;
        }

        if (!session.MayServe)
        {
            throw Reject(session, child, StatusCode.Unavailable, "the node has lost the connection to its own upstream node");
        }

        var members = session.Configuration.Members.Count;
        using var slot = session.Pulls.TryAcquire(child, TreeShape.Capacity(session.Leads, members))
            ?? throw Reject(
                session,
                child,
                StatusCode.ResourceExhausted,
                session.Leads
                    ? "the node is the leader and has reached its limit of observers"
                    : "the node already serves the maximum number of observers"
            );
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancel, slot.Ended);
        try
        {
            await new PullFeed(session, request, stream, check, ended.Token).RunAsync();
        }
        catch (OperationCanceledException) when (slot.Ended.IsCancellationRequested && !cancel.IsCancellationRequested)
        {
            throw Reject(session, child, StatusCode.Unavailable, "the node has stopped serving this observer");
        }
        catch (Exception failure)
            when (failure
                    is StoreException
                        or Pryv.Consensus.Log.DiskException
                        or Pryv.Consensus.Log.LogDamageException
                        or ObjectDisposedException
            )
        {
            throw Reject(session, child, StatusCode.Unavailable, failure.Message);
        }
    }

    private static RpcException Reject(ClusterSession session, string child, StatusCode code, string reason)
    {
        var others = Upstreams
            .Known(session)
            .Where(n =>
                n.Node != child
                && n.Node != session.NodeId
                && (n.IsMember || UpstreamPlan.Precedes(n.Node, child) || session.Pulls.Children.Contains(n.Node))
            )
            .OrderBy(n => n.IsMember)
            .Take(PullLimits.MaxAlternatives)
            .Select(n => $"{n.Node}@{n.Address}");
        return new RpcException(
            new Status(code, $"Node {session.NodeName} cannot be an upstream now: {reason}; try another node."),
            new Metadata { { PullLimits.AlternativesTrailer, string.Join(',', others) } }
        );
    }
}
