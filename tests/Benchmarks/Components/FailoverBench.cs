using System.Diagnostics;
using System.Globalization;
using Grpc.Core;
using Pryv.V1;

namespace Benchmarks.Components;

/// <summary>
/// Measures the time from a node's death until a watch on a surviving node reports its instance as healthy on another node (H2).
/// Uses three real daemons and one leased instance. All processes of the instance's node are killed or suspended at once.
/// </summary>
internal sealed class FailoverBench(BenchOptions options, TextWriter output)
{
    private const string Yaml =
        "component: mover\ncommand: [sleep, \"1000000\"]\nhome: anywhere\nchecks:\n  - command: [\"true\"]\n    every: 1s\n";
    private const string Instance = "mover/0";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    public async Task RunAsync(CancellationToken stop)
    {
        output.WriteLine("From a node's death to its instance healthy on another node; three daemons, one machine");
        foreach (var deadTimeoutMs in (int[])[5_000, 1_500])
        {
            foreach (
                var (name, isKill, leads) in ((string, bool, bool)[])
                    [("kill -9 of all", true, false), ("SIGSTOP of all", false, false), ("kill -9 of all, it led", true, true)]
            )
            {
                var times = await TimesAsync(deadTimeoutMs, isKill, leads, stop);
                output.WriteLine($"  dead timeout {deadTimeoutMs / 1_000.0, 3} s, {name, -24} {Spread.Format(times)}");
            }
        }

        output.WriteLine(
            "For comparison, measured on this class of machine: Pacemaker's defaults 8.5 s, with token 1000 4.5 s; Redis Sentinel's defaults 30 s, at down-after 1 s 1.4 s"
        );
    }

    private async Task<List<double>> TimesAsync(int deadTimeoutMs, bool isKill, bool leads, CancellationToken stop)
    {
        await using var nodes = await Nodes.FormAsync(options.Pryvd, options.Directory, 3, stop);
        await nodes.CliAsync(
            nodes.All[0],
            ["var", "set", string.Create(CultureInfo.InvariantCulture, $"pryvd.dead_timeout_ms={deadTimeoutMs}")],
            stop
        );
        await new Pryv.V1.Components.ComponentsClient(nodes.All[0].Channel).ApplyComponentsAsync(
            new ApplyComponentsRequest
            {
                Files =
                {
                    new ComponentFile { Name = "mover.yaml", Yaml = Yaml },
                },
            },
            deadline: DateTime.UtcNow.AddSeconds(10),
            cancellationToken: stop
        );
        var times = new List<double>();
        for (var i = 0; i < options.Pairs; i++)
        {
            times.Add(await OnceAsync(nodes, isKill, leads, stop));
        }

        return times;
    }

    private static async Task<double> OnceAsync(Nodes nodes, bool isKill, bool leads, CancellationToken stop)
    {
        await nodes.ReadyAsync(stop);
        var host = await FindHostAsync(nodes, stop);
        await ArrangeLeadershipAsync(nodes, host, leads, stop);
        var witness = nodes.All.First(node => node != host);
        using var watch = new Pryv.V1.Components.ComponentsClient(witness.Channel).WatchInstances(
            new WatchInstancesRequest { Component = "mover" },
            cancellationToken: stop
        );
        var moved = WaitForMoveAsync(watch.ResponseStream, host.Name, stop);

        var died = Stopwatch.GetTimestamp();
        if (isKill)
        {
            host.KillAll();
        }
        else
        {
            host.SuspendAll();
        }

        var healthyAt = await moved.WaitAsync(Timeout, stop);
        if (isKill)
        {
            await host.StartAsync(stop);
        }
        else
        {
            host.ResumeAll();
        }

        return Stopwatch.GetElapsedTime(died, healthyAt).TotalSeconds;
    }

    private static async Task<long> WaitForMoveAsync(
        IAsyncStreamReader<InstanceChange> changes,
        string from,
        CancellationToken stop
    )
    {
        while (await changes.MoveNext(stop))
        {
            if (changes.Current.Instance is { State: "healthy" } instance && instance.Node != from)
            {
                return Stopwatch.GetTimestamp();
            }
        }

        throw new BenchException("the watch ended");
    }

    private static async Task<NodeProcess> FindHostAsync(Nodes nodes, CancellationToken stop)
    {
        NodeProcess? host = null;
        await Until.HoldsAsync(
            "the instance is healthy",
            async () =>
            {
                try
                {
                    var reply = await new Pryv.V1.Components.ComponentsClient(nodes.All[0].Channel).GetComponentAsync(
                        new GetComponentRequest { Name = "mover", Mode = new ReadMode() },
                        deadline: DateTime.UtcNow.AddSeconds(2)
                    );
                    var instance = reply.Component.Instances.SingleOrDefault(item =>
                        item.Id == Instance && item.State == "healthy"
                    );
                    host = nodes.All.SingleOrDefault(node => node.Name == instance?.Node);
                    return host is not null;
                }
                catch (RpcException)
                {
                    return false;
                }
            },
            Timeout,
            stop
        );
        return host!;
    }

    /// <summary>
    /// Moves leadership to or away from the instance's node. After a transfer, waits longer than the dead timeout, because a new
    /// leader waits that long before it declares a node dead.
    /// </summary>
    private static async Task ArrangeLeadershipAsync(Nodes nodes, NodeProcess host, bool leads, CancellationToken stop)
    {
        var isMoved = false;
        await Until.HoldsAsync(
            "leadership is where it is to be",
            async () =>
            {
                var leader = await Nodes.LeaderAsync(host);
                if (leader == host.Name == leads && leader.Length > 0)
                {
                    return true;
                }

                isMoved = true;
                var to = leads ? host.Name : nodes.All.First(node => node != host).Name;
                try
                {
                    await nodes.CliAsync(host, ["raft", "transfer", to], stop);
                }
                catch (BenchException)
                {
                    // There is no leader, or leadership is changing. Retry.
                }

                return false;
            },
            Timeout,
            stop
        );
        await Task.Delay(isMoved ? TimeSpan.FromSeconds(6) : TimeSpan.FromSeconds(1), stop);
    }
}
