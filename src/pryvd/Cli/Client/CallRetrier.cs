using Grpc.Core;
using Pryvd.Hosting;
using Pryvd.Rpc;

namespace Pryvd.Cli.Client;

/// <summary>Retries a call until it succeeds, fails permanently or times out.</summary>
internal sealed class CallRetrier(TimeProvider clock, TimeSpan timeout, CancellationToken stop)
{
    private readonly Deadline _deadline = Deadline.In(timeout);
    private bool _wasReached;

    public async Task<T> Run<T>(Func<CallOptions, AsyncUnaryCall<T>> start)
    {
        RpcException? lastFailure = null;
        for (var attempt = 0; ; attempt++)
        {
            try
            {
                using var call = start(
                    new CallOptions(deadline: clock.GetUtcNow().UtcDateTime + _deadline.Remaining, cancellationToken: stop)
                );
                var reply = await call;
                _wasReached = true;
                return reply;
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.DeadlineExceeded && lastFailure is not null)
            {
                // The time is up. Throw the error from the last failed attempt, because it is more informative than a timeout
                // error.
                throw lastFailure;
            }
            catch (RpcException e) when (NextWait(e, attempt) is { } wait)
            {
                lastFailure = e;
                await Task.Delay(wait, clock, stop);
            }
        }
    }

    private TimeSpan? NextWait(RpcException failure, int attempt)
    {
        _wasReached |= !ConnectionFailure.Is(failure);
        if (stop.IsCancellationRequested || RetryRule.Wait(failure, _wasReached) is not { } minWait)
        {
            return null;
        }

        var delay = RetryBackoff.Delay(attempt, Random.Shared.NextDouble());
        var wait = minWait > delay ? minWait : delay;
        return wait < _deadline.Remaining ? wait : null;
    }
}
