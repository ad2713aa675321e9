using Pryvd.Store;

namespace Pryvd.Tests.Store;

/// <summary>Invariant 4: which rows are pruned must not depend on how many were read ahead.</summary>
public sealed class OldestRowsTests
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
    public void The_oldest_rows_are_the_table_s_while_it_grows_past_a_page_and_shrinks(int latest, int mostKnown, int there)
    {
        var random = new Random(5);
        table.UnionWith(Enumerable.Range(1, there));
        var rows = new OldestRows<int>(mostKnown, comeInOrder: latest == 0, Page);
        for (var step = 1; step <= 60_000; step++)
        {
            // Some rows arrive slightly out of order, as requests do.
            var item = there + (step * 10) - random.Next(latest);
            if (item > there && random.Next(10) < (step / 15_000 % 2 == 0 ? 9 : 2) && table.Add(item))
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
    public void Rows_that_come_in_order_are_read_only_as_far_as_they_were_there_before()
    {
        const int there = 10_000;
        table.UnionWith(Enumerable.Range(1, there));
        var rows = new OldestRows<int>(there * 2, comeInOrder: true, Page);
        for (var item = there + 1; item < 10 * there; item++)
        {
            table.Add(item);
            rows.Added(item);
            Assert.Equal(item - there, rows.At(0));
            table.Remove(item - there);
            rows.DeletedOldest();
        }

        Assert.Equal((there / OldestRows<int>.PageSize) + 1, reads);
    }

    private List<int> Page(int after)
    {
        reads++;
        return [.. table.GetViewBetween(after + 1, int.MaxValue).Take(OldestRows<int>.PageSize)];
    }
}
