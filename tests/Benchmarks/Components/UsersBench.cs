using System.Diagnostics;
using System.Globalization;
using Pryv.V1;

namespace Benchmarks.Components;

/// <summary>
/// Measures a million users on three nodes: the time to add them, memory, lookups per second on one node, and how long a user
/// cannot write during a move (S2).
/// </summary>
internal sealed class UsersBench(BenchOptions options, TextWriter output)
{
    private const int Count = 1_000_000;
    private const int LookupClients = 16;
    private const string Component = "keeper";

    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(20);

    public async Task RunAsync(CancellationToken stop)
    {
        await using var nodes = await Nodes.FormAsync(options.Pryvd, options.Directory, 3, stop);
        var markerDirectory = Path.Combine(options.Directory, $"marks-{Environment.ProcessId}");
        Directory.CreateDirectory(markerDirectory);
        try
        {
            await ApplyAsync(nodes, markerDirectory, stop);
            await MoveAsync(nodes, markerDirectory, stop);
            await AddAsync(nodes, Path.Combine(markerDirectory, "users"), stop);
            await LookUpAsync(nodes.All[1], stop);
        }
        finally
        {
            Directory.Delete(markerDirectory, recursive: true);
        }
    }

    /// <summary>
    /// Applies a component whose hooks only record when they ran, so that only the cluster's overhead is measured.
    /// </summary>
    private static async Task ApplyAsync(Nodes nodes, string markerDirectory, CancellationToken stop)
    {
        var yaml = $$"""
            component: {{Component}}
            count: 3
            command: [sleep, "1000000"]
            hooks:
              freeze: [/bin/sh, -c, 'date +%s%N > {{markerDirectory}}/frozen']
              thaw: [/bin/sh, -c, 'date +%s%N > {{markerDirectory}}/thawed']
              export: [/bin/sh, -c, 'echo data']
              import: [/bin/sh, -c, 'cat > /dev/null']
              verify: [/bin/sh, -c, 'echo the same']
              delete: ["/bin/true"]
            """;
        await new Pryv.V1.Components.ComponentsClient(nodes.All[0].Channel).ApplyComponentsAsync(
            new ApplyComponentsRequest
            {
                Files =
                {
                    new ComponentFile { Name = "keeper.yaml", Yaml = yaml },
                },
            },
            deadline: DateTime.UtcNow.AddSeconds(10),
            cancellationToken: stop
        );
        await Until.HoldsAsync(
            "all instances take users",
            async () =>
            {
                var reply = await new Pryv.V1.Components.ComponentsClient(nodes.All[0].Channel).GetComponentAsync(
                    new GetComponentRequest { Name = Component },
                    deadline: DateTime.UtcNow.AddSeconds(2)
                );
                return reply.Component.Instances.Count(instance => instance.State == "healthy") == 3;
            },
            Timeout,
            stop
        );
    }

    private async Task MoveAsync(Nodes nodes, string markerDirectory, CancellationToken stop)
    {
        await nodes.CliAsync(nodes.All[0], ["user", "add", "ana"], stop);
        var times = new List<double>();
        for (var number = 0; number < Math.Max(options.Pairs, 1) * 2; number++)
        {
            await nodes.CliAsync(nodes.All[0], ["user", "move", "ana", "--keep", "1ms"], stop);
            times.Add(
                (await ReadAsync(markerDirectory, "thawed", stop) - await ReadAsync(markerDirectory, "frozen", stop)) / 1e9
            );
            await Until.HoldsAsync(
                "the former copy is deleted",
                async () =>
                    (
                        await new Jobs.JobsClient(nodes.All[0].Channel).ListJobsAsync(
                            new ListJobsRequest(),
                            deadline: DateTime.UtcNow.AddSeconds(2)
                        )
                    )
                        .Jobs[0]
                        .State == "done",
                Timeout,
                stop
            );
        }

        output.WriteLine(
            $"A user cannot write during a move for: {Spread.Format(times)}, plus the time of the component's hooks"
        );
    }

    private async Task AddAsync(Nodes nodes, string file, CancellationToken stop)
    {
        var before = nodes.All[1].ProportionalMegabytes();
        await File.WriteAllLinesAsync(file, Enumerable.Range(0, Count).Select(Name), stop);
        var started = Stopwatch.GetTimestamp();
        await nodes.CliAsync(nodes.All[0], ["user", "add", "--file", file, "--timeout", "60s"], stop);
        output.WriteLine($"{Count:N0} users added on three nodes in {Stopwatch.GetElapsedTime(started).TotalSeconds:F0} s");
        await Task.Delay(SettleTime, stop);
        output.WriteLine($"Memory of a node: {before:F0} MB before, {nodes.All[1].ProportionalMegabytes():F0} MB with them");
    }

    private async Task LookUpAsync(NodeProcess node, CancellationToken stop)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        end.CancelAfter(Duration);
        var started = Stopwatch.GetTimestamp();
        var answers = await Task.WhenAll(
            Enumerable
                .Range(0, LookupClients)
                .Select(number => Task.Run(() => LookUpAsync(node, new Random(number), end.Token), stop))
        );
        output.WriteLine(
            $"{answers.Sum() / Stopwatch.GetElapsedTime(started).TotalSeconds:N0} look-ups a second by gRPC on one node, {LookupClients} at a time"
        );
    }

    private static async Task<int> LookUpAsync(NodeProcess node, Random random, CancellationToken stop)
    {
        var client = new Users.UsersClient(node.Channel);
        var count = 0;
        for (; !stop.IsCancellationRequested; count++)
        {
            await client.GetUserAsync(
                new GetUserRequest { Name = Name(random.Next(Count)), Component = Component },
                deadline: DateTime.UtcNow.AddSeconds(10),
                cancellationToken: CancellationToken.None
            );
        }

        return count;
    }

    /// <summary>Generates names in unsorted order, as real users would sign up.</summary>
    private static string Name(int number) =>
        string.Create(CultureInfo.InvariantCulture, $"somebody.{number * 7_919L % 1_000_003:D7}@example.com");

    private static async Task<double> ReadAsync(string markerDirectory, string name, CancellationToken stop) =>
        double.Parse(await File.ReadAllTextAsync(Path.Combine(markerDirectory, name), stop), CultureInfo.InvariantCulture);
}
