using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Membership;

namespace Pryvd.LogCollection;

/// <summary>
/// Sends logs to one log collector. The log sources take turns under a shared rate limit, so that a noisy instance does not
/// starve the others.
/// </summary>
internal sealed class CollectorConnection(
    NodeHost host,
    Backlogs backlogs,
    AsyncDuplexStreamingCall<LogBatch, LogBatchStored> call
)
{
    public static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);

    private const int BytesPerSecond = 4 << 20;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>After a lost connection, the lines of at most this period are sent again.</summary>
    private static readonly TimeSpan FlushInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    private readonly byte[] _buffer = new byte[Backlog.MaxBatchBytes];
    private readonly Dictionary<string, DateTimeOffset> _lastWarned = new(StringComparer.Ordinal);

    /// <param name="shouldContinue">Returns whether this node should keep sending to this log collector.</param>
    /// <param name="onSent">Called each time the new lines of all log sources have been sent without an error.</param>
    /// <exception cref="RpcException">The collector is unreachable or rejects the lines.</exception>
    public async Task RunAsync(Func<bool> shouldContinue, Action onSent, CancellationToken cancel)
    {
        backlogs.Rewind();
        var (hasUnflushed, flushedAt) = (false, host.Clock.GetTimestamp());
        while (shouldContinue())
        {
            var sent = 0L;
            foreach (var backlog in backlogs.Find())
            {
                sent += await SendNextAsync(backlog, cancel);
            }

            onSent();
            hasUnflushed |= sent > 0;
            if (hasUnflushed && host.Clock.GetElapsedTime(flushedAt) >= FlushInterval)
            {
                await FlushAsync(cancel);
                (hasUnflushed, flushedAt) = (false, host.Clock.GetTimestamp());
            }

            // If much data was sent, continue as soon as the rate limit allows instead of waiting for the poll interval.
            var throttleDelay = TimeSpan.FromSeconds((double)sent / BytesPerSecond);
            await Task.Delay(sent < Backlog.MaxBatchBytes / 2 ? PollInterval : throttleDelay, host.Clock, cancel);
        }

        await FlushAsync(cancel);
        await call.RequestStream.CompleteAsync();
    }

    /// <summary>An empty batch asks the collector to flush. Only then do the lines count as sent.</summary>
    private async Task FlushAsync(CancellationToken cancel)
    {
        await SendAsync(new LogBatch(), cancel);
        backlogs.Save();
    }

    private async Task SendAsync(LogBatch batch, CancellationToken cancel)
    {
        await call.RequestStream.WriteAsync(batch, cancel);
        if (!await call.ResponseStream.MoveNext(cancel).WaitAsync(ResponseTimeout, cancel))
        {
            throw new RpcException(new Status(StatusCode.Unavailable, "the collector closed the connection"));
        }
    }

    /// <returns>The number of bytes sent.</returns>
    private async Task<int> SendNextAsync(IBacklog backlog, CancellationToken cancel)
    {
        if (backlog.Next(_buffer) is not { } next)
        {
            return 0;
        }

        var batch = new LogBatch();
        if (next.IsLost)
        {
            batch.Lines.Add(
                backlog.CreateNotice(
                    "log lines are missing here: they were deleted on their node before they reached the log collector",
                    host.Clock.GetUtcNow().ToUnixTimeMilliseconds()
                )
            );
            WarnAboutLostLines(backlog.Name);
        }

        batch.Lines.AddRange(next.Lines);
        await SendAsync(batch, cancel);
        backlog.Position = next.After;
        return next.Bytes;
    }

    private void WarnAboutLostLines(string name)
    {
        var now = host.Clock.GetUtcNow();
        if (_lastWarned.GetValueOrDefault(name) + WarningInterval < now)
        {
            _lastWarned[name] = now;
            host.Logger.LogWarning(
                "Log lines of {Name:l} were deleted before they were sent: the source writes more than {Most} MiB/s, "
                    + "or the collector was unreachable for too long",
                name,
                BytesPerSecond >> 20
            );
        }
    }
}
