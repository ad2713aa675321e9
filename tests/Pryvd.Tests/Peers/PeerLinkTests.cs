using System.Buffers;
using System.Threading.Channels;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;
using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Wire;
using Pryv.Internal.V1;
using Pryvd.Peers;
using Pryvd.Peers.Links;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Peers;

/// <summary>M2: a restarted member depends on the leader's link reconnecting.</summary>
public sealed class PeerLinkTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(20);

    [Fact]
    public async Task The_backoff_ends_when_the_other_side_connects()
    {
        using var attempts = new SemaphoreSlim(0);
        Task<OpenLink> UnavailableAsync(CancellationToken cancel)
        {
            attempts.Release();
            throw new RpcException(new Status(StatusCode.Unavailable, "nobody answers there"));
        }

        var clock = new ShortDelayClock();
        await using var link = NewLink(UnavailableAsync, clock);
        link.Send(SomeMessage);
        await clock.LongDelayStarted.Task.WaitAsync(TestTimeout);
        while (attempts.Wait(0)) { }

        link.OnPeerConnected();

        Assert.True(await attempts.WaitAsync(TestTimeout), "the link still pauses");
    }

    [Fact]
    public async Task An_unexpected_exception_fails_one_attempt_but_not_the_link()
    {
        using var attempts = new SemaphoreSlim(0);
        Task<OpenLink> BrokenAsync(CancellationToken cancel)
        {
            attempts.Release();
            throw new ArgumentException("no such thing");
        }

        await using var link = NewLink(BrokenAsync, TimeProvider.System);
        link.Send(SomeMessage);

        Assert.True(await attempts.WaitAsync(TestTimeout) && await attempts.WaitAsync(TestTimeout), "it was tried once");
    }

    [Fact]
    public async Task A_new_connection_is_opened_when_the_certificate_is_renewed_or_the_peer_stops_acknowledging()
    {
        var (clock, pipes) = (new ShiftedClock(), Channel.CreateUnbounded<(SilentStream Stream, CancellationTokenSource Over)>());
        Task<OpenLink> DialAsync(CancellationToken cancel)
        {
            var opened = (new SilentStream(), new CancellationTokenSource());
            pipes.Writer.TryWrite(opened);
            return Task.FromResult(new OpenLink(opened.Item1, opened.Item2.Token));
        }

        await using var link = NewLink(DialAsync, clock);
        link.Send(SomeMessage);
        var first = await pipes.Reader.ReadAsync().AsTask().WaitAsync(TestTimeout);
        await first.Stream.Written.WaitAsync(TestTimeout);
        await first.Over.CancelAsync();
        var second = await NextAsync(TimeSpan.Zero);
        await second.Stream.Written.WaitAsync(TestTimeout);
        await NextAsync(LinkHeartbeat.AckTimeout);

        // A message that goes to the old connection is lost. Raft would resend it, so the test does too.
        async Task<(SilentStream Stream, CancellationTokenSource Over)> NextAsync(TimeSpan passing)
        {
            (SilentStream Stream, CancellationTokenSource Over) next = default;
            await Within.UntilAsync(() =>
            {
                clock.Passed += passing;
                link.Send(SomeMessage);
                return pipes.Reader.TryRead(out next);
            });
            return next;
        }
    }

    [Fact]
    public async Task A_member_that_returns_gets_no_message_from_the_start_of_its_outage()
    {
        var (clock, stream, attempts) = (new ShiftedClock(), new SilentStream(), 0);
        Task<OpenLink> DialAsync(CancellationToken cancel)
        {
            clock.Passed += TimeSpan.FromMinutes(1);
            return ++attempts == 1 ? throw new IOException("refused") : Task.FromResult(new OpenLink(stream, default));
        }

        await using var link = NewLink(DialAsync, clock);
        link.Send(SomeMessage);
        await Within.UntilAsync(() => link.IsOpen);
        var current = new Message.TimeoutNow(new MemberId(1), new MemberId(2), new Term(2));
        link.Send(current);

        var expected = new ArrayBufferWriter<byte>();
        LinkRecords.Write(expected, MessageCodec.Encode(current, new BatchBuffer().Next()).Span);
        Assert.Equal(expected.WrittenMemory.ToArray(), await stream.Written.WaitAsync(TestTimeout));
    }

    private static Message SomeMessage { get; } = new Message.TimeoutNow(new MemberId(1), new MemberId(2), new Term(1));

    private static PeerLink NewLink(Func<CancellationToken, Task<OpenLink>> dial, TimeProvider clock) =>
        new("other", id => id, dial, _ => new LinkOpening(), new PeerNotices(), _ => { }, 16, clock, NullLogger.Instance);

    /// <summary>A connection that accepts all writes and never responds.</summary>
    private sealed class SilentStream : MemoryStream
    {
        private readonly TaskCompletionSource<byte[]> _messages = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _writes;

        /// <summary>Completes when the first message after the opening has been written.</summary>
        public Task<byte[]> Written => _messages.Task;

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (++_writes == 2)
            {
                _messages.TrySetResult(buffer.ToArray());
            }

            return ValueTask.CompletedTask;
        }

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            await Task.Delay(Timeout.Infinite, cancellationToken);
            return 0;
        }
    }

    /// <summary>Delays of up to 20 ms elapse normally; longer delays never end.</summary>
    private sealed class ShortDelayClock : TimeProvider
    {
        public TaskCompletionSource LongDelayStarted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            if (dueTime > TimeSpan.FromMilliseconds(20))
            {
                LongDelayStarted.TrySetResult();
                dueTime = Timeout.InfiniteTimeSpan;
            }

            return System.CreateTimer(callback, state, dueTime, period);
        }
    }
}
