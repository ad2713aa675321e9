using System.IO.Pipelines;
using Google.Protobuf;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Peers.Links;

namespace Pryvd.Tests.Peers;

public sealed class ChunkWriterTests
{
    [Fact]
    public async Task A_short_chunk_after_a_long_one_has_only_its_own_data()
    {
        using var stream = new MemoryStream();
        var writer = new ChunkWriter(_ => Task.FromResult<Stream>(stream));
        await writer.WriteAsync(Chunk("a long chunk"));
        await writer.WriteAsync(Chunk("short"));
        await writer.CompleteAsync();

        stream.Position = 0;
        var reader = new ChunkReader(_ => Task.FromResult<Stream>(stream));
        var chunks = new List<string>();
        while (await reader.MoveNext(CancellationToken.None))
        {
            chunks.Add(reader.Current.Data.ToStringUtf8());
        }

        Assert.Equal(["a long chunk", "short"], chunks);
    }

    [Fact]
    public async Task Nothing_is_sent_after_an_interrupted_chunk()
    {
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        var writer = new ChunkWriter(_ => Task.FromResult(pipe.Writer.AsStream()));
        using var stop = new CancellationTokenSource();
        var blocked = writer.WriteAsync(Chunk("data"), stop.Token);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => blocked);
        await pipe.Reader.CompleteAsync();

        await Assert.ThrowsAsync<IOException>(() => writer.RejectAsync(new RpcException(Status.DefaultCancelled)));
    }

    private static StreamPiece Chunk(string text) => new() { Data = ByteString.CopyFromUtf8(text) };
}
