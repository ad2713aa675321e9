using Pryvd.Hosting;

namespace Pryvd.Tests.Hosting;

/// <summary>The daemon returns memory to the system after work, at most twice a minute and never while it is busy.</summary>
public sealed class QuietCollectionTests
{
    [Theory]
    [InlineData("quiet after the start", new long[] { 100, 0, 0, 0 }, new[] { 1 })]
    [InlineData("busy, then quiet", new long[] { 0, 200, 200, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0 }, new[] { 0, 15 })]
    [InlineData("little work adds up", new long[] { 0, 12, 0, 12, 0, 12, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0 }, new[] { 0, 15 })]
    [InlineData("a quiet daemon for long", new long[] { 0, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3 }, new[] { 0 })]
    public void Memory_is_given_back_once_after_work(string when, long[] mebibytes, int[] expected)
    {
        using var collection = new QuietCollection();
        var allocated = 0L;
        var due = new List<int>();
        for (var look = 0; look < mebibytes.Length; look++)
        {
            allocated += mebibytes[look] << 20;
            if (collection.IsDue(allocated))
            {
                due.Add(look);
            }
        }

        Assert.True(expected.SequenceEqual(due), $"{when}: {string.Join(", ", due)}");
    }
}
