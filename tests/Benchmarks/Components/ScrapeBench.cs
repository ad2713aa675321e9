using System.Diagnostics;
using System.Net;
using Benchmarks.Planning;
using Benchmarks.Scenarios;
using Pryvd.Agent.HostInfo;
using Pryvd.Metrics;
using Pryvd.Metrics.Statsd;
using Pryvd.ServiceDns;

namespace Benchmarks.Components;

/// <summary>
/// Measures the cost of one metrics request, and of rebuilding the DNS table after a change, in a cluster with 1,000 nodes and
/// 10,000 instances.
/// </summary>
internal static class ScrapeBench
{
    private const int Nodes = 1_000;
    private const int Rounds = 50;

    public static Task RunAsync(TextWriter output)
    {
        var state = PlannerBench.Full(Nodes);
        var source = new MetricSource(null!, null, new InstanceCounts(), new StatsdSeries()) { State = state };
        var addresses = state
            .Nodes.Active.Select(node => node.Host)
            .Distinct()
            .ToDictionary(host => host, _ => new[] { IPAddress.Loopback });
        Write(output, "Metrics of the cluster as Prometheus text", () =>
            PrometheusText.Format(MetricDefinitions.ClusterLevel.Select(definition => definition.Collect(source)), []).Length
        );
        Write(output, "Rebuilding the table of host names", () =>
            new NameTable(state, addresses, (_, _) => null).ZoneOf("") is null ? 0 : 1
        );
        return Task.CompletedTask;
    }

    private static void Write(TextWriter output, string what, Func<int> work)
    {
        var times = new List<double>();
        for (var round = 0; round < Rounds; round++)
        {
            var started = Stopwatch.GetTimestamp();
            work();
            times.Add(Stopwatch.GetElapsedTime(started).TotalMilliseconds);
        }

        output.WriteLine($"{what}: {Median.Of(times):F1} ms, {times.Max():F1} ms the first time");
    }
}
