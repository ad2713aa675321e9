using Grpc.Core;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Rpc;

namespace Pryvd.Cli.Client;

/// <summary>
/// Reads a stream from the daemon, and resumes at the last printed position if the daemon restarts. Reading ends after --timeout,
/// on a permanent failure or on Ctrl-C. It also ends when the daemon has been unreachable for the time given in PRYVD_TIMEOUT.
/// </summary>
/// <param name="isQuiet">
/// Suppresses the messages about disconnects. Set it if the command already prints them for another stream.
/// </param>
internal sealed class Watch(Call call, bool isQuiet = false)
{
    private static readonly TimeSpan RejectionWindow = TimeSpan.FromMilliseconds(100);

    /// <summary>After an interruption, a slow rejection must not be reported as the daemon's return.</summary>
    private static readonly TimeSpan RetryRejectionWindow = TimeSpan.FromSeconds(1);

    private readonly Deadline? _deadline = call.ExplicitTimeout is { } explicitTimeout ? Deadline.In(explicitTimeout) : null;
    private long? _disconnectedSince;
    private RpcException? _lastFailure;
    private bool _wasReached;

    /// <param name="open">Opens the stream after a position.</param>
    /// <param name="since">The initial position, or empty for the start of the stream.</param>
    /// <param name="positionOf">
    /// Returns the stream position after an item, or an empty string to leave the position unchanged.
    /// </param>
    public async Task Follow<T>(
        Func<string, CallOptions, AsyncServerStreamingCall<T>> open,
        string since,
        Func<T, string> positionOf,
        Action<T> print
    )
        where T : class
    {
        var position = since;
        for (var attempt = 0; ; attempt++)
        {
            try
            {
                using var stream = open(position, call.StreamOptions(_deadline?.Remaining));
                var next = stream.ResponseStream.MoveNext(call.Stop);
                await WaitForStart(next, stream.ResponseHeadersAsync);
                for (; await next; next = stream.ResponseStream.MoveNext(call.Stop))
                {
                    attempt = 0;
                    print(stream.ResponseStream.Current);
                    position = positionOf(stream.ResponseStream.Current) is { Length: > 0 } after ? after : position;
                }
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.DeadlineExceeded && IsOver)
            {
                if (_wasReached && _lastFailure is null)
                {
                    return;
                }

                throw _lastFailure ?? e;
            }
            catch (RpcException e) when (CanRetry(e))
            {
                OnDisconnected(e);
            }

            await Task.Delay(RetryBackoff.Delay(attempt, Random.Shared.NextDouble()), call.Terminal.Clock, call.Stop);
        }
    }

    /// <summary>Like <see cref="Follow"/>, for a stream of the cluster's state. Warns while the node may lack the newest changes.</summary>
    public Task FollowState<T>(
        Func<string, CallOptions, AsyncServerStreamingCall<T>> open,
        string since,
        Func<T, string> positionOf,
        Action<T> print
    )
        where T : class => StaleWarning.During(call, Follow(open, since, positionOf, print));

    // Whether the watch has reached its timeout. The check allows a margin, because the gRPC deadline may expire slightly earlier
    // than this process's timer.
    private bool IsOver => _deadline?.Remaining <= TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Waits briefly to see whether the daemon accepted the streaming call. A rejected call is recognized because its first read
    /// fails immediately. The response headers cannot be used for this, because a rejected call returns headers too.
    /// </summary>
    private async Task WaitForStart(Task first, Task headers)
    {
        await headers;
        var window = _disconnectedSince is null ? RejectionWindow : RetryRejectionWindow;
        await Task.WhenAny(first, Task.Delay(window, call.Terminal.Clock, call.Stop));
        if (!first.IsFaulted)
        {
            OnConnected();
        }
    }

    private void OnConnected()
    {
        _wasReached = true;
        if (_disconnectedSince is not null && !isQuiet)
        {
            Report.Note(call.Terminal, "the daemon is back; resuming.");
        }

        (_disconnectedSince, _lastFailure) = (null, null);
    }

    private bool CanRetry(RpcException e)
    {
        var downtime = _disconnectedSince is { } since ? call.Terminal.Clock.GetElapsedTime(since) : TimeSpan.Zero;
        return RetryRule.IsTransient(e, _wasReached, call.Stop)
            && !IsOver
            && (call.Timeout is not { } timeout || downtime < timeout);
    }

    private void OnDisconnected(RpcException e)
    {
        if (_disconnectedSince is null && !isQuiet)
        {
            var retryPeriod = call.Timeout is { } timeout ? $"for {DurationText.Format(timeout)}" : "until Ctrl-C";
            var reason = ConnectionFailure.Is(e) ? "lost the connection to the daemon" : e.Status.Detail;
            Report.Note(call.Terminal, $"the watch was interrupted ({reason}); retrying {retryPeriod}.");
        }

        _lastFailure = e;
        _disconnectedSince ??= call.Terminal.Clock.GetTimestamp();
    }
}
