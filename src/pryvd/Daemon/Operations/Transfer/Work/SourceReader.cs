using System.Diagnostics;
using Pryv.Internal.V1;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>Reads information about an instance's data folder from the source node, retrying after network failures.</summary>
internal sealed class SourceReader(IHomeSource source, CopyProgress? progress)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    public string Name => source.Name;

    /// <summary>The default retry timeout after a lost connection.</summary>
    public TimeSpan MaxWait { get; init; } = Timeout.InfiniteTimeSpan;

    /// <param name="open">Opens the destination of the output. It is called again for each retry.</param>
    /// <param name="retryTimeout">How long to retry after a lost connection.</param>
    /// <param name="input">The input of the remote process.</param>
    /// <returns>The exit status of the remote process.</returns>
    /// <exception cref="WorkException">The node rejects the request, its process fails repeatedly, or it is unreachable for too
    /// long.</exception>
    public Task<StreamEnd> ReadAsync(
        string streamName,
        Func<Stream> open,
        TimeSpan retryTimeout,
        CancellationToken cancel,
        byte[]? input = null
    ) =>
        RetryAsync(
            async () =>
            {
                await using var output = open();
                using var up = new MemoryStream(input ?? [], writable: false);
                return await source.ConnectAsync(streamName, up, output, cancel);
            },
            retryTimeout,
            cancel
        );

    /// <exception cref="WorkException">The node rejects the call, or it is unreachable for longer than <see cref="MaxWait"/>.</exception>
    public async Task<DataReply> CallAsync(DataCall call, CancellationToken cancel) =>
        (await RetryAsync(() => source.CallAsync(call, cancel), MaxWait, cancel)).Reply;

    private async Task<StreamEnd> RetryAsync(Func<Task<SourceResult>> attempt, TimeSpan retryTimeout, CancellationToken cancel)
    {
        var failures = 0;
        for (var lostAt = 0L; ; await Task.Delay(RetryDelay, TimeProvider.System, cancel))
        {
            var end = await attempt();
            cancel.ThrowIfCancellationRequested();
            if (end.Exit is { } exit)
            {
                return exit;
            }

            var reason = end.Failure is { } lost ? ConnectionFailure.Reason(lost) : $"{Name} gave no reason";
            lostAt = lostAt == 0 ? Stopwatch.GetTimestamp() : lostAt;
            failures += end.IsUnreachable ? 0 : 1;
            if (
                end.IsRefused
                || failures == SourceResult.MaxFailures
                || (retryTimeout != Timeout.InfiniteTimeSpan && Stopwatch.GetElapsedTime(lostAt) > retryTimeout)
            )
            {
                throw new WorkException(reason);
            }

            progress?.Report($"waiting for {Name}: {reason}");
        }
    }
}
