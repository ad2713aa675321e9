using Benchmarks.Products;

namespace Benchmarks.Scenarios;

/// <summary>A workload or fault that is applied to a fresh, healthy cluster and measured.</summary>
internal interface IScenario
{
    string Name { get; }

    Task<IReadOnlyList<Measurement>> RunAsync(Cluster cluster, BenchOptions options, CancellationToken stop);
}
