using System.Diagnostics;
using Benchmarks.Load.Polling;

namespace Benchmarks.Load;

/// <summary>
/// A closed-loop load: each client starts an operation as soon as its previous one completes. A slow server therefore gets fewer
/// requests, and the latencies are those of a saturated server, not those at a fixed rate.
/// </summary>
/// <remarks>One thread serves all clients, because a thread per client cost a context switch and a wake-up for every
/// response.</remarks>
internal sealed class ClosedLoop(TimeSpan warmUp, TimeSpan span)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    /// <exception cref="BenchException">No operation succeeded, or a response was wrong.</exception>
    /// <exception cref="TimeoutException">Some requests were never answered.</exception>
    public async Task<LoadResult> RunAsync(IEnumerable<ClientWork> clients, CancellationToken stop)
    {
        var wrong = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var over = CancellationTokenSource.CreateLinkedTokenSource(stop);
        using var polling = new PollThread("load", readAll => readAll(), failure => wrong.TrySetException(failure));
        var from = Stopwatch.GetTimestamp() + Ticks(warmUp);
        ClientLoop[] loops = [.. clients.Select(work => new ClientLoop(work, from, from + Ticks(span), polling, over.Token))];
        try
        {
            Array.ForEach(loops, loop => loop.Start());
            await await Task.WhenAny(Task.WhenAll(loops.Select(loop => loop.Ended)), wrong.Task)
                .WaitAsync(warmUp + span + Timeout, stop);
        }
        finally
        {
            await over.CancelAsync();
        }

        return ResultOf(loops);
    }

    private LoadResult ResultOf(ClientLoop[] loops)
    {
        var latencies = loops.SelectMany(loop => loop.Latencies).ToArray();
        var errors = loops.Sum(loop => loop.Errors);
        if (latencies.Length == 0 && Array.Find(loops, loop => loop.FirstError is not null) is { FirstError: { } failure })
        {
            throw new BenchException($"no operation of {errors} succeeded; the first one: {failure.Status.Detail}");
        }

        Array.Sort(latencies);
        return new LoadResult(span, latencies, errors);
    }

    private static long Ticks(TimeSpan span) => (long)(span.TotalSeconds * Stopwatch.Frequency);
}
