using Pryvd.Mirror.Control;
using Pryvd.Mirror.Receiver;
using Pryvd.Mirror.Sender;
using Pryvd.Mirror.Wire;

namespace Pryvd.Tests.Mirror;

/// <summary>Uploads and a database share a simulated link, in steps of one millisecond.</summary>
public sealed class SlowStandbyTests
{
    private const int WriteBytes = 256 << 10;

    [Theory]
    [InlineData(20, 2, 600)]
    [InlineData(100, 2, 150)]
    [InlineData(100, 8, 300)]
    [InlineData(1_000, 2, 100)]
    [InlineData(10_000, 1, 100)]
    public void Uploads_fill_the_link_while_commits_stay_quick_and_in_sync(int megabits, int uploads, int maxCommitMs)
    {
        var link = new SimulatedLink(uploads) { BytesPerMs = megabits * 125 };

        link.Run(milliseconds: 20_000);

        Assert.Null(link.LeftSyncAtMs);
        Assert.InRange(link.MaxCommitMs, 1, maxCommitMs);
        Assert.InRange(link.Received, 0.9 * 20_000 * link.BytesPerMs, double.MaxValue);
    }

    [Theory]
    [InlineData(5, 15)]
    [InlineData(25, 50)]
    public void A_reply_behind_the_gate_waits_little_for_an_upload_that_fills_the_link(int roundTripMs, int maxReplyMs)
    {
        var link = new SimulatedLink(uploads: 1, roundTripMs) { BytesPerMs = 125_000, HoldsReplies = true };

        link.Run(milliseconds: 20_000);

        Assert.InRange(link.MaxCommitMs, 1, maxReplyMs);
        Assert.InRange(link.Received, 0.9 * 20_000 * link.BytesPerMs, double.MaxValue);
    }

    [Fact]
    public void Many_uploads_that_queue_for_seconds_do_not_end_the_protection()
    {
        var link = new SimulatedLink(uploads: 100) { BytesPerMs = 12_500 };

        link.Run(milliseconds: 20_000);

        Assert.InRange(link.MaxCommitMs, 1_500, 3_000);
        Assert.Null(link.LeftSyncAtMs);
    }

    [Theory]
    [InlineData(0, 1_600)]
    [InlineData(1, 10_100)]
    public void A_standby_that_stops_or_barely_moves_leaves_sync(int bytesPerMs, int withinMs)
    {
        var link = new SimulatedLink(uploads: 2) { BytesPerMs = 12_500 };
        link.Run(milliseconds: 5_000);

        link.BytesPerMs = bytesPerMs;
        link.Run(withinMs);

        Assert.InRange(link.LeftSyncAtMs ?? 0, 5_000 + withinMs - 300, 5_000 + withinMs);
    }

    [Fact]
    public void The_backlog_follows_the_number_of_files_and_the_speed_of_the_disk()
    {
        var backlog = new Backlog();
        const long bytes = 10 << 20;
        Assert.InRange(backlog.TimeToApplyMs(bytes, files: 1), 0, Backlog.BatchMs);
        Assert.InRange(backlog.TimeToApplyMs(bytes, files: 100_000), Backlog.MaxMs, double.MaxValue);

        for (var batch = 0; batch < 10; batch++)
        {
            backlog.AddFiles(5_000);
            backlog.OnApplied(bytes, backlog.Files, elapsedMs: 4_000);
        }

        Assert.Equal(0, backlog.Files);
        Assert.InRange(backlog.TimeToApplyMs(2 * bytes, files: 10_000), 7_900, 8_100);
    }

    [Theory]
    [InlineData(80)]
    [InlineData(250)]
    public void A_distant_standby_stays_in_sync_and_uploads_fill_its_link(int roundTripMs)
    {
        var link = new SimulatedLink(uploads: 1, roundTripMs) { BytesPerMs = 20_000 };
        link.Run(milliseconds: 30_000);
        var before = link.Received;
        link.Run(milliseconds: 10_000);

        Assert.Null(link.LeftSyncAtMs);
        Assert.InRange((link.Received - before) / 10_000, 18_000, 20_000);
    }

    private sealed class SimulatedLink(int uploads, int roundTripMs = 5)
    {
        private readonly FlowControl _flow = new(stream: 1)
        {
            Record = new SyncRecord(Epoch: 1, Stream: 1, InSync: true),
            RoundTripMs = roundTripMs,
        };
        private readonly long[] _uploadPositions = new long[uploads];
        private readonly Queue<long> _acknowledgements = new(new long[roundTripMs]);
        private (long Position, long SinceMs) _commit;
        private long _nowMs;
        private long _end;

        public long BytesPerMs { get; set; }

        /// <summary>Whether a packet waits for each commit.</summary>
        public bool HoldsReplies { get; init; }

        public long Received { get; private set; }

        public long MaxCommitMs { get; private set; }

        public long? LeftSyncAtMs { get; private set; }

        public void Run(int milliseconds)
        {
            for (var end = _nowMs + milliseconds; _nowMs < end && LeftSyncAtMs is null; _nowMs++)
            {
                var acknowledged = _acknowledgements.Dequeue();
                _flow.OnAcknowledged(new Acknowledgement(acknowledged, acknowledged, ReceiverPhase.Ready), _nowMs);
                Commit();
                for (var upload = 0; upload < uploads; upload++)
                {
                    while (_flow.TryConfirm(WaitFor.Progress, _uploadPositions[upload], _nowMs))
                    {
                        _uploadPositions[upload] = Append(WriteBytes);
                    }
                }

                Received = Math.Min(_end, Received + BytesPerMs);
                _acknowledgements.Enqueue(Received);
                LeftSyncAtMs = _flow.NextRequest(_nowMs, isCallWaiting: true) is { InSync: false } ? _nowMs : null;
            }
        }

        private void Commit()
        {
            if (_flow.TryConfirm(WaitFor.Flush, _commit.Position, _nowMs))
            {
                MaxCommitMs = Math.Max(MaxCommitMs, _nowMs - _commit.SinceMs);
                _commit = (Append(8_192), _nowMs);
                _flow.RequestFlush(_commit.Position, _nowMs);
                if (HoldsReplies)
                {
                    _flow.OnPacketHeld(_nowMs);
                }
            }
        }

        private long Append(int bytes)
        {
            _flow.OnAppended(_end += bytes, _nowMs);
            return _end;
        }
    }
}
