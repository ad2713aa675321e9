using System.Globalization;
using Benchmarks.Products;
using Benchmarks.Scenarios;

namespace Benchmarks.Load;

/// <summary>
/// Compares several builds under the same load in short alternating rounds. Each build keeps its cluster: machine performance
/// drifts more within a minute than most changes affect it, and fresh clusters would spend most of the time on JIT compilation.
/// </summary>
internal sealed class BuildsBench(
    BenchOptions options,
    IReadOnlyList<string> programs,
    int clients,
    bool reads,
    TextWriter output
)
{
    /// <summary>
    /// Unmeasured time at the start of a round, in which the previous round's background work (rows, snapshots, checkpoints)
    /// finishes.
    /// </summary>
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(2);

    public async Task RunAsync(CancellationToken stop)
    {
        foreach (var program in programs.Where(program => program != "etcd"))
        {
            OptionsCheck.CheckProgram(program);
        }

        var candidates = new List<Candidate>();
        try
        {
            foreach (var program in programs)
            {
                candidates.Add(await FormAsync(program, candidates.Count + 1, stop));
            }

            for (var pair = 1; pair <= options.Pairs; pair++)
            {
                // Alternate the order. With a fixed order, a build paid for its predecessor's background work, and two identical
                // builds differed by 20%.
                foreach (var candidate in pair % 2 == 1 ? candidates : Enumerable.Reverse(candidates))
                {
                    await candidate.RunRoundAsync(SettleTime, options.Span, stop);
                }

                output.WriteLine($"[{pair}/{options.Pairs}] {string.Join("   ", candidates.Select(r => r.Last))}");
            }

            output.WriteLine($"\nMedians of {options.Pairs} turns, and the ratio to the first");
            candidates.ForEach(candidate => output.WriteLine(candidate.Compare(candidates[0])));
        }
        finally
        {
            foreach (var candidate in candidates)
            {
                await candidate.DisposeAsync();
            }
        }
    }

    private async Task<Candidate> FormAsync(string program, int number, CancellationToken stop)
    {
        IProduct product = program == "etcd" ? new EtcdProduct() : new PryvdProduct(Path.GetFullPath(program));
        var folder = Path.Combine(options.Directory, $"{Environment.ProcessId}-{number}");
        Directory.CreateDirectory(folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        var cluster = product.Prepare(folder);
        try
        {
            await product.FormAsync(cluster, stop);
            var load = new Clients(clients, await cluster.LeaderFirstAsync(stop));
            await load.FillAsync();
            var candidate = new Candidate(program, cluster, reads ? load.Reads : load.Writes);
            await candidate.WarmUpAsync(options.WarmUp, stop);
            return candidate;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>A build, its cluster and the results of its rounds.</summary>
    private sealed class Candidate(string name, Cluster cluster, IReadOnlyList<ClientWork> clients) : IAsyncDisposable
    {
        private readonly List<(double Rate, double P99, double Cost)> _rounds = [];

        public string Last => $"{_rounds[^1].Rate:0}/s p99 {_rounds[^1].P99:0.#} ms";

        public Task WarmUpAsync(TimeSpan span, CancellationToken stop) =>
            new ClosedLoop(TimeSpan.Zero, span).RunAsync(clients, stop);

        public async Task RunRoundAsync(TimeSpan settling, TimeSpan span, CancellationToken stop)
        {
            var used = cluster.ProcessorTimeAsync(settling, span, stop);
            var result = await new ClosedLoop(settling, span).RunAsync(clients, stop);
            _rounds.Add((result.PerSecond, result.Milliseconds(0.99), (await used).TotalMicroseconds / result.Latencies.Length));
        }

        public string Compare(Candidate first) =>
            $"{name}: {MedianOf(t => t.Rate):0}/s, p99 {MedianOf(t => t.P99):0.#} ms, {MedianOf(t => t.Cost):0} µs of processor each; "
            + $"rate {Ratio(first, t => t.Rate)}, p99 {Ratio(first, t => t.P99)}, processor {Ratio(first, t => t.Cost)}";

        public ValueTask DisposeAsync() => cluster.DisposeAsync();

        private double MedianOf(Func<(double Rate, double P99, double Cost), double> metric) => Median.Of(_rounds.Select(metric));

        /// <summary>Formats the geometric mean of the per-round ratios and its standard error.</summary>
        private string Ratio(Candidate first, Func<(double Rate, double P99, double Cost), double> metric)
        {
            var logs = _rounds.Zip(first._rounds, (ours, theirs) => Math.Log(metric(ours) / metric(theirs))).ToArray();
            var mean = logs.Average();
            var error = Math.Sqrt(logs.Sum(log => Math.Pow(log - mean, 2)) / Math.Max(1, logs.Length - 1) / logs.Length);
            return string.Create(CultureInfo.InvariantCulture, $"{Math.Exp(mean):0.00}±{error:0.00}");
        }
    }
}
