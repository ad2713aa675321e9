using Google.Protobuf;
using Grpc.Core;
using Pryv.Internal.V1;

namespace Pryvd.Operations.Work;

/// <summary>Copies bytes between a stream and the chunks of an RPC.</summary>
internal static class StreamCopy
{
    private const int ChunkBytes = 256 << 10;

    /// <summary>Reads a stream to the end and sends the data in chunks.</summary>
    /// <param name="to">Sends one chunk. The buffer is reused afterwards.</param>
    public static async Task SendAsync(Stream from, Func<StreamPiece, Task> to, CancellationToken cancel)
    {
        var buffer = new byte[ChunkBytes];
        for (int read; (read = await from.ReadAsync(buffer, cancel)) > 0; )
        {
            // The buffer can be reused, because the transport has copied the chunk by the time the call returns.
            await to(new StreamPiece { Data = UnsafeByteOperations.UnsafeWrap(buffer.AsMemory(0, read)) });
        }
    }

    /// <summary>Writes the received data until it ends.</summary>
    /// <returns>The exit status of the remote process, or null if none was received.</returns>
    public static async Task<StreamEnd?> ReceiveAsync(IAsyncStreamReader<StreamPiece> from, Stream to, CancellationToken cancel)
    {
        while (await from.MoveNext(cancel))
        {
            if (from.Current.End is { } end)
            {
                return end;
            }

            await to.WriteAsync(from.Current.Data.Memory, cancel);
        }

        return null;
    }
}
