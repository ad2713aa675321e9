using Grpc.Core;
using Pryvd.Hosting;
using Pryvd.Rpc;

namespace Pryvd.Cli.Calling;

/// <summary>Retries a call until it succeeds, fails permanently or times out.</summary>
internal sealed class Attempts(TimeProvider clock, TimeSpan timeout, CancellationToken stop)
{
    private readonly Deadline _deadline = Deadline.In(timeout);
    private bool _wasReached;

    public async Task<T> Run<T>(Func<CallOptions, AsyncUnaryCall<T>> start)
    {
        RpcException? refused = null;
        for (var attempt = 0; ; attempt++)
        {
            try
            {
                using var call = start(new CallOptions(deadline: clock.GetUtcNow().UtcDateTime + _deadline.Left, cancellationToken: stop));
                var reply = await call;
                _wasReached = true;
                return reply;
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.DeadlineExceeded && refused is not null)
            {
                // The error that caused the retry is more informative than the timeout.
                throw refused;
            }
            catch (RpcException e) when (NextWait(e, attempt) is { } wait)
            {
                refused = e;
                await Task.Delay(wait, clock, stop);
            }
        }
    }

    private TimeSpan? NextWait(RpcException failure, int attempt)
    {
        _wasReached |= !LostCall.Is(failure);
        if (stop.IsCancellationRequested || RetryRule.Wait(failure, _wasReached) is not { } least)
        {
            return null;
        }

        var delay = RetryPause.Delay(attempt, Random.Shared.NextDouble());
        var wait = least > delay ? least : delay;
        return wait < _deadline.Left ? wait : null;
    }
}
