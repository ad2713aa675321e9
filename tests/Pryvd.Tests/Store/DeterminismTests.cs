using Google.Protobuf;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Store;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Store;

/// <summary>Invariant 4: the same log produces the same rows, regardless of batch boundaries and restarts.</summary>
public sealed class DeterminismTests
{
    private static readonly StoreOptions FewRequests = new() { ReplyRetentionEntries = 40, CheckpointBytes = 100_000 };

    [Theory]
    [Trait("Length", "Slow")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void The_same_log_gives_the_same_digest_in_any_batches_and_over_restarts(int seed)
    {
        var log = RandomLog.Generate(seed, 600);
        using var singleBatch = new Folder();
        using var batched = new Folder();
        using var store = StateStore.Open(singleBatch.Path, FewRequests);
        var replies = store.ApplyBatch(log).Replies;

        Assert.InRange(replies.Count(reply => reply?.Code == "ok"), log.Count / 4, log.Count * 3 / 4);
        var random = new Random(seed);
        for (var done = 0; done < log.Count; )
        {
            using var other = StateStore.Open(batched.Path, FewRequests);
            for (var batch = 0; batch < 5 && done < log.Count; batch++)
            {
                var count = Math.Min(random.Next(1, 20), log.Count - done);
                Assert.Equal(replies.Skip(done).Take(count), other.ApplyBatch(log.GetRange(done, count)).Replies);
                done += count;
            }
        }

        using var again = StateStore.Open(batched.Path, FewRequests);
        Assert.Equal(store.Digest, again.Digest);
        Assert.Equal(store.Digest, store.RecomputeDigest());
    }

    /// <summary>
    /// Rows to prune are read ahead from the disk, and nodes differ in how much they have flushed. Requests that arrive late must
    /// be merged into the rows already read.
    /// </summary>
    [Fact]
    [Trait("Length", "Slow")]
    public void Pruning_does_not_depend_on_how_much_has_been_flushed()
    {
        const int RetainedRequests = 5_000;
        var random = new Random(31);
        List<Entry> log = [Make.Entry(1, Make.Bootstrap()), Make.Entry(2, Make.Set("cluster", "pryvd.events.max_count", "6000"))];
        for (var index = 3; index <= 20_000; index++)
        {
            var late = random.Next(10) == 0 ? random.Next(RetainedRequests) : random.Next(50);
            log.Add(
                Make.Entry(
                    index,
                    Make.Set("cluster", $"k{random.Next(9)}", $"{index}").With(Make.RequestId(index), Math.Max(0, index - late))
                )
            );
        }

        StateDigest[] digests =
        [
            .. new[] { TimeSpan.Zero, TimeSpan.FromMilliseconds(20), TimeSpan.FromDays(1) }.Select(DigestOf),
        ];
        Assert.Equal(digests[0], digests[1]);
        Assert.Equal(digests[0], digests[2]);

        StateDigest DigestOf(TimeSpan pending)
        {
            using var folder = new Folder();
            using var store = StateStore.Open(
                folder.Path,
                new StoreOptions { ReplyRetentionEntries = RetainedRequests, MaxWriteDelay = pending }
            );
            foreach (var batch in log.Chunk(100))
            {
                store.ApplyBatch(batch);
            }

            return store.Digest;
        }
    }

    /// <summary>
    /// The counters of variables decide which commands are refused, so they must not depend on whether a node has restarted.
    /// </summary>
    [Theory]
    [InlineData(21)]
    [InlineData(22)]
    public void Variables_and_their_counters_are_unchanged_after_a_restart(int seed)
    {
        var random = new Random(seed);
        string[] scopes = ["cluster", "node/a", "node/a-b", "group/a", "component/z"];
        using var folder = new Folder();
        var store = StateStore.Open(folder.Path);
        store.ApplyBatch([
            Make.Entry(1, Make.Bootstrap()),
            .. Enumerable.Range(2, 4_000).Select(index => Make.Entry(index, Next())),
        ]);
        var before = store.Read().State.Vars;
        store.Dispose();
        using var again = StateStore.Open(folder.Path);
        var after = again.Read().State.Vars;

        Assert.InRange(before.DeletedCount, 100, 2_000);
        Assert.Equal((before.Count, before.Size, before.DeletedCount), (after.Count, after.Size, after.DeletedCount));
        Assert.Equal(before.OldestDeleted, after.OldestDeleted);
        Assert.Equal(before.All(), after.All());

        CommandEnvelope Next()
        {
            var (scope, key) = (scopes[random.Next(scopes.Length)], $"k{random.Next(600)}");
            return random.Next(4) switch
            {
                0 => Make.Delete(scope, key),
                1 => Make.Envelope(envelope =>
                    envelope.SetVars = new SetVars
                    {
                        Writes =
                        {
                            new VarWrite
                            {
                                Scope = scope,
                                Key = key,
                                Sealed = ByteString.CopyFrom(new byte[random.Next(1, 50)]),
                            },
                        },
                    }
                ),
                _ => Make.Set(scope, key, $"\"ä{new string('x', random.Next(300))}\""),
            };
        }
    }

    [Theory]
    [InlineData(11)]
    [InlineData(12)]
    public void The_store_does_what_a_dictionary_does(int seed)
    {
        var model = new MemoryRecords(FewRequests.ReplyRetentionEntries);
        using var folder = new Folder();
        using var store = StateStore.Open(folder.Path, FewRequests);
        foreach (var entry in RandomLog.Generate(seed, 300))
        {
            var reply = store.ApplyBatch([entry]).Replies[0];
            if (entry.Kind == EntryKind.Command)
            {
                Assert.Equal(model.Apply(Pryvd.Commands.EntryCommand.Decode(entry.Index, entry.Data.Span)), reply);
            }
        }

        // The next batch evicts flushed events from memory, where they still had values that the history has already pruned.
        store.Flush();
        store.ApplyBatch([]);
        var view = store.Read();
        Assert.Equal(model.Events, view.EventsAfter(Pryvd.Model.EventPosition.Zero, "", 1_000).Events);
        Assert.Equal(model.State.Vars.All(), view.State.Vars.All());
        Assert.Equal(model.State.Nodes.Active, view.State.Nodes.Active);
    }
}
