using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Pryv.V1;

namespace Benchmarks.Components;

/// <summary>
/// Measures how long an instance is paused for a backup (S5) or a standby sync (S8). The instance has 2 GB in 16 files and writes
/// 10 MB per second at random offsets, like a database.
/// </summary>
internal sealed partial class PauseBench(BenchOptions options, TextWriter output)
{
    private const string Yaml = """
        component: writer
        command:
          - /usr/bin/python3
          - -c
          - |
            import os, random, time
            files = [os.open(f"{n}", os.O_RDWR | os.O_CREAT) for n in range(16)]
            for file in files:
                for piece in range(128):
                    os.pwrite(file, os.urandom(1 << 20), piece << 20)
            open("ready", "w").close()
            began, written = time.monotonic(), 0
            while True:
                while written < (time.monotonic() - began) * 10e6:
                    os.pwrite(random.choice(files), os.urandom(8192), random.randrange(16384) * 8192)
                    written += 8192
                time.sleep(0.005)
        """;

    private const string Quiet = """
        component: quiet
        command:
          - /usr/bin/python3
          - -c
          - |
            import os, time
            for n in range(50000):
                os.makedirs(f"{n // 1000}", exist_ok=True)
                with open(f"{n // 1000}/{n}", "w") as file:
                    file.write("quiet" * 100)
            open("ready", "w").close()
            time.sleep(1e9)
        standby: 1s
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(20);

    public async Task RunAsync(CancellationToken stop)
    {
        await using var nodes = await Nodes.FormAsync(options.Pryvd, options.Directory, 2, stop);
        var home = await StartAsync(nodes, "writer", Yaml, stop);
        var repository = Path.Combine(options.Directory, "backups");
        await nodes.CliAsync(home, ["backup", "setup", repository], stop);

        // Raise the pause limit, because other work may keep the CPUs busy.
        await nodes.CliAsync(home, ["var", "set", "pryvd.hold_ms=10000"], stop);
        for (var backup = 0; backup < options.Pairs; backup++)
        {
            await nodes.CliAsync(home, ["backup", "create", "writer/0"], stop);
        }

        Directory.Delete(repository, recursive: true);
        var backupPauses = await ReadPausesAsync(home, stop);
        output.WriteLine(
            $"Pause for a backup of 2 GB with 10 MB/s of writes: {Spread.Format(backupPauses)}; {backupPauses.Count} times for {options.Pairs} backups"
        );

        await nodes.CliAsync(home, ["var", "set", "pryvd.standby=10s"], stop);
        var marker = SyncMarkerPath(nodes.All.Single(node => node != home), "writer");
        await RoundsAsync(marker, options.Pairs, stop);
        var standbyPauses = (await ReadPausesAsync(home, stop))[backupPauses.Count..];
        output.WriteLine(
            $"The same for a standby: {Spread.Format(standbyPauses)}; {standbyPauses.Count} times for {options.Pairs} rounds"
        );

        await nodes.CliAsync(home, ["component", "delete", "writer", "--yes"], stop);
        await QuietAsync(nodes, stop);
    }

    /// <summary>Measures the cost of sync rounds that find no changes.</summary>
    private async Task QuietAsync(Nodes nodes, CancellationToken stop)
    {
        var home = await StartAsync(nodes, "quiet", Quiet, stop);
        var marker = SyncMarkerPath(nodes.All.Single(node => node != home), "quiet");
        await RoundsAsync(marker, 2, stop);
        var (before, rounds) = (ProcessorTime(nodes), await CountAsync(marker, stop));
        var with = ProcessorTime(nodes) - before;
        await nodes.CliAsync(home, ["var", "set", "pryvd.standby=0s"], stop);
        await ApplyAsync(home, Quiet.Replace("standby: 1s", "standby: none", StringComparison.Ordinal), stop);
        before = ProcessorTime(nodes);
        _ = await CountAsync(marker, stop);
        var without = ProcessorTime(nodes) - before;
        output.WriteLine(
            $"A round costs a quiet instance with 50,000 files {(with - without).TotalMilliseconds / Math.Max(1, rounds):F0} ms of processor time on both nodes together ({rounds} rounds)"
        );
    }

    private static TimeSpan ProcessorTime(Nodes nodes) => TimeSpan.FromTicks(nodes.All.Sum(node => node.ProcessorTime().Ticks));

    /// <returns>The instance's node, once the instance has written its files.</returns>
    private static async Task<NodeProcess> StartAsync(Nodes nodes, string name, string yaml, CancellationToken stop)
    {
        await ApplyAsync(nodes.All[0], yaml, stop);
        NodeProcess? home = null;
        await Until.HoldsAsync(
            $"{name} has written its files",
            () =>
                Task.FromResult(
                    (home = nodes.All.FirstOrDefault(node => File.Exists(Path.Combine(node.Data, $"homes/{name}/0/ready"))))
                        is not null
                ),
            Timeout,
            stop,
            TimeSpan.FromMilliseconds(100)
        );
        return home!;
    }

    private static async Task ApplyAsync(NodeProcess node, string yaml, CancellationToken stop) =>
        await new Pryv.V1.Components.ComponentsClient(node.Channel).ApplyComponentsAsync(
            new ApplyComponentsRequest
            {
                Files =
                {
                    new ComponentFile { Name = "bench.yaml", Yaml = yaml },
                },
            },
            deadline: DateTime.UtcNow.AddSeconds(10),
            cancellationToken: stop
        );

    /// <summary>Path of the file that names the complete standby copy. Each sync round rewrites the file.</summary>
    private static string SyncMarkerPath(NodeProcess standbyNode, string name) =>
        Path.Combine(standbyNode.Data, $"homes/{name}/0.standby/whole");

    private static async Task RoundsAsync(string marker, int count, CancellationToken stop)
    {
        for (var round = 0; round < count; round++)
        {
            var last = File.GetLastWriteTimeUtc(marker);
            await Until.HoldsAsync(
                "a sync round is complete",
                () => Task.FromResult(File.GetLastWriteTimeUtc(marker) != last),
                Timeout,
                stop,
                TimeSpan.FromMilliseconds(100)
            );
        }
    }

    /// <returns>The number of sync rounds within <see cref="Duration"/>.</returns>
    private static async Task<int> CountAsync(string marker, CancellationToken stop)
    {
        var (rounds, last) = (0, File.GetLastWriteTimeUtc(marker));
        for (var started = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(started) < Duration; await Task.Delay(100, stop))
        {
            var now = File.GetLastWriteTimeUtc(marker);
            rounds += now != last ? 1 : 0;
            last = now;
        }

        return rounds;
    }

    /// <returns>The duration of each pause of the writer, in seconds.</returns>
    private static async Task<List<double>> ReadPausesAsync(NodeProcess home, CancellationToken stop) =>
        [
            .. PauseLogLine()
                .Matches(await File.ReadAllTextAsync(Path.Combine(home.Data, "guard/guard.log"), stop))
                .Select(time => int.Parse(time.Groups[1].Value, CultureInfo.InvariantCulture) / 1_000.0),
        ];

    [GeneratedRegex(@"writer/0: \d+ processes were paused for (\d+) ms")]
    private static partial Regex PauseLogLine();
}
