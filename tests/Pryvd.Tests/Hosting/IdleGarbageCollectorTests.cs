using Pryvd.Hosting;

namespace Pryvd.Tests.Hosting;

/// <summary>The daemon returns memory to the system after work, at most twice a minute and never while it is busy.</summary>
public sealed class IdleGarbageCollectorTests
{
    [Theory]
    [InlineData("quiet after the start", new long[] { 100, 0, 0, 0 }, new[] { 1 })]
    [InlineData("busy, then quiet", new long[] { 0, 200, 200, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0 }, new[] { 0, 15 })]
    [InlineData("little work adds up", new long[] { 0, 12, 0, 12, 0, 12, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0 }, new[] { 0, 15 })]
    [InlineData("a quiet daemon for long", new long[] { 0, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3 }, new[] { 0 })]
    public void Memory_is_given_back_once_after_work(string when, long[] mebibytes, int[] expected)
    {
        using var collection = new IdleGarbageCollector();
        var allocated = 0L;
        var due = new List<int>();
        for (var tick = 0; tick < mebibytes.Length; tick++)
        {
            allocated += mebibytes[tick] << 20;
            if (collection.IsDue(allocated))
            {
                due.Add(tick);
            }
        }

        Assert.True(expected.SequenceEqual(due), $"{when}: {string.Join(", ", due)}");
    }
}
