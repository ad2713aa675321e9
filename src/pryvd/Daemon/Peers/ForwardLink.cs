using System.Buffers;
using System.Collections.Concurrent;
using System.Threading.Channels;
using Grpc.Core;
using Pryv.Consensus.Runner;
using Pryv.Internal.V1;
using Pryvd.Peers.Links;

namespace Pryvd.Peers;

/// <summary>
/// Forwards calls to one node over one connection. If the connection breaks, all pending calls fail, and their callers retry with
/// the same request id.
/// </summary>
internal sealed class ForwardLink : IDisposable
{
    private const int MaxWaiting = 16 * 1024;
    private const int MaxCallBytes = 6 * 1024 * 1024;
    private const int ReadBytes = 16 * 1024;

    /// <summary>How often call deadlines are checked. This determines the precision of call timeouts.</summary>
    private static readonly TimeSpan DeadlineCheckInterval = TimeSpan.FromMilliseconds(20);

    private readonly Channel<ForwardCall> _queue = Channel.CreateBounded<ForwardCall>(MaxWaiting);
    private readonly ConcurrentDictionary<long, WaitingCall> _waiting = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly Timer _deadlineTimer;
    private readonly Action _pump;
    private LinkWriter<ForwardCall>? _writer;
    private long _id;
    private int _isWatching;
    private RpcException? _broken;

    /// <param name="dial">Opens the connection. Calls are queued until it is open.</param>
    public ForwardLink(Func<CancellationToken, Task<OpenLink>> dial)
    {
        _deadlineTimer = new Timer(
            static link => ((ForwardLink)link!).CheckDeadlines(),
            this,
            Timeout.Infinite,
            Timeout.Infinite
        );
        _pump = () => Volatile.Read(ref _writer)?.Pump();
        _ = RunAsync(dial);
    }

    /// <summary>Whether the link has closed and must be replaced.</summary>
    public bool IsBroken => Volatile.Read(ref _broken) is not null;

    /// <inheritdoc cref="ForwardLinks.CallAsync"/>
    public Task<ForwardReply> CallAsync(ForwardRequest request, CallDeadline deadline)
    {
        if (request.CalculateSize() > MaxCallBytes)
        {
            throw new RpcException(
                new Status(
                    StatusCode.InvalidArgument,
                    $"The request is too large to be forwarded to the leader; the limit is {MaxCallBytes} bytes."
                )
            );
        }

        var id = Interlocked.Increment(ref _id);
        var call = new WaitingCall(deadline);
        _waiting[id] = call;
        if (!_queue.Writer.TryWrite(new ForwardCall { Id = id, Request = request }))
        {
            Fail(
                id,
                _broken ?? new RpcException(new Status(StatusCode.Unavailable, "too many calls are waiting for the leader"))
            );
        }
        else if (Volatile.Read(ref _broken) is { } broken)
        {
            Fail(id, broken);
        }
        else
        {
            Batch.AtEnd(_pump);
            ScheduleDeadlineCheck();
        }

        return call.Task;
    }

    public void Dispose() =>
        Break(new RpcException(new Status(StatusCode.Unavailable, "the connection to the leader was closed")));

    private async Task RunAsync(Func<CancellationToken, Task<OpenLink>> dial)
    {
        try
        {
            var link = await dial(_stop.Token);
            await using var stream = link.Stream;
            var writer = new LinkWriter<ForwardCall>(stream, _queue.Reader, LinkRecords.Write);
            Volatile.Write(ref _writer, writer);
            await link.RunAsync(
                writer,
                LinkRecords.ReaderOf(stream, ReadBytes),
                PeerProtocol.MaxMessageBytes,
                HandleReply,
                _stop.Token
            );
        }
        catch (RpcException failure)
        {
            Break(failure);
        }
        catch (Exception failure)
        {
            // Mark the connection as broken on any failure. A new connection may succeed.
            Break(new RpcException(new Status(StatusCode.Unavailable, failure.Message)));
        }
    }

    /// <exception cref="RpcException">The leader has rejected the link.</exception>
    private void HandleReply(ReadOnlySequence<byte> record)
    {
        var answer = ForwardAnswer.Parser.ParseFrom(record);
        var reply = answer.Reply ?? new ForwardReply();
        if (answer.Id == 0)
        {
            throw new RpcException(new Status((StatusCode)reply.Status, reply.Message));
        }

        if (_waiting.TryRemove(answer.Id, out var call))
        {
            call.TrySetResult(reply);
        }
    }

    /// <summary>
    /// Starts the shared timer that checks the deadlines of all pending calls. The timer runs only while calls are pending.
    /// </summary>
    private void ScheduleDeadlineCheck()
    {
        if (Volatile.Read(ref _isWatching) == 0 && Interlocked.Exchange(ref _isWatching, 1) == 0)
        {
            _deadlineTimer.Change(DeadlineCheckInterval, Timeout.InfiniteTimeSpan);
        }
    }

    private void CheckDeadlines()
    {
        Volatile.Write(ref _isWatching, 0);
        var now = Environment.TickCount64;
        foreach (var (id, call) in _waiting)
        {
            if (call.CheckDeadline(now) is { } failure)
            {
                Fail(id, failure);
            }
        }

        if (!_waiting.IsEmpty)
        {
            ScheduleDeadlineCheck();
        }
    }

    private void Break(RpcException failure)
    {
        if (Interlocked.CompareExchange(ref _broken, failure, null) is not null)
        {
            return;
        }

        _queue.Writer.TryComplete();
        _stop.Cancel();
        _deadlineTimer.Dispose();

        // Fail the pending calls on another thread. Their continuations may need a lock that this thread holds.
        ThreadPool.UnsafeQueueUserWorkItem(
            static link => link.link.FailAll(link.failure),
            (link: this, failure),
            preferLocal: false
        );
    }

    private void FailAll(RpcException failure)
    {
        foreach (var id in _waiting.Keys)
        {
            Fail(id, failure);
        }
    }

    private void Fail(long id, Exception failure)
    {
        if (_waiting.TryRemove(id, out var call))
        {
            call.TrySetException(failure);
        }
    }

    private sealed class WaitingCall(CallDeadline deadline) : TaskCompletionSource<ForwardReply>
    {
        private long _leaderChangedAt;

        /// <summary>Returns the exception to fail the call with, or null while the reply can still arrive in time.</summary>
        /// <param name="now">The current time in milliseconds.</param>
        public Exception? CheckDeadline(long now)
        {
            if (deadline.Cancel.IsCancellationRequested)
            {
                return new OperationCanceledException(deadline.Cancel);
            }

            if (now >= deadline.Until)
            {
                return new TimeoutException("the leader did not answer in time");
            }

            if (_leaderChangedAt == 0 && deadline.LeaderChanged.IsCompleted)
            {
                _leaderChangedAt = now;
            }

            return _leaderChangedAt > 0 && now - _leaderChangedAt >= CallDeadline.Grace.TotalMilliseconds
                ? new RpcException(new Status(StatusCode.Unavailable, "the leader has changed"))
                : null;
        }
    }
}
