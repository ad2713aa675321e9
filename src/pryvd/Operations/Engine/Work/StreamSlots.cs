using Grpc.Core;

namespace Pryvd.Operations.Work;

/// <summary>
/// Limits the number of open streams on this node and allows one per job and purpose. A new stream cancels the previous one,
/// whose caller is assumed to be lost.
/// </summary>
internal sealed class StreamSlots
{
    private const int Most = 32;

    private readonly Dictionary<(string What, long Job), CancellationTokenSource> _taken = [];
    private readonly Lock _gate = new();

    /// <returns>A source that is cancelled when the stream must close. Release it with <see cref="Leave"/>.</returns>
    /// <exception cref="RpcException">Too many streams are open.</exception>
    public CancellationTokenSource Enter(string what, long job, CancellationToken cancel)
    {
        CancellationTokenSource? former;
        var own = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        lock (_gate)
        {
            if (!_taken.Remove((what, job), out former) && _taken.Count >= Most)
            {
                own.Dispose();
                throw new RpcException(new Status(StatusCode.ResourceExhausted, $"This node has reached its limit of {Most} open streams; the request will be retried."));
            }

            _taken[(what, job)] = own;
        }

        try
        {
            former?.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The previous stream has already finished.
        }

        return own;
    }

    public void Leave(string what, long job, CancellationTokenSource own)
    {
        lock (_gate)
        {
            if (_taken.GetValueOrDefault((what, job)) == own)
            {
                _taken.Remove((what, job));
            }
        }
    }
}
