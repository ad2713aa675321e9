using System.Diagnostics;
using System.Globalization;
using Pryv.V1;

namespace Benchmarks.Components;

/// <summary>Measures the time from setting a variable until a file that uses it is rendered on all three nodes (R6).</summary>
internal sealed class ConfigureBench(BenchOptions options, TextWriter output)
{
    private const int Times = 50;
    private const string Yaml =
        "component: reader\ncount: 3\ncommand: [sleep, \"1000000\"]\nfiles: [{ path: value, template: \"{{ var.value }}\" }]\n";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(1);

    public async Task RunAsync(CancellationToken stop)
    {
        await using var nodes = await Nodes.FormAsync(options.Pryvd, options.Directory, 3, stop);
        await SetAsync(nodes.All[0], 0, stop);
        await new Pryv.V1.Components.ComponentsClient(nodes.All[0].Channel).ApplyComponentsAsync(
            new ApplyComponentsRequest
            {
                Files =
                {
                    new ComponentFile { Name = "reader.yaml", Yaml = Yaml },
                },
            },
            deadline: DateTime.UtcNow.AddSeconds(10),
            cancellationToken: stop
        );
        await WaitForFilesAsync(nodes, 0, stop);
        var times = new List<double>();
        for (var value = 1; value <= Times; value++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(200), stop);
            var started = Stopwatch.GetTimestamp();
            await SetAsync(nodes.All[value % nodes.All.Count], value, stop);
            await WaitForFilesAsync(nodes, value, stop);
            times.Add(Stopwatch.GetElapsedTime(started).TotalSeconds);
        }

        output.WriteLine($"From 'var set' to the rendered file on the last of three nodes, one machine: {Spread.Format(times)}");
    }

    private static async Task SetAsync(NodeProcess node, int value, CancellationToken stop) =>
        await new Vars.VarsClient(node.Channel).SetVarsAsync(
            new SetVarsRequest
            {
                Scope = "cluster",
                Vars =
                {
                    new VarAssignment { Key = "value", Json = value.ToString(CultureInfo.InvariantCulture) },
                },
            },
            deadline: DateTime.UtcNow.AddSeconds(10),
            cancellationToken: stop
        );

    private static Task WaitForFilesAsync(Nodes nodes, int value, CancellationToken stop) =>
        Until.HoldsAsync(
            "all files are made",
            () => Task.FromResult(nodes.All.All(node => IsRendered(node, value))),
            Timeout,
            stop,
            PollInterval
        );

    private static bool IsRendered(NodeProcess node, int value)
    {
        var folder = Path.Combine(node.Data, "files", "reader");
        return Directory.Exists(folder)
            && Directory.GetFiles(folder, "value", SearchOption.AllDirectories) is [var file]
            && File.ReadAllText(file) == value.ToString(CultureInfo.InvariantCulture);
    }
}
