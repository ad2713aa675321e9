using Google.Protobuf;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>Streams consistent snapshots of the replicated state.</summary>
internal sealed class SnapshotService(NodeHost host, WatchLimits limits) : Pryv.V1.Snapshots.SnapshotsBase
{
    private const int ChunkBytes = 256 << 10;

    // Maximum number of snapshots that are streamed at the same time. Each snapshot needs a temporary file as large as the whole
    // cluster state.
    private const int MaxConcurrent = 2;

    private int _count;

    public override async Task SaveSnapshot(
        SaveSnapshotRequest request,
        IServerStreamWriter<SnapshotChunk> responseStream,
        ServerCallContext context
    )
    {
        try
        {
            if (Interlocked.Increment(ref _count) > MaxConcurrent)
            {
                throw new RpcException(
                    new Status(
                        StatusCode.ResourceExhausted,
                        $"{MaxConcurrent} snapshots are being saved from this node already; wait until one of them has "
                            + "finished."
                    )
                );
            }

            var session = host.RequireSession();
            if (request.Mode?.Stale != true)
            {
                await Reads.ConfirmAsync(session, context);
            }

            await using var file = await TakeAsync(session, context.CancellationToken);
            await SendAsync(
                file,
                new TimeoutStreamWriter<SnapshotChunk>(responseStream, limits.WriteTimeout, context),
                context.CancellationToken
            );
        }
        finally
        {
            Interlocked.Decrement(ref _count);
        }
    }

    /// <summary>
    /// Writes a snapshot to an unlinked file, whose space is freed when the stream is closed or the process dies.
    /// </summary>
    private async Task<FileStream> TakeAsync(ClusterSession session, CancellationToken cancel)
    {
        var path = Path.Combine(host.Folder.SnapshotsPath, $"save-{Guid.NewGuid():N}.db");
        try
        {
            await Task.Run(() => session.Store.SaveSnapshot(path, cancel), cancel);
            return new FileStream(
                path,
                FileMode.Open,
                FileAccess.Read,
                FileShare.Read | FileShare.Delete,
                1,
                FileOptions.Asynchronous
            );
        }
        catch (SnapshotException failure)
        {
            throw new RpcException(new Status(StatusCode.ResourceExhausted, failure.Message));
        }
        catch (StoreException failure)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, $"The snapshot was not saved: {failure.Message}"));
        }
        finally
        {
            File.Delete(path);
        }
    }

    private static async Task SendAsync(FileStream file, TimeoutStreamWriter<SnapshotChunk> writer, CancellationToken cancel)
    {
        var buffer = new byte[ChunkBytes];
        var total = file.Length;
        for (var offset = 0L; offset < total; )
        {
            var length = await file.ReadAtLeastAsync(
                buffer,
                (int)Math.Min(ChunkBytes, total - offset),
                throwOnEndOfStream: true,
                cancel
            );
            var chunk = new SnapshotChunk
            {
                Data = ByteString.CopyFrom(buffer, 0, length),
                Offset = offset,
                Total = total,
            };
            await writer.WriteAsync(chunk, "");
            offset += length;
        }
    }
}
