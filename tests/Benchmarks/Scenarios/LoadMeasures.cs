using Benchmarks.Load;
using Benchmarks.Products;

namespace Benchmarks.Scenarios;

/// <summary>Runs a load on a cluster and returns its measurements.</summary>
internal static class LoadMeasures
{
    public static async Task<IReadOnlyList<Measurement>> MeasureAsync(
        string scenario,
        string unit,
        Cluster cluster,
        BenchOptions options,
        IEnumerable<ClientWork> clients,
        CancellationToken stop
    )
    {
        var used = cluster.ProcessorTimeAsync(options.WarmUp, options.Span, stop);
        var result = await new ClosedLoop(options.WarmUp, options.Span).RunAsync(clients, stop);
        return
        [
            new($"{scenario} rate", unit, result.PerSecond),
            new($"{scenario} p50", "ms", result.Milliseconds(0.50)),
            new($"{scenario} p99", "ms", result.Milliseconds(0.99)),
            new($"{scenario} cpu each", "µs", (await used).TotalMicroseconds / result.Latencies.Length),
            new($"{scenario} errors", "", result.Errors),
        ];
    }
}
