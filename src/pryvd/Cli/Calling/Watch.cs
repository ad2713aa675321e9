using Grpc.Core;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Rpc;

namespace Pryvd.Cli.Calling;

/// <summary>
/// Follows a stream across daemon restarts, resuming from the last printed position. Ends after --timeout, on a permanent
/// failure, on Ctrl-C, or when the daemon has been unreachable for PRYVD_TIMEOUT.
/// </summary>
/// <param name="isQuiet">Suppresses notes about disconnects, because a parallel watch reports them.</param>
internal sealed class Watch(Call call, bool isQuiet = false)
{
    private static readonly TimeSpan RefusalComesWithin = TimeSpan.FromMilliseconds(100);

    private readonly Deadline? _end = call.GivenTimeout is { } given ? Deadline.In(given) : null;
    private long? _silentSince;
    private RpcException? _break;
    private bool _wasReached;

    /// <param name="open">Opens the stream after a position.</param>
    /// <param name="since">The initial position, or empty for the start of the stream.</param>
    /// <param name="positionOf">Returns the position after an item, or empty to keep the previous one.</param>
    public async Task Follow<T>(
        Func<string, CallOptions, AsyncServerStreamingCall<T>> open, string since, Func<T, string> positionOf, Action<T> print)
        where T : class
    {
        var position = since;
        for (var attempt = 0; ; attempt++)
        {
            try
            {
                using var stream = open(position, call.StreamOptions(_end?.Left));
                var next = stream.ResponseStream.MoveNext(call.Stop);
                await Begin(next, stream.ResponseHeadersAsync);
                for (; await next; next = stream.ResponseStream.MoveNext(call.Stop))
                {
                    attempt = 0;
                    print(stream.ResponseStream.Current);
                    position = positionOf(stream.ResponseStream.Current) is { Length: > 0 } after ? after : position;
                }
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.DeadlineExceeded && IsOver)
            {
                if (_wasReached && _break is null)
                {
                    return;
                }

                throw _break ?? e;
            }
            catch (RpcException e) when (MayGoOn(e))
            {
                Broken(e);
            }

            await Task.Delay(RetryPause.Delay(attempt, Random.Shared.NextDouble()), call.Terminal.Clock, call.Stop);
        }
    }

    // Allow a margin, because the gRPC deadline may expire slightly earlier than this clock indicates.
    private bool IsOver => _end?.Left <= TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Waits briefly to see whether the watch was accepted. A rejected call also returns headers, but its first read fails
    /// immediately.
    /// </summary>
    private async Task Begin(Task first, Task headers)
    {
        await headers;
        await Task.WhenAny(first, Task.Delay(RefusalComesWithin, call.Terminal.Clock, call.Stop));
        if (!first.IsFaulted)
        {
            Reached();
        }
    }

    private void Reached()
    {
        _wasReached = true;
        if (_silentSince is not null && !isQuiet)
        {
            Report.Note(call.Terminal, "the daemon is back; resuming.");
        }

        (_silentSince, _break) = (null, null);
    }

    private bool MayGoOn(RpcException e)
    {
        var silence = _silentSince is { } since ? call.Terminal.Clock.GetElapsedTime(since) : TimeSpan.Zero;
        return RetryRule.IsPassing(e, _wasReached, call.Stop) && !IsOver && (call.Timeout is not { } patience || silence < patience);
    }

    private void Broken(RpcException e)
    {
        if (_silentSince is null && !isQuiet)
        {
            var patience = call.Timeout is { } timeout ? $"for {DurationText.Of(timeout)}" : "until Ctrl-C";
            var reason = LostCall.Is(e) ? "lost the connection to the daemon" : e.Status.Detail;
            Report.Note(call.Terminal, $"the watch was interrupted ({reason}); retrying {patience}.");
        }

        _break = e;
        _silentSince ??= call.Terminal.Clock.GetTimestamp();
    }
}
