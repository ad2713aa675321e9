using FsCheck;
using FsCheck.Fluent;
using Pryv.Consensus;
using Pryvd.Sessions.Observer;

namespace Pryvd.Tests.Sessions;

/// <summary>Compares the in-memory tail with a plain list of all entries.</summary>
public sealed class AppliedTailTests
{
    private const int MaxEntries = 8;
    private const int MaxBytes = 400;

    [Fact]
    public void A_read_returns_exactly_the_following_entries_or_nothing() =>
        Prop.ForAll(
                Gen.Choose(0, 60).ListOf().ToArbitrary(),
                Gen.Choose(0, 30).ToArbitrary(),
                Gen.Choose(0, 200).ToArbitrary(),
                (sizes, after, budget) =>
                {
                    var all = sizes
                        .Select((size, i) => new Entry(new(i + 1), new(1), EntryKind.Command, new byte[size]))
                        .ToList();
                    var tail = new AppliedTail(LogIndex.Zero, onlyWhileRead: false, MaxEntries, MaxBytes);
                    all.ForEach(e => tail.Add([e]));

                    var found = tail.TryRead(new(after), budget);

                    if (after >= all.Count)
                    {
                        return found is [];
                    }

                    return found is null
                        ? IsDropped(all, after)
                        : found.SequenceEqual(all.Skip(after).Take(found.Count)) && IsBounded(found, all.Count - after, budget);
                }
            )
            .Check(Config.QuickThrowOnFailure.WithMaxTest(2000));

    [Fact]
    public void A_snapshot_clears_the_tail_and_it_continues_from_there()
    {
        var tail = new AppliedTail(LogIndex.Zero, onlyWhileRead: false);
        tail.Add([Empty(1), Empty(2)]);
        tail.Clear(new(899));
        Assert.Null(tail.TryRead(new(2), 100));
        Assert.Empty(tail.TryRead(new(899), 100)!);

        tail.Add([Empty(900), Empty(901)]);

        Assert.Null(tail.TryRead(new(2), 100));
        Assert.Equal([900, 901], tail.TryRead(new(899), 100)!.Select(e => e.Index.Value));
    }

    /// <summary>
    /// An entry appears in the state slightly before it reaches the tail. That gap must not force a caught-up reader to fetch a
    /// snapshot.
    /// </summary>
    [Fact]
    public void A_reader_that_is_caught_up_waits_for_the_entry_being_applied()
    {
        var tail = new AppliedTail(new(7), onlyWhileRead: false);
        Assert.Empty(tail.TryRead(new(7), 100)!);
        Assert.Null(tail.TryRead(new(6), 100));
        tail.Add([Empty(8)]);
        Assert.Equal([8], tail.TryRead(new(7), 100)!.Select(e => e.Index.Value));
        Assert.Empty(tail.TryRead(new(8), 100)!);
    }

    /// <summary>
    /// Readers that keep up are served from memory. Without readers nothing is kept, and a new reader starts from the log.
    /// </summary>
    [Fact]
    public void On_a_node_with_a_log_entries_are_kept_only_while_there_are_readers()
    {
        var tail = new AppliedTail(LogIndex.Zero, onlyWhileRead: true, MaxEntries, MaxBytes);
        tail.Add([Empty(1), Empty(2)]);
        Assert.Null(tail.TryRead(new(1), 100));

        tail.Add([Empty(3)]);
        Assert.Null(tail.TryRead(new(1), 100));
        Assert.Equal([3], tail.TryRead(new(2), 100)!.Select(e => e.Index.Value));
        for (var index = 4; index < 4 + MaxEntries; index++)
        {
            tail.Add([Empty(index)]);
        }

        Assert.Equal(MaxEntries, tail.TryRead(new(3), 1000)!.Count);
        for (var index = 4 + MaxEntries; index <= 4 + (2 * MaxEntries); index++)
        {
            tail.Add([Empty(index)]);
        }

        Assert.Null(tail.TryRead(new(3 + (2 * MaxEntries)), 100));
        Assert.Empty(tail.TryRead(new(4 + (2 * MaxEntries)), 100)!);
    }

    /// <summary>Entries may be missing only if the size limits evicted them.</summary>
    private static bool IsDropped(List<Entry> all, int after) =>
        all.Count - after > MaxEntries || all.Skip(after).Sum(e => e.Size) > MaxBytes;

    private static bool IsBounded(IReadOnlyList<Entry> found, int remaining, int budget) =>
        found.Count == 1 || (found.Sum(e => e.Size) <= budget && found.Count <= remaining);

    private static Entry Empty(long index) => new(new(index), new(1), EntryKind.Noop, default);
}
