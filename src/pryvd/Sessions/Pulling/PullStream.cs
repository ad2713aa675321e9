using System.Diagnostics;
using Grpc.Core;
using Pryv.Consensus;
using Pryv.Consensus.Observers;
using Pryv.Internal.V1;
using Pryvd.Peers;

namespace Pryvd.Sessions.Pulling;

/// <summary>Reads the stream from one upstream until it fails, is too slow, or a better upstream may be available.</summary>
internal sealed class PullStream(ObserverSession session, TreeNode upstream, bool planned, SnapshotIntake intake, Func<bool> hasBetter)
{
    private static readonly TimeSpan LookAround = TimeSpan.FromSeconds(20);

    private readonly long _started = Stopwatch.GetTimestamp();

    // Jitter keeps the observers from all switching at once.
    private TimeSpan _lookAt = LookAround * (1 + Random.Shared.NextDouble());

    /// <summary>Reads the stream, and returns when a better upstream may be available.</summary>
    /// <exception cref="RpcException">The upstream failed or is unsuitable.</exception>
    public async Task RunAsync(Action served, CancellationToken stop)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(stop);
        patience.CancelAfter(PullLimits.Silence);
        using var call = session.Channels.Client(upstream.Node, upstream.Address).Pull(Request(), cancellationToken: patience.Token);
        var isFirst = true;
        try
        {
            while (await call.ResponseStream.MoveNext(patience.Token))
            {
                patience.CancelAfter(Timeout.InfiniteTimeSpan);
                if (!Take(call.ResponseStream.Current))
                {
                    return;
                }

                if (isFirst)
                {
                    isFirst = false;
                    served();
                }

                patience.CancelAfter(PullLimits.Silence);
            }
        }
        catch (Exception failure) when (failure is OperationCanceledException or RpcException { StatusCode: StatusCode.Cancelled } && patience.IsCancellationRequested && !stop.IsCancellationRequested)
        {
            throw Failed($"it sent nothing for {PullLimits.Silence.TotalSeconds} s");
        }

        throw Failed("it closed the stream");
    }

    private PullRequest Request() => new()
    {
        ProtocolVersion = PeerProtocol.Version,
        ClusterId = session.ClusterId,
        Epoch = session.Epoch.Value,
        Index = session.Store.Applied.Value,
        SnapshotId = intake.Id,
        SnapshotOffset = intake.Next,
    };

    /// <summary>Returns false if the observer should look for another upstream.</summary>
    private bool Take(PullFrame frame)
    {
        if (frame.NewerEpoch > session.Epoch.Value)
        {
            session.MeetEpoch(new Epoch(frame.NewerEpoch));
            throw Failed($"it is in epoch {frame.NewerEpoch}, and this node is in epoch {session.Epoch}");
        }

        session.Hear(new UpstreamStanding(upstream, planned, frame.Standing ?? new Standing(), Stopwatch.GetTimestamp()));
        RequireGood(frame);
        if (frame.Entries is { } entries)
        {
            Apply(entries);
        }
        else if (frame.Snapshot is { } piece)
        {
            intake.Take(piece);
            return planned || intake.Id != 0;
        }

        return !ShouldLookAround();
    }

    /// <summary>Rejects an upstream that has lost contact with the leader or is too many hops from a member.</summary>
    private void RequireGood(PullFrame frame)
    {
        if (frame.Standing.Depth >= PullLimits.MaxDepth)
        {
            throw Failed($"it is {frame.Standing.Depth} hops away from a member");
        }

        var isNews = frame.Entries is not null || frame.Snapshot is not null;
        if (!isNews && frame.Standing.AgeMs > PullLimits.Stale.TotalMilliseconds)
        {
            throw Failed($"it has not heard from a leader for {frame.Standing.AgeMs} ms");
        }
    }

    private void Apply(PulledEntries pulled)
    {
        var applied = session.Store.Position;
        if (pulled.First != applied.Index.Value + 1 || pulled.Entries.Count == 0)
        {
            throw Failed($"it sent {pulled.Entries.Count} entries starting at {pulled.First}, but this node has applied up to {applied.Index}");
        }

        if (pulled.Entries[0].Term < applied.Term.Value)
        {
            throw new PullDivergedException(
                $"{upstream.Address} has entry {pulled.First} with term {pulled.Entries[0].Term}, but this node applied entry {applied.Index} with term {applied.Term}: their histories have diverged. "
                + $"To fetch the state again, {session.Parts.HowToRejoin}");
        }

        var index = new LogIndex(pulled.First);
        session.Apply([.. pulled.Entries.Select((e, i) => new Entry(index + i, new Term(e.Term), (EntryKind)e.Kind, e.Data.Memory))]);
    }

    private bool ShouldLookAround()
    {
        if (Stopwatch.GetElapsedTime(_started) < _lookAt)
        {
            return false;
        }

        _lookAt = Stopwatch.GetElapsedTime(_started) + (LookAround * (1 + Random.Shared.NextDouble()));
        return hasBetter();
    }

    private RpcException Failed(string why) => new(new Status(StatusCode.Unavailable, $"Disconnected from upstream {upstream.Address}: {why}."));
}

/// <summary>The current upstream and its last reported status.</summary>
/// <param name="IsPlanned">Whether the upstream comes from the planned tree. If not, no node may pull from this one.</param>
/// <param name="HeardAt">When the status was received, by the monotonic clock.</param>
public sealed record UpstreamStanding(TreeNode Node, bool IsPlanned, Standing Said, long HeardAt);

/// <summary>
/// The upstream's entries do not continue the local history. Raft guarantees that this cannot happen within an epoch.
/// </summary>
internal sealed class PullDivergedException(string message) : Exception(message);
