using System.Text;
using FsCheck;
using FsCheck.Fluent;
using Pryvd.Model.Rows;
using Pryvd.Store;

namespace Pryvd.Tests.Store;

/// <summary>Invariant 4: the digest depends only on which rows exist, not on the order of the changes.</summary>
public sealed class MultisetHashTests
{
    [Fact]
    public void The_order_does_not_matter_and_what_is_removed_leaves_no_trace() =>
        Prop.ForAll(ArbMap.Default.ArbFor<int[]>(), ArbMap.Default.ArbFor<int[]>(), (remaining, removed) =>
            {
                var direct = remaining.Order().Aggregate(default(MultisetHash), (sum, item) => sum.Add(Hash(item)));
                var detour = removed.Concat(remaining).Aggregate(default(MultisetHash), (sum, item) => sum.Add(Hash(item)));
                Assert.Equal(direct, removed.Aggregate(detour, (sum, item) => sum.Remove(Hash(item))));
            })
            .QuickCheckThrowOnFailure();

    [Fact]
    public void The_hash_counts_duplicates_and_wraps_around()
    {
        Assert.Equal(default, default(MultisetHash).Add(UInt128.MaxValue).Add(1));
        Assert.Equal(default(MultisetHash).Add(UInt128.MaxValue), default(MultisetHash).Remove(1));
        Assert.NotEqual(default(MultisetHash).Add(1), default(MultisetHash).Add(1).Add(1));
    }

    [Fact]
    public void The_hash_is_parsed_back_from_its_hex_digits()
    {
        var sum = default(MultisetHash).Add(Hash(1)).Add(Hash(2));
        Assert.True(MultisetHash.TryParse(sum.ToString(), out var read));
        Assert.Equal(sum, read);
        Assert.Equal(new string('0', 32), default(MultisetHash).ToString());
        Assert.False(MultisetHash.TryParse("", out _));
        Assert.False(MultisetHash.TryParse("1", out _));
        Assert.False(MultisetHash.TryParse(new string('g', 32), out _));
    }

    [Fact]
    public void A_row_is_its_table_its_key_and_its_value()
    {
        UInt128[] hashes =
        [
            Row(Tables.Vars, "ab", "c"),
            Row(Tables.Vars, "a", "bc"),
            Row(Tables.Vars, "ab", "d"),
            Row(Tables.VarHistory, "ab", "c"),
            Row(Tables.Vars, "c", "ab"),
        ];
        Assert.Equal(hashes.Length, hashes.Distinct().Count());
        Assert.Equal(hashes[0], Row(Tables.Vars, "ab", "c"));
    }

    private static UInt128 Hash(int item) => Row(Tables.Events, "k", $"{item}");

    private static UInt128 Row(Table table, string key, string value) =>
        RowHash.Compute(table, Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value));
}
