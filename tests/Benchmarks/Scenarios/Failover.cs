using System.Diagnostics;
using Benchmarks.Load;
using Benchmarks.Products;

namespace Benchmarks.Scenarios;

/// <summary>Measures the median time from losing the leader to the next acknowledged write on the other two members.</summary>
internal sealed class Failover(string name, Action<Daemon> disable, Action<Daemon> restore) : IScenario
{
    private const string Key = "failover";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    // Lets elections and connections settle after a member returns, before the next fault.
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(1);

    public static Failover ByKill { get; } = new("failover-kill", d => d.Kill(), d => d.Start());

    public static Failover BySuspend { get; } = new("failover-stop", d => d.Suspend(), d => d.Resume());

    public string Name => name;

    public async Task<IReadOnlyList<Measurement>> RunAsync(Cluster cluster, BenchOptions options, CancellationToken stop)
    {
        var times = new List<double>();
        for (var i = 0; i < options.Faults; i++)
        {
            await Task.Delay(SettleTime, stop);
            times.Add(await OnceAsync(cluster, stop));
            await cluster.WaitUntilHealthyAsync(stop);
        }

        return [new($"{Name} median", "ms", Median.Of(times)), new($"{Name} max", "ms", times.Max())];
    }

    private async Task<double> OnceAsync(Cluster cluster, CancellationToken stop)
    {
        var members = await cluster.LeaderFirstAsync(stop);
        var stores = members.Skip(1).Select(m => m.Connect()).ToArray();
        await Task.WhenAll(stores.Select(s => s.PutAsync(Key, Timeout)));
        var since = Stopwatch.GetTimestamp();
        disable(members[0].Daemon);
        var took = await RetryingClient.FirstAsync(since, stores, (store, timeout) => store.PutAsync(Key, timeout), stop);
        restore(members[0].Daemon);
        Array.ForEach(stores, s => s.Dispose());
        return took;
    }
}
