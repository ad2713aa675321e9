using Grpc.Core;

namespace Pryvd.Operations.Work;

/// <summary>
/// Limits the number of open streams on this node. Only one stream is allowed per job and purpose. A new stream cancels the
/// previous one, whose caller is assumed to have disconnected.
/// </summary>
internal sealed class StreamSlots(int maxStreams = 32)
{
    private readonly Dictionary<(string What, long Job), CancellationTokenSource> _open = [];
    private readonly Lock _gate = new();

    /// <returns>A token source that is cancelled when the stream must close. Release it with <see cref="Leave"/>.</returns>
    /// <exception cref="RpcException">Too many streams are open.</exception>
    public CancellationTokenSource Enter(string purpose, long job, CancellationToken cancel)
    {
        CancellationTokenSource? previous;
        var slot = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        lock (_gate)
        {
            if (!_open.Remove((purpose, job), out previous) && _open.Count >= maxStreams)
            {
                slot.Dispose();
                throw new RpcException(
                    new Status(
                        StatusCode.ResourceExhausted,
                        $"This node has reached its limit of {maxStreams} open streams; the request will be retried."
                    )
                );
            }

            _open[(purpose, job)] = slot;
        }

        try
        {
            previous?.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The previous stream has already finished.
        }

        return slot;
    }

    public void Leave(string purpose, long job, CancellationTokenSource slot)
    {
        lock (_gate)
        {
            if (_open.GetValueOrDefault((purpose, job)) == slot)
            {
                _open.Remove((purpose, job));
            }
        }
    }
}
