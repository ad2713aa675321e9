using System.Diagnostics;
using Benchmarks.Load;
using Benchmarks.Products;

namespace Benchmarks.Scenarios;

/// <summary>
/// Measures the memory of a fresh and of a full member, the CPU usage of an idle member, and the restart time of a full member.
/// </summary>
internal sealed class Footprint : IScenario
{
    private const int Restarts = 3;

    // Work that follows a start (connections, background JIT compilation) must not count as idle usage.
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(5);

    public string Name => "footprint";

    public async Task<IReadOnlyList<Measurement>> RunAsync(Cluster cluster, BenchOptions options, CancellationToken stop)
    {
        await Task.Delay(SettleTime, stop);
        var fresh = Memory(cluster);
        var idle = await IdleAsync(cluster, options.Span, stop);
        var started = Stopwatch.GetTimestamp();
        await cluster.FillAsync(options.Vars, stop);
        var fill = Stopwatch.GetElapsedTime(started);
        await Task.Delay(SettleTime, stop);
        var full = Memory(cluster);
        return
        [
            new("memory fresh", "MB", fresh),
            new("idle processor time", "%", idle),
            new("fill", "ms", fill.TotalMilliseconds),
            new("memory full", "MB", full),
            new("restart", "ms", Median.Of(await RestartsAsync(cluster, stop))),
        ];
    }

    private static double Memory(Cluster cluster) => cluster.Members.Average(m => m.Daemon.ResidentMegabytes());

    /// <summary>Returns the idle CPU usage per member, in percent of one core.</summary>
    private static async Task<double> IdleAsync(Cluster cluster, TimeSpan span, CancellationToken stop) =>
        await cluster.ProcessorTimeAsync(TimeSpan.Zero, span, stop) / span / cluster.Members.Count * 100;

    private static async Task<List<double>> RestartsAsync(Cluster cluster, CancellationToken stop)
    {
        var times = new List<double>();
        for (var i = 0; i < Restarts; i++)
        {
            times.Add(await RestartAsync((await cluster.LeaderFirstAsync(stop))[^1], stop));
            await cluster.WaitUntilHealthyAsync(stop);
        }

        return times;
    }

    /// <summary>Measures the time from starting a follower's process to its first linearizable read of an existing key.</summary>
    private static async Task<double> RestartAsync(Member follower, CancellationToken stop)
    {
        await follower.Daemon.TerminateAsync();
        using var store = follower.Connect();
        var since = Stopwatch.GetTimestamp();
        follower.Daemon.Start();
        return await RetryingClient.FirstAsync(since, [store], ReadAsync, stop);
    }

    private static async Task ReadAsync(IStore store, TimeSpan timeout)
    {
        var bytes = await store.GetAsync(ClusterFiller.KeyOf(0), timeout);
        if (bytes != TestValue.Bytes)
        {
            throw new BenchException($"a linearizable read after the restart found {bytes} bytes");
        }
    }
}
