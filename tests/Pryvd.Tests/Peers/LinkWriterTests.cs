using System.Buffers;
using System.Threading.Channels;
using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Wire;
using Pryvd.Peers.Links;

namespace Pryvd.Tests.Peers;

/// <summary>Invariant 10: a full connection blocks no caller, and messages are written in order.</summary>
public sealed class LinkWriterTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(20);
    private readonly Channel<Message> _waiting = Channel.CreateUnbounded<Message>();

    [Fact]
    public async Task Concurrent_writers_send_every_message_once_and_in_order_even_on_a_slow_connection()
    {
        using var stream = new SlowStream(new Random(7));
        var writer = new LinkWriter<Message>(stream, _waiting.Reader, (to, message) =>
            LinkRecords.Write(to, MessageCodec.Encode(message).Span)
        );
        var gate = new Lock();
        var next = 0L;
        var threads = Enumerable
            .Range(0, 4)
            .Select(_ =>
                Task.Run(() =>
                {
                    for (var i = 0; i < 500; i++)
                    {
                        lock (gate)
                        {
                            _waiting.Writer.TryWrite(MessageOf(next++));
                        }

                        writer.Pump();
                    }
                })
            )
            .ToArray();
        await Task.WhenAll(threads).WaitAsync(TestTimeout);
        await stream.ReachedAsync(2000, TestTimeout);

        Assert.Equal(Enumerable.Range(0, 2000).Select(i => (long)i), stream.Ids());
    }

    [Fact]
    public async Task A_broken_connection_is_reported_once_and_gets_no_more_writes()
    {
        using var stream = new SlowStream(new Random(1)) { Breaks = true };
        var writer = new LinkWriter<Message>(stream, _waiting.Reader, (to, message) =>
            LinkRecords.Write(to, MessageCodec.Encode(message).Span)
        );
        _waiting.Writer.TryWrite(MessageOf(1));
        writer.Pump();

        await Assert.ThrowsAsync<IOException>(() => writer.Broken.WaitAsync(TestTimeout));
        _waiting.Writer.TryWrite(MessageOf(2));
        writer.Pump();
        Assert.Equal(1, stream.Writes);
    }

    private static Message MessageOf(long id) => new Message.ReadIndex(new MemberId(1), new MemberId(2), new Term(3), id);

    /// <summary>Completes about one write in three synchronously, and the others later on another thread.</summary>
    private sealed class SlowStream(Random random) : MemoryStream
    {
        private readonly Lock _gate = new();
        private readonly TaskCompletionSource _all = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _isWriting;
        private int _count = int.MaxValue;

        public bool Breaks { get; init; }

        public int Writes { get; private set; }

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            Assert.Equal(0, Interlocked.Exchange(ref _isWriting, 1));
            Writes++;
            if (random.Next(3) > 0)
            {
                await Task.Yield();
            }

            if (Breaks)
            {
                throw new IOException("the connection is gone");
            }

            lock (_gate)
            {
                Write(buffer.Span);
            }

            Interlocked.Exchange(ref _isWriting, 0);
            if (Ids().Count >= Volatile.Read(ref _count))
            {
                _all.TrySetResult();
            }
        }

        public Task ReachedAsync(int count, TimeSpan timeout)
        {
            Volatile.Write(ref _count, count);
            if (Ids().Count >= count)
            {
                _all.TrySetResult();
            }

            return _all.Task.WaitAsync(timeout);
        }

        public IReadOnlyList<long> Ids()
        {
            lock (_gate)
            {
                var written = new ReadOnlySequence<byte>(ToArray());
                var ids = new List<long>();
                while (LinkRecords.TryRead(ref written, 1024, out var record))
                {
                    ids.Add(((Message.ReadIndex)MessageCodec.Decode(record.ToArray())).Id);
                }

                return ids;
            }
        }
    }
}
