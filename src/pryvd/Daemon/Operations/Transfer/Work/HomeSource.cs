using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Operations.Work;

/// <summary>The remote node from which an instance's data folder is copied.</summary>
/// <param name="open">Given the name of an RPC stream, creates the message that opens the stream.</param>
internal sealed class HomeSource(ClusterSession session, Node node, Func<string, StreamOpening> open) : IHomeSource
{
    public string Name => node.Name;

    public Task<SourceResult> ConnectAsync(string streamName, Stream up, Stream down, CancellationToken cancel) =>
        ConnectAsync(open(streamName), up, down, cancel);

    public Task<SourceResult> CallAsync(DataCall call, CancellationToken cancel)
    {
        var opening = open($"{call.KindCase}");
        opening.Call = call;
        return ConnectAsync(opening, Stream.Null, Stream.Null, cancel);
    }

    private async Task<SourceResult> ConnectAsync(StreamOpening opening, Stream up, Stream down, CancellationToken cancel)
    {
        try
        {
            using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            using var call = session.Channels.Streams(node.Id.Value, node.Address).Join(cancellationToken: lifetime.Token);
            await call.RequestStream.WriteAsync(new StreamPiece { Opening = opening }, lifetime.Token);
            var sending = SendAsync(up, call.RequestStream, lifetime.Token);
            var end = await StreamCopy.ReceiveAsync(call.ResponseStream, down, lifetime.Token);

            // Close the download stream first. Otherwise the local process would wait for more data and never close the upload
            // stream.
            await down.DisposeAsync();
            await lifetime.CancelAsync();
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return end is null ? ConnectionLost("the stream closed before its process exited") : new SourceResult(null, end);
        }
        catch (RpcException lost)
        {
            return new SourceResult(lost, null);
        }
        catch (IOException lost)
        {
            return ConnectionLost(lost.Message);
        }
        catch (OperationCanceledException)
        {
            return new SourceResult(null, null);
        }
        finally
        {
            // Signals the end of the data to the reader.
            await down.DisposeAsync();
        }
    }

    private static SourceResult ConnectionLost(string reason) =>
        new(new RpcException(new Status(StatusCode.Unavailable, reason)), null);

    private static async Task SendAsync(Stream up, IClientStreamWriter<StreamPiece> to, CancellationToken cancel)
    {
        await StreamCopy.SendAsync(up, chunk => to.WriteAsync(chunk, cancel), cancel);
        await to.CompleteAsync();
    }
}
