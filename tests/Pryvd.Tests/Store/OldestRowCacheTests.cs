using Pryvd.Store;

namespace Pryvd.Tests.Store;

/// <summary>Invariant 4: which rows are pruned must not depend on how many were read ahead.</summary>
public sealed class OldestRowCacheTests
{
    private readonly SortedSet<int> table = [];
    private int reads;

    [Theory]
    [InlineData(200, 4_096, 0)]
    [InlineData(200, 4_096, 5_000)]
    [InlineData(0, 4_096, 0)]
    [InlineData(0, 4_096, 5_000)]
    [InlineData(0, 1_500, 5_000)]
    [InlineData(0, 100_000, 5_000)]
    public void The_oldest_rows_are_the_table_s_while_it_grows_past_a_page_and_shrinks(
        int maxLateness,
        int maxCached,
        int existing
    )
    {
        var random = new Random(5);
        table.UnionWith(Enumerable.Range(1, existing));
        var rows = new OldestRowCache<int>(maxCached, isAppendOnly: maxLateness == 0, Page);
        for (var step = 1; step <= 60_000; step++)
        {
            // Some rows arrive slightly out of order, as requests do.
            var item = existing + (step * 10) - random.Next(maxLateness);
            if (item > existing && random.Next(10) < (step / 15_000 % 2 == 0 ? 9 : 2) && table.Add(item))
            {
                rows.Added(item);
            }
            else if (rows.At(0) is { } oldest)
            {
                Assert.True(table.Remove(oldest));
                rows.DeletedOldest();
            }

            Assert.Equal(table.Count == 0 ? null : table.Min, rows.At(0));
            Assert.Equal(table.Count < 3 ? null : table.ElementAt(2), rows.At(2));
        }
    }

    [Fact]
    public void When_rows_arrive_in_order_only_the_preexisting_ones_are_read_from_the_table()
    {
        const int existing = 10_000;
        table.UnionWith(Enumerable.Range(1, existing));
        var rows = new OldestRowCache<int>(existing * 2, isAppendOnly: true, Page);
        for (var item = existing + 1; item < 10 * existing; item++)
        {
            table.Add(item);
            rows.Added(item);
            Assert.Equal(item - existing, rows.At(0));
            table.Remove(item - existing);
            rows.DeletedOldest();
        }

        Assert.Equal((existing / OldestRowCache<int>.PageSize) + 1, reads);
    }

    private List<int> Page(int after)
    {
        reads++;
        return [.. table.GetViewBetween(after + 1, int.MaxValue).Take(OldestRowCache<int>.PageSize)];
    }
}
