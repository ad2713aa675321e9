using System.Buffers;
using System.Threading.Channels;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus.Core;
using Pryv.Consensus.Wire;
using Pryv.Internal.V1;

namespace Pryvd.Peers.Links;

/// <summary>
/// Sends messages to one member over one connection, in order. Messages are dropped if the bounded queue is full or the
/// connection breaks, and Raft resends them.
/// </summary>
internal sealed class PeerLink : IAsyncDisposable
{
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// Short, because a returning member cannot give current answers until the leader's messages have reached it.
    /// </summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(200);

    private readonly Channel<Message> _queue;
    private readonly Func<CancellationToken, Task<OpenLink>> _dial;
    private readonly Func<OpenLink, LinkOpening> _opening;
    private readonly PeerNotices _notices;
    private readonly Action<LinkAnswer> _answered;
    private readonly string _node;
    private readonly Func<string, string> _nameOf;
    private readonly TimeProvider _clock;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;
    private volatile TaskCompletionSource _called = NewCall();
    private volatile Connection? _connection;
    private volatile bool _hasLasted;

    public PeerLink(
        string node, Func<string, string> nameOf, Func<CancellationToken, Task<OpenLink>> dial, Func<OpenLink, LinkOpening> opening, PeerNotices notices, Action<LinkAnswer> answered, int capacity, TimeProvider clock, ILogger logger)
    {
        (_node, _nameOf, _dial, _opening, _notices, _answered, _clock, _logger) = (node, nameOf, dial, opening, notices, answered, clock, logger);
        _queue = Channel.CreateBounded<Message>(new BoundedChannelOptions(capacity) { FullMode = BoundedChannelFullMode.DropWrite });
        _running = Task.Run(RunAsync);
    }

    /// <summary>Never blocks. If the connection is writable, the message has been written when this method returns.</summary>
    public void Send(Message message)
    {
        _queue.Writer.TryWrite(message);
        if (_connection is not var (writer, pulse))
        {
            return;
        }

        if (!pulse.Sent(_clock.GetTimestamp()))
        {
            writer.Break(new IOException($"the node has not acknowledged any message for {LinkPulse.Patience.TotalSeconds:F0} s; it may be frozen"));
            return;
        }

        writer.Pump();
    }

    public bool IsOpen => _connection is not null;

    /// <summary>Ends the current backoff, because the peer has connected to this node and so is back.</summary>
    public void Called() => _called.TrySetResult();

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        var pause = FirstPause;
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await WaitForMessageAsync();
                await StreamAsync();
            }
            catch (Exception failure)
            {
                // Any failure affects only this connection, and the next one may succeed.
                Report(failure);
            }

            (pause, _hasLasted) = (_hasLasted ? FirstPause : pause, false);
            if (!_stop.IsCancellationRequested)
            {
                var wasCalled = await PauseAsync(pause);
                var doubled = pause * 2 < LongestPause ? pause * 2 : LongestPause;
                pause = wasCalled ? FirstPause : doubled;
            }
        }
    }

    private async Task WaitForMessageAsync() => await _queue.Reader.WaitToReadAsync(_stop.Token);

    /// <summary>Sends until the connection breaks or the other side rejects it.</summary>
    private async Task StreamAsync()
    {
        var link = await _dial(_stop.Token);
        await using var stream = link.Stream;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, link.IsOver);
        var connection = new Connection(new LinkWriter<Message>(stream, _queue.Reader, NewMessageWriter()), new LinkPulse(_clock.GetTimestamp()));
        var lasting = LastAsync(ended.Token);
        try
        {
            await stream.WriteAsync(LinkRecords.Of(_opening(link)), ended.Token);
            _connection = connection;
            await link.UseAsync(connection.Writer, LinkRecords.ReaderOf(stream, bufferBytes: 256), LinkRecords.MaxAnswerBytes, record => Take(record, connection.Pulse), _stop.Token);
        }
        catch (OperationCanceledException) when (link.IsOver.IsCancellationRequested)
        {
            // A new connection replaces this one.
        }
        finally
        {
            _connection = null;
            await ended.CancelAsync();
            await lasting;
        }
    }

    /// <summary>A rejection comes immediately, so a connection that is still open after a second was accepted.</summary>
    private async Task LastAsync(CancellationToken ended)
    {
        await Task.WhenAny(Task.Delay(Moment, _clock, ended));
        if (!ended.IsCancellationRequested)
        {
            _hasLasted = true;
            _notices.Clear(_node);
        }
    }

    /// <exception cref="RpcException">The other side has rejected the link.</exception>
    private void Take(ReadOnlySequence<byte> record, LinkPulse pulse)
    {
        var answer = LinkAnswer.Parser.ParseFrom(record);
        _answered(answer);
        if (answer.Status != (int)StatusCode.OK)
        {
            throw new RpcException(new Status((StatusCode)answer.Status, answer.Message));
        }

        pulse.Answered(_clock.GetTimestamp());
    }

    private void Report(Exception failure)
    {
        if (_stop.IsCancellationRequested)
        {
            return;
        }

        var reason = failure is RpcException rpc ? rpc.Status.Detail : failure.Message;
        if (_notices.Put(_node, PeerNotice.Of(failure, reason), _clock))
        {
            _logger.LogWarning("Cannot deliver to node {Node}: {Reason}", _nameOf(_node), reason);
        }
    }

    /// <summary>
    /// Waits for the backoff and returns whether the peer's connection cut it short. The minimum is always waited, so that two
    /// nodes that reject each other do not reconnect in a tight loop.
    /// </summary>
    private async Task<bool> PauseAsync(TimeSpan pause)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        await Task.WhenAny(Task.Delay(FirstPause, _clock, over.Token));
        var called = _called.Task;
        await Task.WhenAny(Task.Delay(pause - FirstPause, _clock, over.Token), called);
        await over.CancelAsync();
        if (!called.IsCompleted)
        {
            return false;
        }

        _called = NewCall();
        return true;
    }

    private static Action<IBufferWriter<byte>, Message> NewMessageWriter()
    {
        var memory = new BatchBuffer();
        return (to, message) => LinkRecords.Write(to, MessageCodec.Encode(message, memory.Begin()).Span);
    }

    private static TaskCompletionSource NewCall() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private sealed record Connection(LinkWriter<Message> Writer, LinkPulse Pulse);
}
