using Pryv.Consensus;
using Pryvd.Model;
using Pryvd.Store;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Store;

/// <summary>
/// M3, invariants 2 to 5: rows are written to disk after their entries become visible, and readers cannot tell the difference.
/// </summary>
public sealed class WriteBehindTests : IDisposable
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(30);
    private static readonly StoreOptions Slow = new() { ReplyRetentionEntries = 40, MaxWriteDelay = TimeSpan.FromDays(1) };

    private readonly Folder folder = new();

    public void Dispose() => folder.Dispose();

    [Theory]
    [Trait("Length", "Slow")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void The_log_repairs_a_crash_at_any_step(int seed)
    {
        var log = RandomLog.Generate(seed, 300);
        var random = new Random(seed);
        var crashes = 0;
        var options = Slow with
        {
            CheckpointBytes = 20_000,
            AfterWrite = _ =>
            {
                using var crashed = folder.Copy();
                CatchUp(crashed, log);
                crashes++;
            },
        };
        using var store = StateStore.Open(folder.Path, options);
        for (var done = 0; done < log.Count; )
        {
            var count = Math.Min(random.Next(1, 40), log.Count - done);
            store.ApplyBatch(log.GetRange(done, count));
            done += count;
            if (random.Next(3) == 0)
            {
                store.Flush();
            }
        }

        store.Checkpoint();
        Assert.InRange(crashes, 10, int.MaxValue);
        Assert.Equal(ExpectedDigest(log), store.Digest);
        Assert.Equal(store.Digest, store.RecomputeDigest());
    }

    [Fact]
    public void Many_small_transactions_keep_the_write_ahead_log_near_its_limit()
    {
        const int limit = 1 << 20;
        using var store = StateStore.Open(folder.Path, Slow with { CheckpointBytes = limit });
        var sizes = new List<long>();
        foreach (var entry in RandomLog.Generate(seed: 6, 300))
        {
            store.ApplyBatch([entry]);
            store.Flush();
            sizes.Add(new DirectoryInfo(folder.Path).GetFiles("state-*.db-wal").Sum(file => file.Length));
        }

        Assert.InRange(sizes.Max(), limit, limit * 5 / 4);
    }

    [Theory]
    [InlineData(4)]
    [InlineData(5)]
    public void Flushes_at_any_point_change_no_row_and_no_reply(int seed)
    {
        var log = RandomLog.Generate(seed, 400);
        using var once = new Folder();
        using var unflushed = StateStore.Open(once.Path, Slow);
        using var store = StateStore.Open(folder.Path, Slow);
        var random = new Random(seed);
        foreach (var entry in log)
        {
            Assert.Equal(unflushed.ApplyBatch([entry]).Replies, store.ApplyBatch([entry]).Replies);
            if (random.Next(4) == 0)
            {
                store.Flush();
            }
        }

        Assert.Equal(unflushed.Digest, store.Digest);
        Assert.Equal(store.Digest, store.RecomputeDigest());
    }

    [Fact]
    public void Pending_rows_can_be_read()
    {
        var written = 0;
        using var store = Filled(Slow with { AfterWrite = _ => written++ });
        var view = store.Read();
        Assert.Equal(
            ["3", "2"],
            Enumerable.Reverse(view.EventsAfter(EventPosition.Zero, "var/", 10).Events).Take(2).Select(item => item.New)
        );
        Assert.Equal(["2", "3"], view.NewestEvents("var/", 2).Events.Select(item => item.New));
        Assert.Equal(5, view.EventsAfter(EventPosition.Zero, "", 10).Events.Count);
        Assert.Equal(0, written);

        Assert.Equal(["3", "2", "1"], view.VarHistory(new VarName(VarScope.Cluster, "k")).Select(item => item.Json));
        Assert.NotEqual(0, written);
    }

    [Fact]
    public void Events_on_disk_and_in_memory_form_one_sequence()
    {
        using var store = Filled(Slow);
        var collected = new List<Event>();
        for (var index = 5; index < 60; index++)
        {
            store.ApplyBatch([Make.Entry(index, Make.Set("cluster", "k", $"{index}"))]);
            if (index % 7 == 0)
            {
                store.Flush();
            }

            var view = store.Read();
            collected.AddRange(
                view.EventsAfter(collected.Count == 0 ? EventPosition.Zero : collected[^1].Position, "", index % 3).Events
            );
            Assert.Equal(index + 1, view.NewestEvents("", 1_000).Events.Count);
        }

        collected.AddRange(store.Read().EventsAfter(collected[^1].Position, "", 1_000).Events);
        Assert.Equal(store.Read().EventsAfter(EventPosition.Zero, "", 1_000).Events, collected);
        Assert.Equal([1, .. Enumerable.Range(1, 59)], collected.Select(item => (int)item.Position.Index.Value));
    }

    [Fact]
    public void A_page_that_ends_within_an_entry_can_be_resumed_after_a_flush()
    {
        using var store = StateStore.Open(folder.Path, Slow);
        store.ApplyBatch([Make.Entry(1, Make.Bootstrap())]);
        var first = store.Read().EventsAfter(EventPosition.Zero, "", 1);
        store.Flush();
        store.ApplyBatch([Make.Entry(2, Make.Set("cluster", "k", "1"))]);
        Assert.Equal(
            ["1:1:2", "1:2:1"],
            store.Read().EventsAfter(first.Next, "", 10).Events.Select(item => item.Position.ToString())
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_request_is_applied_once_wherever_its_reply_is(bool onDisk)
    {
        using var store = Filled(Slow);
        var command = Make.Set("cluster", "once", "1").With(Make.RequestId(1), 4);
        var first = store.ApplyBatch([Make.Entry(5, command)]).Replies[0];
        for (var index = 6; index < 9; index++)
        {
            if (onDisk)
            {
                store.Flush();
            }

            Assert.Equal(first, store.ApplyBatch([Make.Entry(index, command)]).Replies[0]);
            store.ApplyBatch([Make.Entry(++index, Make.Set("cluster", "k", "1"))]);
        }
    }

    [Fact]
    public async Task Applying_blocks_while_the_disk_is_too_far_behind()
    {
        using var written = new SemaphoreSlim(0);
        using var started = new SemaphoreSlim(0);
        var options = Slow with { MaxPendingBytes = 1, AfterWrite = BlockWrite };
        using var store = StateStore.Open(folder.Path, options);
        store.ApplyBatch([Make.Entry(1, Make.Bootstrap())]);
        Assert.True(await started.WaitAsync(Deadline));
        var applying = Task.Run(() =>
        {
            for (var index = 2; index < 6; index++)
            {
                store.ApplyBatch([Make.Entry(index, Make.Set("cluster", "k", $"{index}"))]);
            }
        });
        Assert.True(SpinWait.SpinUntil(() => store.Applied >= new LogIndex(2), Deadline));
        Assert.False(applying.IsCompleted);
        Assert.InRange(store.Applied.Value, 2, 3);

        written.Release(100);
        await applying.WaitAsync(Deadline);
        Assert.Equal(new LogIndex(5), store.Digest.Index);

        void BlockWrite(WriteStep step)
        {
            if (step == WriteStep.Started)
            {
                started.Release();
                written.Wait(Deadline);
            }
        }
    }

    [Fact]
    public async Task A_failed_write_fails_the_store()
    {
        using var store = Filled(Slow with { AfterWrite = _ => throw new IOException("the disk is gone") });
        Assert.Contains("the disk is gone", Assert.Throws<StoreException>(store.Flush).Message);
        Assert.Contains("the disk is gone", (await store.Failed.WaitAsync(Deadline)).Message);
        Assert.Throws<StoreException>(() => store.Read());
        Assert.Throws<StoreException>(() => store.ApplyBatch([Make.Entry(5, Make.Set("cluster", "k", "4"))]));
    }

    [Fact]
    public void Rows_do_not_wait_for_ever()
    {
        using var committed = new ManualResetEventSlim();
        using var store = Filled(
            new StoreOptions
            {
                MaxWriteDelay = TimeSpan.FromMilliseconds(1),
                AfterWrite = step => SignalOnCommit(committed, step),
            }
        );
        Assert.True(committed.Wait(Deadline));
    }

    [Fact]
    [Trait("Length", "Slow")]
    public void Rows_do_not_wait_for_others_when_none_come()
    {
        using var committed = new ManualResetEventSlim();
        using var store = Filled(
            new StoreOptions
            {
                MaxWriteDelay = Deadline + TimeSpan.FromSeconds(1),
                AfterWrite = step => SignalOnCommit(committed, step),
            }
        );
        Assert.True(committed.Wait(Deadline));
    }

    [Fact]
    public async Task A_flush_does_not_wait_for_abandoned_rows()
    {
        using var started = new ManualResetEventSlim();
        using var written = new ManualResetEventSlim();
        var pending = new WriteBehind(
            LogIndex.Zero,
            Slow,
            _ =>
            {
                started.Set();
                return written.Wait(Deadline);
            },
            failure => throw failure
        );
        pending.Add(null, At(1));
        var inProgress = Task.Run(() => pending.Flush(waitIfDiskFull: true));
        Assert.True(started.Wait(Deadline));
        pending.Add(null, At(2));
        var waiting = Task.Run(() => pending.Flush(waitIfDiskFull: true));
        var abandoning = Task.Run(pending.Abandon);
        await waiting.WaitAsync(Deadline);

        written.Set();
        await abandoning.WaitAsync(Deadline);
        await inProgress.WaitAsync(Deadline);
        await Task.Run(() => pending.Flush(waitIfDiskFull: true)).WaitAsync(Deadline);
    }

    /// <summary>The log still has all these entries, so the node does not need to stop.</summary>
    [Fact]
    public async Task Rows_wait_while_the_disk_is_full_and_are_written_when_space_is_freed()
    {
        var (isFull, written) = (true, new List<long>());
        using var pending = new WriteBehind(LogIndex.Zero, new StoreOptions { MaxPendingBytes = 1 }, Write, failure =>
            throw failure
        );
        pending.Add(null, At(1));
        await Task.Run(() => Assert.Throws<TimeoutException>(() => pending.Flush(waitIfDiskFull: false))).WaitAsync(Deadline);
        Assert.False(pending.TryFlush());
        Volatile.Write(ref isFull, false);
        await Task.Run(() => pending.Flush(waitIfDiskFull: true)).WaitAsync(Deadline);
        Assert.Equal([1], written);

        bool Write(PendingRows rows)
        {
            if (!Volatile.Read(ref isFull))
            {
                written.Add(rows.StoreProgress!.Position.Index.Value);
            }

            return !Volatile.Read(ref isFull);
        }
    }

    [Fact]
    public async Task A_node_stops_although_its_disk_is_full()
    {
        var pending = new WriteBehind(
            LogIndex.Zero,
            new StoreOptions { MaxPendingBytes = 1 },
            _ => false,
            failure => throw failure
        );
        pending.Add(null, At(1));
        await Task.Run(() => Assert.Throws<TimeoutException>(() => pending.Flush(waitIfDiskFull: false))).WaitAsync(Deadline);
        var applying = Task.Run(() => Enumerable.Range(2, 5).ToList().ForEach(index => pending.Add(null, At(index))));
        pending.StopWaitingForSpace();
        await applying.WaitAsync(Deadline);
        await Task.Run(pending.Dispose).WaitAsync(Deadline);
    }

    private static StoreProgress At(int index) =>
        StoreProgress.None with
        {
            Position = new LogPosition(new LogIndex(index), new Term(1)),
        };

    private static void SignalOnCommit(ManualResetEventSlim committed, WriteStep step)
    {
        if (step == WriteStep.Committed)
        {
            committed.Set();
        }
    }

    private static void CatchUp(Folder crashed, List<Entry> log)
    {
        using var again = StateStore.Open(crashed.Path, Slow);
        again.ApplyBatch(log[(int)again.Applied.Value..]);
        Assert.Equal(ExpectedDigest(log), again.Digest);
        Assert.Equal(again.Digest, again.RecomputeDigest());
    }

    private static StateDigest ExpectedDigest(List<Entry> log)
    {
        using var folder = new Folder();
        using var store = StateStore.Open(folder.Path, Slow);
        store.ApplyBatch(log);
        return store.Digest;
    }

    private StateStore Filled(StoreOptions options)
    {
        var store = StateStore.Open(folder.Path, options);
        store.ApplyBatch([
            Make.Entry(1, Make.Bootstrap()),
            .. Enumerable.Range(2, 3).Select(index => Make.Entry(index, Make.Set("cluster", "k", $"{index - 1}"))),
        ]);
        return store;
    }
}
