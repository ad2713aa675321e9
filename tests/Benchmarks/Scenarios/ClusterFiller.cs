using Benchmarks.Products;

namespace Benchmarks.Scenarios;

/// <summary>
/// Fills a cluster with many keys, one write per key, as real clients would. A log of a few large entries would replay
/// unrealistically fast at startup.
/// </summary>
internal static class ClusterFiller
{
    private const int Writers = 64;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    public static string KeyOf(int number) => $"key{number:D6}";

    public static async Task FillAsync(this Cluster cluster, int keys, CancellationToken stop)
    {
        using var store = (await cluster.LeaderAsync(stop)).Connect();
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = Writers, CancellationToken = stop };
        await Parallel.ForEachAsync(Enumerable.Range(0, keys), parallel, async (number, _) =>
            await store.PutAsync(KeyOf(number), Timeout)
        );
        await cluster.WaitUntilHealthyAsync(stop);
    }
}
