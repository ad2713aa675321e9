using System.Diagnostics;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus.Observers;
using Pryvd.Peers;
using Pryvd.Store;

namespace Pryvd.Sessions.Observer;

/// <summary>
/// Keeps an observer connected to the best available node from which to replicate the cluster state. Switches to another node
/// when the current one fails.
/// </summary>
internal sealed class Puller(ObserverSession session, CancellationToken stop)
{
    private readonly UpstreamChoice _choice = new();
    private readonly PullSnapshotReceiver _intake = new(session);
    private readonly long _started = Stopwatch.GetTimestamp();
    private IReadOnlyList<TreeNode> _suggested = [];

    public async Task RunAsync()
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                var candidates = Upstreams.Candidates(session);
                var planned = session.Store.Applied > Pryv.Consensus.LogIndex.Zero;
                var (upstream, wait) = _choice.Next(planned ? candidates : [.. candidates, .. _suggested], Now);
                if (upstream is null)
                {
                    await Task.Delay(wait, session.Clock, stop);
                }
                else
                {
                    await FollowAsync(upstream, planned);
                }
            }
            catch (Exception) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception failure)
                when (failure
                        is NewerCommandException
                            or StoreException
                            or Pryv.Consensus.Core.InvariantException
                            or PullDivergedException
                )
            {
                session.Fail(failure);
                return;
            }
        }
    }

    private TimeSpan Now => Stopwatch.GetElapsedTime(_started);

    private async Task FollowAsync(TreeNode upstream, bool planned)
    {
        try
        {
            await new PullStream(session, upstream, planned, _intake, () => HasBetter(upstream)).RunAsync(
                () => OnConnected(upstream),
                stop
            );
            session.Context.Logger.LogDebug(
                "A node closer to the leader than upstream {Upstream} may be available",
                upstream.Address
            );
        }
        catch (Exception failure)
            when (failure is RpcException or IOException or InvalidOperationException && !stop.IsCancellationRequested)
        {
            _choice.Failed(upstream.Node, Now, Random.Shared.NextDouble());
            _suggested = failure is RpcException rejection ? Alternatives(rejection) : [];
            Log(upstream, failure);
        }
        finally
        {
            session.Detach();
        }
    }

    private void OnConnected(TreeNode upstream)
    {
        _choice.Served(upstream.Node);
        session.Notices.Clear(upstream.Node);
        session.Context.Logger.LogInformation("Pulling from {Upstream}", upstream.Address);
    }

    private bool HasBetter(TreeNode upstream) => _choice.HasBetter(Upstreams.Candidates(session), upstream.Node, Now);

    private void Log(TreeNode upstream, Exception failure)
    {
        var reason = failure is RpcException { Status: var status } ? status.Detail : failure.Message;
        if (session.Notices.Record(upstream.Node, PeerNotice.From(failure, reason), session.Clock))
        {
            session.Context.Logger.LogInformation("Disconnected from upstream {Upstream}: {Reason}", upstream.Address, reason);
        }
    }

    /// <summary>
    /// Returns the nodes that a peer suggested instead of itself when it refused to serve this observer. An observer without
    /// cluster state needs these suggestions, because it knows only the peers that it contacted when joining.
    /// </summary>
    private static IReadOnlyList<TreeNode> Alternatives(RpcException rejection)
    {
        var named = rejection.Trailers.FirstOrDefault(t => t.Key == PullLimits.AlternativesTrailer)?.Value ?? "";
        return
        [
            .. named
                .Split(',', StringSplitOptions.RemoveEmptyEntries)
                .Take(PullLimits.MaxAlternatives)
                .Select(t => t.Split('@', 2))
                .Where(t => t.Length == 2)
                .Select(t => new TreeNode(t[0], t[1], "", false)),
        ];
    }
}
