using Benchmarks.Load;
using Benchmarks.Products;

namespace Benchmarks.Scenarios;

/// <summary>Durable writes by one client on a follower, which show the cost of forwarding to the leader.</summary>
internal sealed class FollowerWrite : IScenario
{
    public string Name => "write-1-follower";

    public async Task<IReadOnlyList<Measurement>> RunAsync(Cluster cluster, BenchOptions options, CancellationToken stop)
    {
        var load = new Clients(1, [.. (await cluster.LeaderFirstAsync(stop)).Skip(1)]);
        return await LoadMeasures.MeasureAsync(Name, "writes/s", cluster, options, load.Writes, stop);
    }
}
