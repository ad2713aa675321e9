using System.Diagnostics;
using Benchmarks.Products;
using Grpc.Core;

namespace Benchmarks.Load;

/// <summary>
/// A client that starts a new attempt every few milliseconds, rotating through the members, until one attempt is acknowledged.
/// </summary>
internal static class RetryingClient
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    /// <summary>Returns the milliseconds from <paramref name="since"/> to the first successful attempt.</summary>
    public static async Task<double> FirstAsync(
        long since,
        IReadOnlyList<IStore> stores,
        Func<IStore, TimeSpan, Task> attempt,
        CancellationToken stop
    )
    {
        var first = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        var attempts = new List<Task<RpcException?>>();
        for (var i = 0; !first.Task.IsCompleted; i++)
        {
            if (Stopwatch.GetElapsedTime(since) > Timeout)
            {
                var last = attempts.FindLast(a => a.IsCompletedSuccessfully);
                throw new BenchException(
                    $"no attempt succeeded within {Timeout.TotalSeconds:F0} s; the last one: {last?.Result?.Status.Detail ?? "not answered"}"
                );
            }

            attempts.Add(TryAsync(attempt(stores[i % stores.Count], AttemptTimeout), first));
            await Task.WhenAny(first.Task, Task.Delay(RetryInterval, stop));
            stop.ThrowIfCancellationRequested();
        }

        var took = Stopwatch.GetElapsedTime(since, await first.Task).TotalMilliseconds;
        await Task.WhenAll(attempts);
        return took;
    }

    /// <returns>The error, or null if the attempt succeeded.</returns>
    private static async Task<RpcException?> TryAsync(Task attempt, TaskCompletionSource<long> first)
    {
        try
        {
            await attempt;
            first.TrySetResult(Stopwatch.GetTimestamp());
            return null;
        }
        catch (RpcException failure)
        {
            return failure;
        }
    }
}
