using Pryv.V1;

namespace Benchmarks.Components;

/// <summary>Measures the time from an instance writing a log line until a search on another node finds the line (V3).</summary>
internal sealed class CollectBench(BenchOptions options, TextWriter output)
{
    private const int Times = 40;
    private const string Yaml =
        "component: beat\ncommand: [/bin/sh, -c, \"i=0; while :; do echo $i; i=$((i+1)); sleep 0.27; done\"]\nconstraints: [{ tag: node, is: n2 }]\n";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(2);

    public async Task RunAsync(CancellationToken stop)
    {
        await using var nodes = await Nodes.FormAsync(options.Pryvd, options.Directory, 3, stop);
        await nodes.CliAsync(nodes.All[0], ["node", "tag", "n1", "duty.logs=yes"], stop);
        await new Pryv.V1.Components.ComponentsClient(nodes.All[0].Channel).ApplyComponentsAsync(
            new ApplyComponentsRequest
            {
                Files =
                {
                    new ComponentFile { Name = "beat.yaml", Yaml = Yaml },
                },
            },
            deadline: DateTime.UtcNow.AddSeconds(10),
            cancellationToken: stop
        );
        var times = new List<double>();
        var last = await NextAsync(nodes.All[2], 0, stop);
        while (times.Count < Times)
        {
            last = await NextAsync(nodes.All[2], last, stop);
            times.Add((TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds() - last) / 1_000.0);
        }

        output.WriteLine(
            $"From a line of an instance to a search on another node that finds it, three nodes on one machine: {Spread.Format(times)}"
        );
    }

    /// <summary>Waits for a newer log line and returns its timestamp.</summary>
    private static async Task<long> NextAsync(NodeProcess node, long previousMs, CancellationToken stop)
    {
        var newest = 0L;
        await Until.HoldsAsync(
            "another line is found",
            async () => (newest = await NewestAsync(node, stop)) > previousMs,
            Timeout,
            stop,
            PollInterval
        );
        return newest;
    }

    private static async Task<long> NewestAsync(NodeProcess node, CancellationToken stop)
    {
        try
        {
            using var call = new Logs.LogsClient(node.Channel).FindLogs(
                new FindLogsRequest { Subject = "beat/0", Most = 1 },
                deadline: DateTime.UtcNow.AddSeconds(10),
                cancellationToken: stop
            );
            var newest = 0L;
            while (await call.ResponseStream.MoveNext(stop))
            {
                newest = call.ResponseStream.Current.Lines.Count > 0 ? call.ResponseStream.Current.Lines[^1].TimeMs : newest;
            }

            return newest;
        }
        catch (Grpc.Core.RpcException failure) when (failure.StatusCode == Grpc.Core.StatusCode.FailedPrecondition)
        {
            // The tag has not reached this node yet.
            return 0;
        }
    }
}
