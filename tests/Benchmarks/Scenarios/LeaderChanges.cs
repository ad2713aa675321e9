using Benchmarks.Load;
using Benchmarks.Products;

namespace Benchmarks.Scenarios;

/// <summary>
/// Counts term changes under 256 writing clients. It runs six times as long as the other loads (60 s by default).
/// </summary>
internal sealed class LeaderChanges : IScenario
{
    private const int Writers = 256;
    private const int Spans = 6;

    public string Name => "leader-changes";

    public async Task<IReadOnlyList<Measurement>> RunAsync(Cluster cluster, BenchOptions options, CancellationToken stop)
    {
        var load = new Clients(Writers, await cluster.LeaderFirstAsync(stop));
        var before = await cluster.TermAsync();
        var result = await new ClosedLoop(TimeSpan.Zero, options.Span * Spans).RunAsync(load.Writes, stop);
        await cluster.WaitUntilHealthyAsync(stop);
        return [new($"{Name} terms", "", await cluster.TermAsync() - before), new($"{Name} errors", "", result.Errors)];
    }
}
