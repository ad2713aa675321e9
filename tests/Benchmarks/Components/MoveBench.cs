using System.Diagnostics;
using System.Globalization;
using Pryv.V1;

namespace Benchmarks.Components;

/// <summary>
/// Measures moving an instance with its data (S1): the total time compared with plain rsync over ssh on the same loopback
/// interface, and the instance's downtime when little data has changed.
/// </summary>
internal sealed class MoveBench(BenchOptions options, TextWriter output)
{
    private const string Yaml =
        "component: data\ncommand: [/bin/sh, -c, 'while :; do date +%s%N >> \"$PRYVD_DATA/beats\"; sleep 0.01; done']\n";
    private const int Files = 2_000;
    private const int FileBytes = 1 << 20;
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    public async Task RunAsync(CancellationToken stop)
    {
        using var ssh = new LocalSsh(Path.GetFullPath(options.Directory));
        await using var nodes = await Nodes.FormAsync(options.Pryvd, options.Directory, 3, stop);
        var first = nodes.All[0];
        await new Pryv.V1.Components.ComponentsClient(first.Channel).ApplyComponentsAsync(
            new ApplyComponentsRequest
            {
                Files =
                {
                    new ComponentFile { Name = "data.yaml", Yaml = Yaml },
                },
            },
            deadline: DateTime.UtcNow.AddSeconds(30),
            cancellationToken: stop
        );
        await Until.HoldsAsync(
            "the instance runs",
            () => Task.FromResult(HomeOf(nodes) is { } home && File.Exists(Path.Combine(home, "beats"))),
            Timeout,
            stop
        );
        Fill(HomeOf(nodes)!);
        var (moves, copies, gaps) = (new List<double>(), new List<double>(), new List<double>());
        for (var pair = 0; pair < options.Pairs; pair++)
        {
            copies.Add(await ssh.CopyAsync(HomeOf(nodes)!, stop));
            var started = Stopwatch.GetTimestamp();
            await MoveAsync(first, stop);
            moves.Add(Stopwatch.GetElapsedTime(started).TotalSeconds);
            gaps.Add(LongestGap(Path.Combine(HomeOf(nodes)!, "beats")));
        }

        output.WriteLine($"{Files} files of {FileBytes >> 20} MiB to another node, with the start there: {Spread.Format(moves)}");
        output.WriteLine($"The same folder by rsync over ssh on the loopback: {Spread.Format(copies)}");
        output.WriteLine($"The instance did not run for: {Spread.Format(gaps)}");
    }

    /// <summary>Returns the home that is in use. The source node of a move may not have renamed its old copy yet.</summary>
    private static string? HomeOf(Nodes nodes) =>
        nodes
            .All.Select(node => Path.Combine(node.Data, "homes", "data", "0"))
            .Where(Directory.Exists)
            .MaxBy(home => File.GetLastWriteTimeUtc(Path.Combine(home, "beats")));

    private static void Fill(string home)
    {
        var bytes = new byte[FileBytes];
        for (var file = 0; file < Files; file++)
        {
            Random.Shared.NextBytes(bytes);
            var path = Path.Combine(home, file.ToString(CultureInfo.InvariantCulture));
            File.WriteAllBytes(path, bytes);
            File.SetLastWriteTimeUtc(path, DateTime.UtcNow.AddDays(-1));
        }
    }

    private static async Task MoveAsync(NodeProcess node, CancellationToken stop)
    {
        var jobs = new Jobs.JobsClient(node.Channel);
        var id = (
            await jobs.MoveInstanceAsync(
                new MoveInstanceRequest { Instance = "data/0", KeepMs = 0 },
                deadline: DateTime.UtcNow.AddSeconds(30),
                cancellationToken: stop
            )
        ).Versions[0];
        using var watch = jobs.WatchJob(new WatchJobRequest { Id = id }, cancellationToken: stop);
        var last = "";
        while (await watch.ResponseStream.MoveNext(stop))
        {
            last = watch.ResponseStream.Current.Job?.State ?? last;
        }

        if (last != "done")
        {
            throw new BenchException($"the move ended {last}");
        }
    }

    /// <summary>Returns the longest gap between two consecutive heartbeats of the instance, in seconds.</summary>
    private static double LongestGap(string beats)
    {
        var times = File.ReadLines(beats)
            .TakeLast(20_000)
            .Select(line => long.Parse(line, CultureInfo.InvariantCulture) / 1e9)
            .ToList();
        return times.Zip(times.Skip(1), (one, next) => next - one).Max();
    }
}
