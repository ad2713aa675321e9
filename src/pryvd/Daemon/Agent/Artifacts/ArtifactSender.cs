using Google.Protobuf;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Rpc;

namespace Pryvd.Agent.Artifacts;

/// <summary>
/// Streams stored artifacts to peers, starting at a requested offset. Concurrent transfers are limited so that they do not starve
/// the rest of the daemon.
/// </summary>
internal sealed class ArtifactSender(ArtifactStore store)
{
    private const int ChunkBytes = 256 << 10;
    private const int MaxConcurrentTransfers = 8;
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(20);

    private int _count;

    public async Task SendAsync(
        FetchArtifactRequest request,
        IServerStreamWriter<ArtifactPiece> stream,
        ServerCallContext context
    )
    {
        if (!ArtifactStore.IsHash(request.Sha256) || request.Offset < 0)
        {
            throw Errors.Invalid(
                "An artifact request needs a SHA-256 of 64 lower-case hexadecimal digits and an offset of at least 0."
            );
        }

        var path = store.Find(request.Sha256)
            ?? throw Errors.NotFound($"The artifact {request.Sha256[..12]} is not stored on this node.");
        try
        {
            if (Interlocked.Increment(ref _count) > MaxConcurrentTransfers)
            {
                throw new RpcException(
                    new Status(
                        StatusCode.ResourceExhausted,
                        $"This node is already sending {MaxConcurrentTransfers} artifacts; try another node, or retry later."
                    )
                );
            }

            await using var file = new FileStream(
                path,
                FileMode.Open,
                FileAccess.Read,
                FileShare.Read | FileShare.Delete,
                1,
                FileOptions.Asynchronous
            );
            await SendAsync(
                file,
                request.Offset,
                new TimeoutStreamWriter<ArtifactPiece>(stream, WriteTimeout, context),
                context.CancellationToken
            );
        }
        catch (FileNotFoundException)
        {
            throw Errors.NotFound($"The artifact {request.Sha256[..12]} was just deleted to make room for another one.");
        }
        finally
        {
            Interlocked.Decrement(ref _count);
        }
    }

    private static async Task SendAsync(
        FileStream file,
        long offset,
        TimeoutStreamWriter<ArtifactPiece> writer,
        CancellationToken cancel
    )
    {
        file.Seek(Math.Min(offset, file.Length), SeekOrigin.Begin);
        var buffer = new byte[ChunkBytes];
        for (int read; (read = await file.ReadAsync(buffer, cancel)) > 0; )
        {
            await writer.WriteAsync(new ArtifactPiece { Size = file.Length, Data = ByteString.CopyFrom(buffer, 0, read) }, "");
        }
    }
}
