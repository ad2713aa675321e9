using Benchmarks.Load;
using Benchmarks.Products;

namespace Benchmarks.Scenarios;

/// <summary>Durable writes by clients spread over the members. The first client always connects to the leader.</summary>
internal sealed class WriteLoad(int clients) : IScenario
{
    public string Name => $"write-{clients}";

    public async Task<IReadOnlyList<Measurement>> RunAsync(Cluster cluster, BenchOptions options, CancellationToken stop)
    {
        var load = new Clients(clients, await cluster.LeaderFirstAsync(stop));
        return await LoadMeasures.MeasureAsync(Name, "writes/s", cluster, options, load.Writes, stop);
    }
}
