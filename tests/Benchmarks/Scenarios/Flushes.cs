using Benchmarks.Flushing;
using Benchmarks.Products;

namespace Benchmarks.Scenarios;

/// <summary>
/// One client writes while strace traces all three members. Between each request and its response, at least two members must
/// start and finish a flush. Killing processes would never reveal a missing flush.
/// </summary>
internal sealed class Flushes : IScenario
{
    private const int Writes = 300;
    private const int Quorum = 2;
    private const string Key = "flushed";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    public string Name => "flushes";

    public async Task<IReadOnlyList<Measurement>> RunAsync(Cluster cluster, BenchOptions options, CancellationToken stop)
    {
        var members = await cluster.LeaderFirstAsync(stop);
        using var client = members[0].Connect();
        await client.PutAsync(Key, Timeout);
        var traces = await Task.WhenAll(
            members.Select(m => Strace.AttachAsync(m.Daemon, Path.Combine(cluster.Folder, $"{m.Name}.strace"), stop))
        );
        var writes = await WriteAsync(client);
        var logs = await Task.WhenAll(traces.Select(t => t.DetachAsync(stop)));
        var flushes = logs.Select(l => StraceLog.Flushes(l)).ToArray();
        Check(cluster.Product, writes, flushes);
        return
        [
            new($"{Name} per write", "", (double)flushes.Sum(f => f.Count) / Writes),
            new($"{Name} of the leader", "", flushes[0].Count),
            new($"{Name} of a follower", "", flushes.Skip(1).Average(f => f.Count)),
            new($"{Name} writes", "", Writes),
        ];
    }

    private static async Task<List<Interval>> WriteAsync(IStore client)
    {
        var writes = new List<Interval>(Writes);
        for (var i = 0; i < Writes; i++)
        {
            var started = Now();
            await client.PutAsync(Key, Timeout);
            writes.Add(new Interval(started, Now() + 1));
        }

        return writes;
    }

    private static int FlushedBy(Interval write, List<Interval>[] flushes) => flushes.Count(member => member.Any(write.Contains));

    /// <exception cref="BenchException">A write was acknowledged before a quorum had flushed it.</exception>
    private static void Check(string product, List<Interval> writes, List<Interval>[] flushes)
    {
        var early = writes.Where(w => FlushedBy(w, flushes) < Quorum).ToArray();
        if (early.Length > 0)
        {
            throw new BenchException(
                $"{product} answered {early.Length} of {Writes} writes before {Quorum} members had flushed them, the first at {early[0]}"
            );
        }
    }

    private static long Now() =>
        (TimeProvider.System.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
}
