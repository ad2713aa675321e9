using Pryv.Consensus;
using Pryvd.Model;
using Pryvd.Store;

namespace Pryvd.Tests.Store;

public sealed class OldestPendingRequestTests
{
    /// <summary>If the bound were wrong, some nodes would prune a reply later than others (invariant 4).</summary>
    [Fact]
    public void No_pending_request_is_older_than_the_bound_and_flushed_requests_are_eventually_dropped()
    {
        var random = new Random(7);
        var waiting = new OldestPendingRequest();
        var added = new List<(RequestId Id, LogIndex At)>();
        var written = 0;
        for (var index = 1; index <= 20_000; index++)
        {
            var id = new RequestId($"{random.Next():x32}", new LogIndex(random.Next(Math.Max(0, index - 500), index + 1)));
            waiting.Added(id, new LogIndex(index));
            added.Add((id, new LogIndex(index)));
            if (random.Next(20) > 0)
            {
                continue;
            }

            written = random.Next(written, index + 1);
            added.RemoveAll(item => item.At.Value <= written);
            var oldest = waiting.After(new LogIndex(written));
            Assert.All(added, item => Assert.True(oldest!.Value.CompareTo(item.Id) <= 0));
        }

        Assert.Null(waiting.After(new LogIndex(20_000)));
    }
}
