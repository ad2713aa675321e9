using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Peers.Links;

namespace Pryvd.Peers;

/// <summary>Opens streams to another node. Each stream uses its own connection, which is closed when the call ends.</summary>
internal sealed class PeerStreams(Func<CancellationToken, Task<OpenLink>> dial) : ProgramStreams.ProgramStreamsClient
{
    public override AsyncDuplexStreamingCall<StreamPiece, StreamPiece> Join(CallOptions options)
    {
        var lifetime = CancellationTokenSource.CreateLinkedTokenSource(options.CancellationToken);
        var link = dial(lifetime.Token);
        var stream = StreamOf(link);
        return new AsyncDuplexStreamingCall<StreamPiece, StreamPiece>(
            new ChunkWriter(cancel => stream.WaitAsync(cancel)),
            new ChunkReader(cancel => stream.WaitAsync(cancel)),
            Task.FromResult(new Metadata()),
            () => Status.DefaultSuccess,
            () => [],
            () => End(lifetime, stream)
        );
    }

    private static async Task<Stream> StreamOf(Task<OpenLink> link) => (await link).Stream;

    private static void End(CancellationTokenSource lifetime, Task<Stream> stream)
    {
        lifetime.Cancel();
        _ = stream.ContinueWith(
            opened => opened.IsCompletedSuccessfully ? opened.Result.DisposeAsync().AsTask() : Task.FromResult(opened.Exception),
            TaskScheduler.Default
        );
        lifetime.Dispose();
    }
}
