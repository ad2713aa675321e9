using Google.Protobuf;
using Grpc.Core;
using Pryv.Consensus;
using Pryv.Internal.V1;

namespace Pryvd.Sessions.Observer;

/// <summary>
/// Streams the cluster state to one observer. Sends a snapshot if needed, and then log entries as they are applied, along with
/// this node's status. Nothing is queued; the stream's flow control decides when the next batch is read.
/// </summary>
internal sealed class PullFeed(
    ClusterSession session,
    PullRequest request,
    IServerStreamWriter<PullFrame> stream,
    Action check,
    CancellationToken cancel
)
{
    private LogIndex _sent = new(request.Index);
    private Task _leaderMoved = Task.CompletedTask;
    private Task? _nextApplied;

    public async Task RunAsync()
    {
        await SendAsync(new PullFrame());
        while (true)
        {
            if (session.Ended.IsCompleted)
            {
                throw new RpcException(
                    new Status(StatusCode.Unavailable, $"Node {session.NodeName} has stopped; try another node.")
                );
            }

            var entries = Next();
            if (entries is null)
            {
                await SendSnapshotAsync();
            }
            else if (entries.Count > 0)
            {
                await SendAsync(entries);
            }
            else
            {
                await WaitAsync();
            }
        }
    }

    /// <summary>
    /// Returns the next log entries to send, or null if the observer needs a snapshot. An observer without state always needs a
    /// snapshot, because the log does not contain the cluster's initial data.
    /// </summary>
    private IReadOnlyList<Entry>? Next()
    {
        if (_sent >= session.Store.Applied)
        {
            return [];
        }

        return _sent == LogIndex.Zero ? null : session.ReadApplied(_sent, PullLimits.BatchBytes);
    }

    private async Task SendAsync(IReadOnlyList<Entry> entries)
    {
        var pulled = new PulledEntries { First = entries[0].Index.Value };
        pulled.Entries.AddRange(
            entries.Select(e => new PulledEntry
            {
                Term = e.Term.Value,
                Kind = (uint)e.Kind,
                Data = UnsafeByteOperations.UnsafeWrap(e.Data),
            })
        );
        await SendAsync(new PullFrame { Entries = pulled });
        _sent = entries[^1].Index;
    }

    private async Task SendSnapshotAsync()
    {
        if (!await session.Copies.SendLimit.WaitAsync(TimeSpan.Zero, cancel))
        {
            throw new RpcException(
                new Status(
                    StatusCode.ResourceExhausted,
                    $"Node {session.NodeName} is already sending the maximum number of snapshots; try another node, or retry later."
                )
            );
        }

        try
        {
            await SendSnapshotChunksAsync();
        }
        finally
        {
            session.Copies.SendLimit.Release();
        }
    }

    private async Task SendSnapshotChunksAsync()
    {
        var (copy, content) = await session.Copies.OpenAsync(
            index => index > _sent && (index >= session.Store.Applied || session.ReadApplied(index, 0) is not null),
            cancel
        );
        await using var open = content;
        var offset = copy.Id == request.SnapshotId ? Math.Clamp(request.SnapshotOffset, 0, copy.Size) : 0;
        content.Seek(offset, SeekOrigin.Begin);
        var buffer = new byte[PullLimits.ChunkBytes];
        do
        {
            var length = await content.ReadAtLeastAsync(
                buffer,
                (int)Math.Min(buffer.Length, copy.Size - offset),
                throwOnEndOfStream: true,
                cancel
            );
            await SendAsync(new PullFrame { Snapshot = CreateChunk(copy, offset, buffer.AsSpan(0, length)) });
            offset += length;
        } while (offset < copy.Size);
        _sent = copy.Position.Index;
    }

    private static SnapshotPiece CreateChunk(PullSnapshot copy, long offset, ReadOnlySpan<byte> data) =>
        new()
        {
            Id = copy.Id,
            Index = copy.Position.Index.Value,
            Term = copy.Position.Term.Value,
            Configuration = UnsafeByteOperations.UnsafeWrap(copy.Configuration),
            Size = copy.Size,
            Offset = offset,
            Data = ByteString.CopyFrom(data),
        };

    /// <summary>Waits until an entry is applied, the leader changes, or a heartbeat is due.</summary>
    private async Task WaitAsync()
    {
        _nextApplied ??= session.Store.WaitAppliedAsync(_sent.Next(), cancel);
        using var woken = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var first = await Task.WhenAny(
            _nextApplied,
            _leaderMoved,
            session.Ended,
            Task.Delay(PullLimits.HeartbeatInterval, session.Clock, woken.Token)
        );
        await woken.CancelAsync();
        cancel.ThrowIfCancellationRequested();
        if (first == _nextApplied)
        {
            _nextApplied = null;
            await first;
        }
        else
        {
            await SendAsync(new PullFrame());
        }
    }

    /// <summary>Sends a frame with this node's status. A write timeout ends the stream.</summary>
    private async Task SendAsync(PullFrame frame)
    {
        // Ends the stream if the observer's certificate has been revoked.
        check();
        _leaderMoved = session.LeaderMoved;
        frame.Standing = PullStatus.Create(session);
        try
        {
            await stream.WriteAsync(frame, cancel).WaitAsync(PullLimits.WriteTimeout, cancel);
        }
        catch (TimeoutException)
        {
            throw new RpcException(
                new Status(
                    StatusCode.ResourceExhausted,
                    "The stream was closed because the observer read nothing for "
                        + $"{PullLimits.WriteTimeout.TotalSeconds} s; reconnect from the last applied log index."
                )
            );
        }
    }
}
