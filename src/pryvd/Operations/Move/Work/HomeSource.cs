using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Operations.Work;

/// <summary>The remote node from which a home is copied.</summary>
/// <param name="open">Creates the opening message for a stream name.</param>
internal sealed class HomeSource(ClusterSession session, Node node, Func<string, StreamOpening> open) : IHomeSource
{
    public string Name => node.Name;

    public async Task<SourceEnd> JoinAsync(string what, Stream up, Stream down, CancellationToken cancel)
    {
        try
        {
            using var life = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            using var call = session.Channels.Streams(node.Id.Value, node.Address).Join(cancellationToken: life.Token);
            await call.RequestStream.WriteAsync(new StreamPiece { Opening = open(what) }, life.Token);
            var sending = SendAsync(up, call.RequestStream, life.Token);
            var end = await StreamCopy.ReceiveAsync(call.ResponseStream, down, life.Token);

            // Close this first: a local process that waits for more data would keep the other stream open forever.
            await down.DisposeAsync();
            await life.CancelAsync();
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return end is null ? Broken("the stream closed before its process exited") : new SourceEnd(null, end);
        }
        catch (RpcException lost)
        {
            return new SourceEnd(lost, null);
        }
        catch (IOException lost)
        {
            return Broken(lost.Message);
        }
        catch (OperationCanceledException)
        {
            return new SourceEnd(null, null);
        }
        finally
        {
            // Signals the end of the data to the reader.
            await down.DisposeAsync();
        }
    }

    private static SourceEnd Broken(string why) => new(new RpcException(new Status(StatusCode.Unavailable, why)), null);

    private static async Task SendAsync(Stream up, IClientStreamWriter<StreamPiece> to, CancellationToken cancel)
    {
        await StreamCopy.SendAsync(up, piece => to.WriteAsync(piece, cancel), cancel);
        await to.CompleteAsync();
    }
}
