using Pryv.Consensus.Log;
using Simulation.Disk;
using static Pryv.Consensus.Tests.Log.LogFixture;

namespace Pryv.Consensus.Tests.Log;

/// <summary>Invariant 3: a disk that fails or refuses stops the log, and nothing that was acknowledged is lost by it.</summary>
public sealed class LogFaultTests
{
    private readonly LogFixture _fixture = new();

    private DurableLog Log => _fixture.Log;

    [Fact]
    public void After_a_failed_flush_every_call_throws_the_same()
    {
        _fixture.Write(null, Commands(1, 3, 1));
        Log.Append(null, Commands(4, 5, 1));
        _fixture.Disk.Faults.FailingFlush = 1;
        var failure = Assert.Throws<DiskException>(Log.Flush);
        Action[] calls =
        [
            Log.Flush,
            () => Log.Append(null, Commands(6, 6, 1)),
            () => Log.Append(State(2, 0), []),
            () => Log.CompactTo(new LogIndex(1)),
            () => Log.Reset(LogBase.Empty, State(2, 0)),
            () => Log.Rebase(Identity with { Epoch = Identity.Epoch.Next(), Member = Peer }, State(2, 0), default),
            () => Log.Read(new LogIndex(1), new LogIndex(1), 1),
        ];
        Assert.All(calls, call => Assert.Equal(failure.Message, Assert.Throws<DiskException>(call).Message));
        _fixture.Crash();
        Assert.Equal(Described(Commands(1, 3, 1)), _fixture.Entries());
    }

    [Fact]
    public void What_a_failed_flush_left_in_the_page_cache_is_written_again_on_open()
    {
        Log.Append(null, Commands(1, 3, 1));
        _fixture.Disk.Faults.FailingFlush = 1;
        Assert.Throws<DiskException>(Log.Flush);
        _fixture.Restart();
        Assert.Equal(Described(Commands(1, 3, 1)), _fixture.Entries());
        _fixture.Crash();
        Assert.Equal(Described(Commands(1, 3, 1)), _fixture.Entries());
    }

    /// <summary>The cut of a torn group is flushed in vain, the next start finds its zeroes in the page cache, and the next power cut brings its rest back.</summary>
    [Fact]
    public void What_is_left_of_a_torn_group_is_cut_again_where_the_first_cut_never_reached_the_disk()
    {
        var isLeft = 0;
        for (var seed = 0; seed < 100; seed++)
        {
            var fixture = new LogFixture(segmentBytes: 16_384, seed);
            fixture.Write(null, Commands(1, 3, 1));
            fixture.Log.Append(State(2, 0), Commands(4, 9, 2, bytes: 300));
            fixture.Disk.Crash();
            fixture.Disk.Faults.FailingFlush = 1 + (seed % 3);
            if (!Fails(fixture.Disk, fixture.Restart))
            {
                continue;
            }

            fixture.Restart();
            var last = fixture.Log.Last.Value;
            fixture.Write(State(3, 0));
            fixture.Crash();
            isLeft += last == 3 ? 1 : 0;
            Assert.Equal((last, State(3, 0)), (fixture.Log.Last.Value, fixture.Log.HardState));

            // Behind the end of a segment that others follow it harms as little.
            fixture.Write(null, Commands(last + 1, last + 60, 3, bytes: 500));
            fixture.Crash();
            Assert.Equal(last + 60, fixture.Log.Last.Value);
        }

        Assert.InRange(isLeft, 10, 100);
    }

    [Fact]
    public void A_short_write_stops_the_log_and_is_cut_on_open()
    {
        _fixture.Write(null, Commands(1, 3, 1));
        _fixture.Disk.Faults.ShortWrite = 1;
        Assert.Throws<DiskException>(() => Log.Append(null, Commands(4, 9, 1)));
        Assert.Throws<DiskException>(Log.Flush);
        _fixture.Restart();
        Assert.Equal(Described(Commands(1, 3, 1)), _fixture.Entries());
        _fixture.Write(null, Commands(4, 5, 1));
        _fixture.Crash();
        Assert.Equal(Described(Commands(1, 5, 1)), _fixture.Entries());
    }

    [Fact]
    public void A_full_disk_takes_no_more_and_the_log_goes_on_when_there_is_room()
    {
        _fixture.Disk.Faults.FreeBytes = 20_000;
        var written = WriteUntilRefused(_fixture);
        Assert.Contains(
            "no space left on device",
            Assert.Throws<NoRoomException>(() => Log.Append(null, [Command(written + 1, 1)])).Message,
            StringComparison.Ordinal
        );
        Assert.Equal(written, Log.Last.Value);

        _fixture.Disk.Faults.FreeBytes = long.MaxValue;
        _fixture.Write(null, Command(written + 1, 1));
        _fixture.Crash();
        Assert.Equal(Described(Commands(1, written + 1, 1)), _fixture.Entries());
    }

    [Fact]
    public void With_a_spare_segment_a_log_that_is_compacted_needs_no_free_space()
    {
        for (var seed = 0; seed < 20; seed++)
        {
            var fixture = new LogFixture(seed: seed, keepsSpare: true);
            fixture.Write(null, Commands(1, 10, 1));
            fixture.Disk.Faults.FreeBytes = 0;
            var last = 10L;
            for (var round = 0; round < 20; round++)
            {
                last = WriteUntilRefused(fixture);
                if (round % 3 == seed % 3)
                {
                    fixture.Crash();
                }

                fixture.Log.CompactTo(new LogIndex(last));
            }

            Assert.True(last > 200, $"only {last} entries were taken");
            fixture.Crash();
            Assert.Equal(Described(Commands(fixture.Log.First.Value, last, 1)), fixture.Entries());
        }
    }

    /// <summary>One after the other; returns the last one that was taken.</summary>
    private static long WriteUntilRefused(LogFixture fixture)
    {
        for (var index = fixture.Log.Last.Value + 1; index < 100_000; index++)
        {
            try
            {
                fixture.Write(null, Command(index, 1));
            }
            catch (NoRoomException)
            {
                return index - 1;
            }
        }

        throw new InvalidOperationException("the disk never got full");
    }

    [Theory]
    [MemberData(nameof(FlushesAndSeeds))]
    public void A_reset_that_is_interrupted_anywhere_leaves_the_old_log_or_the_new_one(int failingFlush, int seed)
    {
        var (fixture, before) = SomeSegments(seed);
        fixture.Disk.Faults.FailingFlush = failingFlush;
        var start = new LogPosition(new LogIndex(500), new Term(4));
        var interrupted = Fails(fixture.Disk, () => fixture.Log.Reset(new LogBase(start, default), State(4, 500)));
        fixture.Crash();
        var after = $"{start} {State(4, 500)} [] []";
        Assert.Contains(LogModel.Describe(fixture.Log), interrupted ? new[] { before, after } : [after]);
    }

    [Theory]
    [MemberData(nameof(FlushesAndSeeds))]
    public void A_rebase_that_is_interrupted_anywhere_leaves_the_old_identity_or_the_new_one(int failingFlush, int seed)
    {
        var (fixture, before) = SomeSegments(seed);
        fixture.Disk.Faults.FailingFlush = failingFlush;
        var recovered = new LogIdentity(Identity.Cluster, new MemberId(77), Identity.Epoch.Next());
        var interrupted = Fails(fixture.Disk, () => fixture.Log.Rebase(recovered, State(9, 30), "alone"u8.ToArray()));
        fixture.Crash();
        var isNew = fixture.Log.Identity == recovered;
        Assert.True(isNew || interrupted);
        Assert.Equal(isNew ? 61 : 60, fixture.Log.Last.Value);
        Assert.Equal(isNew ? 1 : 0, fixture.Log.Configurations.Count);
        Assert.True(isNew || LogModel.Describe(fixture.Log) == before);
    }

    [Theory]
    [MemberData(nameof(FlushesAndSeeds))]
    public void A_compaction_that_is_interrupted_anywhere_keeps_what_was_to_stay(int failingFlush, int seed)
    {
        var (fixture, _) = SomeSegments(seed);
        fixture.Disk.Faults.FailingFlush = failingFlush;
        Fails(fixture.Disk, () => fixture.Log.CompactTo(new LogIndex(30)));
        fixture.Crash();
        Assert.True(fixture.Log.First.Value <= 31);
        Assert.Equal(Described(Commands(fixture.Log.First.Value, 60, 1)), fixture.Entries());
    }

    [Fact]
    public void A_compaction_behind_a_cut_that_is_interrupted_between_two_deletes_is_finished_on_open()
    {
        for (var failingFlush = 1; failingFlush < 6; failingFlush++)
        {
            var (fixture, _) = SomeSegments(failingFlush);
            fixture.Write(null, Commands(31, 35, 2));
            fixture.Disk.Faults.FailingFlush = failingFlush;
            Fails(fixture.Disk, () => fixture.Log.CompactTo(new LogIndex(30)));
            fixture.Restart();
            Assert.Equal(
                Described([.. Commands(1, 30, 1), .. Commands(31, 35, 2)])
                    .TakeLast((int)(35 - fixture.Log.Base.Position.Index.Value)),
                fixture.Entries()
            );
        }
    }

    [Fact]
    public void A_crash_while_the_log_is_created_leaves_none_or_an_empty_one()
    {
        for (var seed = 0; seed < 20; seed++)
        {
            var disk = new SimDisk(seed);
            disk.Faults.FailingFlush = (seed % 4) + 1;
            Fails(disk, () => DurableLog.Create(disk, Identity, LogBase.Empty, default, LogOptions.Default));
            disk.Crash();
            using var log = DurableLog.Exists(disk)
                ? DurableLog.Open(disk, LogOptions.Default)
                : DurableLog.Create(disk, Identity, LogBase.Empty, default, LogOptions.Default);
            Assert.Equal(LogIndex.Zero, log.Last);
        }
    }

    public static TheoryData<int, int> FlushesAndSeeds()
    {
        var data = new TheoryData<int, int>();
        for (var flush = 0; flush <= 6; flush++)
        {
            for (var seed = 1; seed <= 5; seed++)
            {
                data.Add(flush, seed);
            }
        }

        return data;
    }

    private static (LogFixture Fixture, string Description) SomeSegments(int seed)
    {
        var fixture = new LogFixture(seed: seed);
        for (var i = 1; i <= 60; i++)
        {
            fixture.Write(State(1, i / 2), Command(i, 1));
        }

        return (fixture, LogModel.Describe(fixture.Log));
    }

    private static bool Fails(SimDisk disk, Action change)
    {
        try
        {
            change();
            return false;
        }
        catch (DiskException)
        {
            return true;
        }
        finally
        {
            disk.Faults.FailingFlush = 0;
        }
    }
}
