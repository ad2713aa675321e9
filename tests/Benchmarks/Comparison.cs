using Benchmarks.Products;
using Benchmarks.Report;
using Benchmarks.Scenarios;
using Grpc.Core;

namespace Benchmarks;

/// <summary>Runs every scenario for every pair. The products run back to back, each time on a fresh cluster.</summary>
internal sealed class Comparison(
    BenchOptions options,
    IReadOnlyList<IProduct> products,
    JsonLines lines,
    TextWriter output,
    TimeProvider time
)
{
    private readonly List<Sample> _samples = [];
    private int _clusters;

    /// <summary>Number of runs that produced no result.</summary>
    public int Failures { get; private set; }

    public async Task<IReadOnlyList<Sample>> RunAsync(CancellationToken stop)
    {
        var scenarios = AllScenarios.List.Where(s => options.Only.Count == 0 || options.Only.Contains(s.Name)).ToArray();
        for (var pair = 1; pair <= options.Pairs; pair++)
        {
            foreach (var scenario in scenarios)
            {
                foreach (var product in products)
                {
                    await RunAsync(pair, scenario, product, stop);
                }
            }
        }

        return _samples;
    }

    /// <summary>
    /// A failed run is reported and counted, and the other runs continue, so that one failure does not waste an hour.
    /// </summary>
    private async Task RunAsync(int pair, IScenario scenario, IProduct product, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        var folder = Path.Combine(options.Directory, $"{Environment.ProcessId}-{++_clusters}");
        Directory.CreateDirectory(folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        await using var cluster = product.Prepare(folder);
        try
        {
            await product.FormAsync(cluster, stop);
            var measures = await scenario.RunAsync(cluster, options, stop);
            cluster.EnsureRunning();
            Record(pair, scenario.Name, product.Name, measures);
        }
        catch (Exception e) when (e is BenchException or RpcException or TimeoutException)
        {
            Failures++;
            var logTails = cluster.Members.Select(m => $"{m.Name}: {m.Daemon.LogTail()}");
            lines.Write("failure", new Failure(time.GetUtcNow(), pair, scenario.Name, product.Name, e.Message, [.. logTails]));
            output.WriteLine($"[{pair}/{options.Pairs}] {scenario.Name, -16} {product.Name, -6} FAILED: {e.Message}");
        }
    }

    private void Record(int pair, string scenario, string product, IReadOnlyList<Measurement> measures)
    {
        foreach (var measure in measures)
        {
            var sample = new Sample(
                time.GetUtcNow(),
                pair,
                scenario,
                product,
                measure.Metric,
                measure.Unit,
                Math.Round(measure.Value, 3)
            );
            _samples.Add(sample);
            lines.Write("sample", sample);
        }

        var metrics = measures.Select(m =>
            $"{m.Metric.Replace(scenario + " ", "", StringComparison.Ordinal)} {m.Value:0.##}{(m.Unit.Length > 0 ? " " + m.Unit : "")}"
        );
        output.WriteLine($"[{pair}/{options.Pairs}] {scenario, -16} {product, -6} {string.Join(", ", metrics)}");
    }
}
