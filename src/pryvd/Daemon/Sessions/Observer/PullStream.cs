using System.Diagnostics;
using Grpc.Core;
using Pryv.Consensus;
using Pryv.Consensus.Observers;
using Pryv.Internal.V1;
using Pryvd.Peers;

namespace Pryvd.Sessions.Observer;

/// <summary>
/// Receives cluster state changes from one other node. Stops if the stream fails or is too slow, or if a better source may be
/// available.
/// </summary>
internal sealed class PullStream(
    ObserverSession session,
    TreeNode upstream,
    bool planned,
    PullSnapshotReceiver intake,
    Func<bool> hasBetter
)
{
    private static readonly TimeSpan ReevaluationInterval = TimeSpan.FromSeconds(20);

    private readonly long _started = Stopwatch.GetTimestamp();

    // When to look for a better upstream node. Random jitter keeps the observers from all switching at once.
    private TimeSpan _reevaluateAt = ReevaluationInterval * (1 + Random.Shared.NextDouble());

    /// <summary>Reads the stream, and returns when a better upstream may be available.</summary>
    /// <exception cref="RpcException">The upstream failed or is unsuitable.</exception>
    public async Task RunAsync(Action onFirstFrame, CancellationToken stop)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stop);
        timeout.CancelAfter(PullLimits.UpstreamTimeout);
        using var call = session
            .Channels.Client(upstream.Node, upstream.Address)
            .Pull(Request(), cancellationToken: timeout.Token);
        var isFirst = true;
        try
        {
            while (await call.ResponseStream.MoveNext(timeout.Token))
            {
                timeout.CancelAfter(Timeout.InfiniteTimeSpan);
                if (!HandleFrame(call.ResponseStream.Current))
                {
                    return;
                }

                if (isFirst)
                {
                    isFirst = false;
                    onFirstFrame();
                }

                timeout.CancelAfter(PullLimits.UpstreamTimeout);
            }
        }
        catch (Exception failure)
            when (failure is OperationCanceledException or RpcException { StatusCode: StatusCode.Cancelled }
                && timeout.IsCancellationRequested
                && !stop.IsCancellationRequested
            )
        {
            throw Failed($"the upstream node sent nothing for {PullLimits.UpstreamTimeout.TotalSeconds} s");
        }

        throw Failed("the upstream node closed the stream");
    }

    private PullRequest Request() =>
        new()
        {
            ProtocolVersion = PeerProtocol.Version,
            ClusterId = session.ClusterId,
            Epoch = session.Epoch.Value,
            Index = session.Store.Applied.Value,
            SnapshotId = intake.Id,
            SnapshotOffset = intake.NextOffset,
        };

    /// <summary>
    /// Processes one message of the replication stream. Returns false if the observer should look for another node to replicate
    /// from.
    /// </summary>
    private bool HandleFrame(PullFrame frame)
    {
        if (frame.NewerEpoch > session.Epoch.Value)
        {
            session.ReportNewerEpoch(new Epoch(frame.NewerEpoch));
            throw Failed($"the upstream node is in epoch {frame.NewerEpoch}, and this node is in epoch {session.Epoch}");
        }

        session.UpdateUpstream(new UpstreamStatus(upstream, planned, frame.Standing ?? new Standing(), Stopwatch.GetTimestamp()));
        RequireHealthyUpstream(frame);
        if (frame.Entries is { } entries)
        {
            Apply(entries);
        }
        else if (frame.Snapshot is { } chunk)
        {
            intake.Receive(chunk);
            return planned || intake.Id != 0;
        }

        return !ShouldSwitchUpstream();
    }

    /// <summary>
    /// Throws if the node that this one replicates from has lost contact with the leader, or is too many hops from a Raft member.
    /// </summary>
    private void RequireHealthyUpstream(PullFrame frame)
    {
        if (frame.Standing.Depth >= PullLimits.MaxDepth)
        {
            throw Failed($"the upstream node is too far from a Raft member ({frame.Standing.Depth} hops)");
        }

        var hasData = frame.Entries is not null || frame.Snapshot is not null;
        if (!hasData && frame.Standing.AgeMs > PullLimits.MaxLeaderContactAge.TotalMilliseconds)
        {
            throw Failed($"the upstream node has not heard from a leader for {frame.Standing.AgeMs} ms");
        }
    }

    private void Apply(PulledEntries pulled)
    {
        var applied = session.Store.Position;
        if (pulled.First != applied.Index.Value + 1 || pulled.Entries.Count == 0)
        {
            throw Failed(
                $"the upstream node sent {pulled.Entries.Count} entries starting at {pulled.First}, but this node has "
                    + $"applied up to {applied.Index}"
            );
        }

        if (pulled.Entries[0].Term < applied.Term.Value)
        {
            throw new PullDivergedException(
                $"{upstream.Address} has entry {pulled.First} with term {pulled.Entries[0].Term}, but this node applied "
                    + $"entry {applied.Index} with term {applied.Term}: their histories have diverged. To fetch the state "
                    + $"again, {session.Context.HowToRejoin}"
            );
        }

        var index = new LogIndex(pulled.First);
        session.Apply([
            .. pulled.Entries.Select((e, i) => new Entry(index + i, new Term(e.Term), (EntryKind)e.Kind, e.Data.Memory)),
        ]);
    }

    private bool ShouldSwitchUpstream()
    {
        if (Stopwatch.GetElapsedTime(_started) < _reevaluateAt)
        {
            return false;
        }

        _reevaluateAt = Stopwatch.GetElapsedTime(_started) + (ReevaluationInterval * (1 + Random.Shared.NextDouble()));
        return hasBetter();
    }

    private RpcException Failed(string reason) =>
        new(new Status(StatusCode.Unavailable, $"Disconnected from upstream {upstream.Address}: {reason}."));
}

/// <summary>The node from which this observer replicates (its upstream node), and that node's last reported status.</summary>
/// <param name="IsPlanned">
/// Whether the source node is one that the cluster's replication layout allows. If not, no other node may replicate from this
/// one.
/// </param>
/// <param name="ReceivedAt">Monotonic timestamp at which the status was received.</param>
public sealed record UpstreamStatus(TreeNode Node, bool IsPlanned, Standing Reported, long ReceivedAt);

/// <summary>
/// Thrown when the upstream node's log entries conflict with the entries that this node has applied. Raft guarantees that this
/// cannot happen within one cluster epoch.
/// </summary>
internal sealed class PullDivergedException(string message) : Exception(message);
