using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>
/// H4, R8: a thousand instances are started, updated and deleted on a node, while three leased instances there keep answering.
/// </summary>
public sealed class ManyInstancesTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const int Leased = 3;

    /// <summary>Timeout of a single CLI command. If an apply times out, the test repeats it.</summary>
    private const string CommandTimeout = "30s";
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(20);
    private static readonly TimeSpan RequestInterval = TimeSpan.FromMilliseconds(50);
    private static readonly int Many = int.Parse(
        Environment.GetEnvironmentVariable("MANY") ?? "1000",
        CultureInfo.InvariantCulture
    );

    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(10) };
    private readonly ConcurrentQueue<string> _failures = new();
    private int _answers;

    [Fact]
    [Trait("Length", "Long")]
    public async Task Leased_instances_answer_while_a_thousand_others_are_started_updated_and_deleted()
    {
        await Nodes.FormOneAsync();
        await ApplyAsync(
            "served",
            $$"""
            count: {{Leased}}
            command: [python3, -m, http.server, "${PRYVD_PORT_HTTP}", --bind, "${PRYVD_ADDRESS}"]
            ports: { http: auto }
            checks: [{ http: / }]
            routes: { served.example: http }
            home: anywhere
            """
        );
        var guard = NodeProcesses.Guard(Nodes[0]);
        using var stop = new CancellationTokenSource();
        var load = (await TargetsAsync()).Select(target => SendRequestsAsync(target, stop.Token)).ToList();
        Assert.Equal(Leased, load.Count);

        await TimedAsync($"{Many} instances started", () => ApplyManyAsync("one"));
        await TimedAsync($"{Many} instances updated, a hundred at a time", () => ApplyManyAsync("two"));
        await TimedAsync($"{Many} instances deleted", DeleteManyAsync);

        await stop.CancelAsync();
        await Task.WhenAll(load);
        _http.Dispose();
        Output.WriteLine($"MEASURED {_answers} requests were answered, {_failures.Count} failed");
        Assert.Empty(_failures);
        Assert.Equal(guard, NodeProcesses.Guard(Nodes[0]));
    }

    private async Task TimedAsync(string what, Func<Task> step)
    {
        var began = Stopwatch.GetTimestamp();
        await step();
        Measured(what, Stopwatch.GetElapsedTime(began));
        Assert.Empty(_failures);
    }

    private async Task DeleteManyAsync()
    {
        (await Nodes[0].Cli("component", "delete", "many", "--yes", "--timeout", CommandTimeout)).Ok();
        await Until.Holds(
            "nothing of them runs",
            () => Task.FromResult(NodeProcesses.Components(Nodes[0]).Count <= Leased),
            Timeout
        );
    }

    private Task ApplyManyAsync(string text) =>
        ApplyAsync(
            "many",
            $$"""
            count: {{Many}}
            command: [sleep, "86400"]
            environment: { TEXT: {{text}} }
            update: { parallel: 100, healthy_for: 1s }
            """
        );

    private async Task ApplyAsync(string name, string keys)
    {
        var file = Nodes[0].PathOf($"{name}.yaml");
        await File.WriteAllTextAsync(file, $"component: {name}\n{keys}\n");
        await Until.Holds(
            $"{name} runs as its file says",
            async () =>
            {
                var result = await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", CommandTimeout);
                Assert.True(result.ExitCode is 0 or 1, $"{result}");
                return result.ExitCode == 0;
            },
            Timeout
        );
    }

    private async Task<IReadOnlyList<Uri>> TargetsAsync() =>
        [
            .. (await Nodes[0].CliJson("route", "list"))
                .Ok()
                .Json.GetProperty("routes")
                .EnumerateArray()
                .First()
                .GetProperty("targets")
                .EnumerateArray()
                .Select(target => new Uri(
                    $"http://{target.GetProperty("address").GetString()}:{target.GetProperty("port").GetInt32()}/"
                )),
        ];

    private async Task SendRequestsAsync(Uri target, CancellationToken stop)
    {
        using var timer = new PeriodicTimer(RequestInterval);
        using var ending = stop.Register(timer.Dispose);
        while (await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            try
            {
                _ = await _http.GetStringAsync(target, CancellationToken.None);
                Interlocked.Increment(ref _answers);
            }
            catch (Exception failure) when (failure is HttpRequestException or SocketException or TaskCanceledException)
            {
                _failures.Enqueue($"{DateTime.UtcNow:HH:mm:ss.fff} {target}: {failure.Message}");
            }
        }
    }
}
