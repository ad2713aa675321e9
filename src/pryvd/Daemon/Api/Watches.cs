using Grpc.Core;
using Pryvd.Membership;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>
/// Runs all watch streams of this node. Each stream reads the state independently and without a queue, so a slow reader does not
/// block other readers.
/// </summary>
internal sealed class Watches(NodeHost host, WatchLimits limits)
{
    private int _count;

    public TimeSpan WriteTimeout => limits.WriteTimeout;

    /// <summary>
    /// Streams changes to one client until it disconnects, the node's cluster session ends or the daemon stops.
    /// </summary>
    public async Task RunAsync(ServerCallContext context, Func<ClusterSession, Task> watch)
    {
        try
        {
            if (Interlocked.Increment(ref _count) > limits.MaxConcurrent)
            {
                throw new RpcException(
                    new Status(
                        StatusCode.ResourceExhausted,
                        $"This node already serves {limits.MaxConcurrent} watches; close some, or watch on another node."
                    )
                );
            }

            await watch(host.RequireSession());
        }
        catch (StoreException failure)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, $"The watch has ended: {failure.Message}"));
        }
        finally
        {
            Interlocked.Decrement(ref _count);
        }
    }

    /// <param name="since">The position to resume after, or empty to start a new watch.</param>
    public Task RunAsync<T>(
        ServerCallContext context,
        IServerStreamWriter<T> stream,
        string since,
        Func<ClusterSession, Feed<T>> feed
    )
        where T : class => RunAsync(context, session => feed(session).RunAsync(session, since, Writer(stream, context), context));

    public TimeoutStreamWriter<T> Writer<T>(IServerStreamWriter<T> stream, ServerCallContext context) =>
        new(stream, limits.WriteTimeout, context);
}
