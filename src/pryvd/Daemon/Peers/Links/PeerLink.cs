using System.Buffers;
using System.Threading.Channels;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus.Core;
using Pryv.Consensus.Wire;
using Pryv.Internal.V1;
using Pryvd.Model;

namespace Pryvd.Peers.Links;

/// <summary>
/// Sends messages to one member over one connection, in order. Messages are dropped if the bounded queue is full or the
/// connection breaks, and Raft resends them.
/// </summary>
internal sealed class PeerLink : IAsyncDisposable
{
    private static readonly TimeSpan StableAfter = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan InitialBackoff = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// Maximum delay between reconnection attempts. The delay is short because a restarted member cannot serve current data until
    /// it hears from the leader.
    /// </summary>
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// How long messages wait for an unreachable member. An old heartbeat would make it follow a leader that no longer leads.
    /// </summary>
    private static readonly TimeSpan MaxQueueTime = TimeSpan.FromSeconds(1);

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
    private volatile TaskCompletionSource _peerConnected = NewSignal();
    private volatile Connection? _connection;
    private volatile bool _wasStable;

    /// <summary>When the current series of connection attempts began, or null if the last attempt succeeded.</summary>
    private long? _dialingSince;

    public PeerLink(
        string node,
        Func<string, string> nameOf,
        Func<CancellationToken, Task<OpenLink>> dial,
        Func<OpenLink, LinkOpening> opening,
        PeerNotices notices,
        Action<LinkAnswer> answered,
        int capacity,
        TimeProvider clock,
        ILogger logger
    )
    {
        (_node, _nameOf, _dial, _opening, _notices, _answered, _clock, _logger) = (
            node,
            nameOf,
            dial,
            opening,
            notices,
            answered,
            clock,
            logger
        );
        _queue = Channel.CreateBounded<Message>(
            new BoundedChannelOptions(capacity) { FullMode = BoundedChannelFullMode.DropWrite }
        );
        _running = Task.Run(RunAsync);
    }

    /// <summary>
    /// Queues a message without blocking. If the connection is writable, the message is written before this method returns.
    /// </summary>
    public void Send(Message message)
    {
        _queue.Writer.TryWrite(message);
        if (_connection is not var (writer, heartbeat, _))
        {
            return;
        }

        if (!heartbeat.OnSend(_clock.GetTimestamp()))
        {
            writer.Break(
                new IOException(
                    $"the node has not acknowledged any message for {LinkHeartbeat.AckTimeout.TotalSeconds:F0} s; it may be frozen"
                )
            );
            return;
        }

        writer.Pump();
    }

    public bool IsOpen => _connection is not null;

    /// <summary>Zero while the connection is closed.</summary>
    public TimeSpan RoundTrip => _connection?.Link.ReadRoundTrip() ?? TimeSpan.Zero;

    /// <inheritdoc cref="OpenLink.ReadMinRoundTrip"/>
    internal TimeSpan MinRoundTrip => _connection?.Link.ReadMinRoundTrip() ?? TimeSpan.Zero;

    /// <summary>
    /// Reconnects without waiting for the rest of the backoff delay. Called when the peer has connected to this node, which shows
    /// that the peer is reachable again.
    /// </summary>
    public void OnPeerConnected() => _peerConnected.TrySetResult();

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        var backoff = InitialBackoff;
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await WaitForMessageAsync();
                await StreamAsync();
            }
            catch (Exception failure)
            {
                Report(failure);
                DropOldMessages();
            }

            (backoff, _wasStable) = (_wasStable ? InitialBackoff : backoff, false);
            if (!_stop.IsCancellationRequested)
            {
                var wasInterrupted = await BackOffAsync(backoff);
                var doubled = Backoff.Next(backoff, MaxBackoff);
                backoff = wasInterrupted ? InitialBackoff : doubled;
            }
        }
    }

    private async Task WaitForMessageAsync()
    {
        if (_dialingSince is null)
        {
            await _queue.Reader.WaitToReadAsync(_stop.Token);
            _dialingSince = _clock.GetTimestamp();
        }
    }

    private void DropOldMessages()
    {
        if (_dialingSince is { } since && _clock.GetElapsedTime(since) > MaxQueueTime)
        {
            for (var count = _queue.Reader.Count; count > 0; count--)
            {
                _queue.Reader.TryRead(out _);
            }
        }
    }

    /// <summary>Sends queued messages until the connection breaks or the peer rejects the connection.</summary>
    private async Task StreamAsync()
    {
        var link = await _dial(_stop.Token);
        _dialingSince = null;
        await using var stream = link.Stream;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, link.Superseded);
        var connection = new Connection(
            new LinkWriter<Message>(stream, _queue.Reader, NewMessageWriter()),
            new LinkHeartbeat(_clock.GetTimestamp()),
            link
        );
        var markingStable = MarkStableAsync(ended.Token);
        try
        {
            await stream.WriteAsync(LinkRecords.Encode(_opening(link)), ended.Token);
            _connection = connection;
            await link.RunAsync(
                connection.Writer,
                LinkRecords.ReaderOf(stream, bufferBytes: 256),
                LinkRecords.MaxAnswerBytes,
                record => HandleReply(record, connection.Heartbeat),
                _stop.Token
            );
        }
        catch (OperationCanceledException) when (link.Superseded.IsCancellationRequested)
        {
            // The certificate has changed, so this connection is closed and a new one is opened.
        }
        finally
        {
            _connection = null;
            await ended.CancelAsync();
            await markingStable;
        }
    }

    /// <summary>
    /// Marks the connection as stable once it has stayed open for a second. That is long enough, because a peer that rejects a
    /// connection does so immediately.
    /// </summary>
    private async Task MarkStableAsync(CancellationToken ended)
    {
        await Task.WhenAny(Task.Delay(StableAfter, _clock, ended));
        if (!ended.IsCancellationRequested)
        {
            _wasStable = true;
            _notices.Clear(_node);
        }
    }

    /// <exception cref="RpcException">The other side has rejected the link.</exception>
    private void HandleReply(ReadOnlySequence<byte> record, LinkHeartbeat heartbeat)
    {
        var answer = LinkAnswer.Parser.ParseFrom(record);
        _answered(answer);
        if (answer.Status != (int)StatusCode.OK)
        {
            throw new RpcException(new Status((StatusCode)answer.Status, answer.Message));
        }

        heartbeat.OnAck(_clock.GetTimestamp());
    }

    private void Report(Exception failure)
    {
        if (_stop.IsCancellationRequested)
        {
            return;
        }

        var reason = failure is RpcException rpc ? rpc.Status.Detail : failure.Message;
        if (_notices.Record(_node, PeerNotice.From(failure, reason), _clock))
        {
            _logger.LogWarning("Cannot deliver to node {Node}: {Reason}", _nameOf(_node), reason);
        }
    }

    /// <summary>
    /// Waits before reconnecting, and returns whether an incoming connection from the peer ended the wait early. A minimum delay
    /// always applies, so that two nodes that reject each other do not reconnect in a tight loop.
    /// </summary>
    private async Task<bool> BackOffAsync(TimeSpan backoff)
    {
        using var done = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        await Task.WhenAny(Task.Delay(InitialBackoff, _clock, done.Token));
        var peerConnected = _peerConnected.Task;
        await Task.WhenAny(Task.Delay(backoff - InitialBackoff, _clock, done.Token), peerConnected);
        await done.CancelAsync();
        if (!peerConnected.IsCompleted)
        {
            return false;
        }

        _peerConnected = NewSignal();
        return true;
    }

    private static Action<IBufferWriter<byte>, Message> NewMessageWriter()
    {
        var memory = new BatchBuffer();
        return (to, message) => LinkRecords.Write(to, MessageCodec.Encode(message, memory.Next()).Span);
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private sealed record Connection(LinkWriter<Message> Writer, LinkHeartbeat Heartbeat, OpenLink Link);
}
