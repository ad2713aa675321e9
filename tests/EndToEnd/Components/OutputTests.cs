using System.Net.Sockets;
using System.Text;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>V3, V5: the output of instances, as 'pryvd logs' shows it.</summary>
public sealed class OutputTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    [Fact]
    [Trait("requirement", "V5")]
    public async Task V5_output_is_shown_as_written_and_an_instance_that_has_not_run_is_reported()
    {
        await Nodes.FormOneAsync();
        var node = Nodes[0];
        await ApplyAsync(
            "wide",
            "count: 2",
            "printf 'a\\\\tb\\\\n'; head -c 150000 /dev/zero | tr '\\\\0' x; echo; echo ${ZIP}; exec sleep 100000",
            "environment: { ZIP: 01234 }"
        );
        await Until.Holds(
            "all is written",
            async () => (await node.Cli("logs", "wide/1")).Out.Contains("01234", StringComparison.Ordinal),
            Timeout
        );

        var lines = (await node.Cli("logs", "wide/1")).Ok().Out.TrimEnd('\n').Split('\n');
        Assert.Equal("a\tb", lines[0]);
        Assert.Equal(new string('x', 150_000), string.Concat(lines[1..^1]));
        Assert.Equal("01234", lines[^1]);

        // Lines are sorted by time, so the order of the two instances is arbitrary.
        string[] last = ["wide/0  01234", "wide/1  01234"];
        await Until.Holds(
            "all instances have written",
            async () =>
                last.SequenceEqual(
                    (await node.Cli("logs", "wide", "-n", "1")).Out.TrimEnd('\n').Split('\n').Order(StringComparer.Ordinal)
                ),
            Timeout
        );
        var head = await PryvdProgram.RunAsync(
            ["logs", "wide", "-f", "--socket", node.Socket],
            commandPrefix: ["/bin/sh", "-c", "\"$0\" \"$@\" | head -n 1"]
        );
        Assert.Matches("^wide/[01]  a\tb\n$", head.Ok().Out);
        Assert.Matches(
            @"^20\d\d-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z  01234\n$",
            (await node.Cli("logs", "wide/0", "-n", "1", "-t")).Ok().Out
        );

        await ApplyAsync("nowhere", "constraints: [{ tag: moon }]", "exec sleep 1", "");
        Assert.Contains("nowhere/0 has not run yet", (await node.Cli("logs", "nowhere/0")).Ok().Out, StringComparison.Ordinal);
        using (var waiting = new CliLines(node, "logs", "nowhere/0", "-f"))
        {
            await Until.Holds(
                "a follower of the logs is told why there is no output",
                () =>
                    Task.FromResult(
                        waiting.Lines.Any(line => line.Contains("nowhere/0 is not running", StringComparison.Ordinal))
                    ),
                Timeout
            );
            await ApplyAsync("nowhere", "", "echo here; exec sleep 100000", "");
            await Until.Holds("its output follows once it runs", () => Task.FromResult(waiting.Lines.Contains("here")), Timeout);
        }

        (await node.Cli("logs", "nowhere/1")).Refused(4, "no instance nowhere/1");
        (await node.Cli("logs", "nobody")).Refused(4, "nobody");
    }

    [Fact]
    [Trait("requirement", "V5")]
    public async Task V5_following_the_logs_of_an_instance_continues_on_its_next_node_and_back()
    {
        await Nodes.FormThreeAsync();
        await ApplyAsync("roamer", "home: anywhere", "while :; do echo on ${PRYVD_NODE}; sleep 0.1; done", "");
        var first = await NodeOfAsync("roamer/0", "");
        using var local = new CliLines(Nodes.Nodes.Single(node => node.Name == first), "logs", "roamer/0", "-f", "-n", "1");
        using var remote = new CliLines(Nodes.Nodes.First(node => node.Name != first), "logs", "roamer", "-f", "-n", "1");
        await ShowAsync(first);

        // R17: 'pryvd exec' works from another node, with a real terminal at both ends.
        var visit = await PryvdProgram.RunAsync(
            ["--socket", Nodes.Nodes.First(node => node.Name != first).Socket, "exec", "roamer"],
            commandPrefix:
            [
                "/bin/sh",
                "-c",
                "printf 'test -t 0 && test -t 2 && echo on=$PRYVD_NODE; exit 7\\n' | script -qec \"$0 $*\" /dev/null",
            ]
        );
        Assert.Equal(7, visit.ExitCode);
        Assert.Contains($"on={first}", visit.Out, StringComparison.Ordinal);

        (await Nodes[0].Cli("node", "drain", first)).Ok();
        var second = await NodeOfAsync("roamer/0", first);
        await ShowAsync(second);
        await Until.Holds("the change of node is reported", () =>
            Task.FromResult(local.Lines.Any(line => line.Contains($"roamer/0 is on node {second} now", StringComparison.Ordinal)))
        );

        (await Nodes[0].Cli("node", "restore", first)).Ok();
        foreach (var other in Nodes.Nodes.Where(node => node.Name != first))
        {
            (await Nodes[0].Cli("node", "drain", other.Name)).Ok();
        }

        var before = local.Lines.Count(line => line == $"on {first}");
        await Until.Holds("it is back", async () => await NodeOfAsync("roamer/0", "") == first, Timeout);
        await Until.Holds(
            "its new lines there are shown",
            () => Task.FromResult(local.Lines.Count(line => line == $"on {first}") > before + 10),
            Timeout
        );

        Task ShowAsync(string name) =>
            Until.Holds(
                $"both show lines of {name}",
                () => Task.FromResult(local.Lines.Contains($"on {name}") && remote.Lines.Contains($"roamer/0  on {name}")),
                Timeout
            );
    }

    /// <summary>Invariant 10, for the daemon's own log.</summary>
    [Fact]
    [Trait("requirement", "V4")]
    public async Task V4_a_node_whose_log_is_not_read_keeps_answering_and_later_reports_the_dropped_entries()
    {
        int[] calls = [3_000, 14_000];
        const int hangUp = 1;
        var folder = Directory.CreateTempSubdirectory("pryvd-pipe-");
        var pipe = Path.Combine(folder.FullName, "log");
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified)
        {
            ReceiveTimeout = (int)Timeout.TotalMilliseconds,
        };
        systemd.Bind(new UnixDomainSocketEndPoint(pipe + ".notify"));
        var node = Nodes.Add(
            habitat: new Habitat
            {
                CommandPrefix =
                [
                    "/bin/sh",
                    "-c",
                    "export NOTIFY_SOCKET=\"$0.notify\"; mkfifo \"$0\" && exec 3<>\"$0\" && exec \"$@\" >&3 3>&-",
                    pipe,
                ],
            }
        );
        await node.StartAsync();
        await Nodes.InitAsync();

        // Each call is rejected and logs about half a kilobyte. The first batch fills the pipe and blocks the writer thread. The
        // second batch exceeds what the log can queue.
        var file = new Pryv.V1.ComponentFile
        {
            Name = "x.yaml",
            Yaml = string.Concat(Enumerable.Range(0, 4).Select(i => $"unknown{i}: 1\n")),
        };
        foreach (var count in calls)
        {
            await Parallel.ForEachAsync(
                Enumerable.Range(0, count),
                new ParallelOptions { MaxDegreeOfParallelism = 32 },
                async (_, stop) =>
                    await Assert.ThrowsAsync<Grpc.Core.RpcException>(async () =>
                        await node.Components.ApplyComponentsAsync(
                            new Pryv.V1.ApplyComponentsRequest { Files = { file } },
                            deadline: DateTime.UtcNow + Timeout,
                            cancellationToken: stop
                        )
                    )
            );
            (await node.Cli("var", "set", $"answered={count}", "--timeout", "60s")).Ok();
        }

        // Reload the configuration while the log is blocked. There is no room for the log entry about the reload.
        Signals.Send(node.ProcessId, hangUp);
        WaitForNotification(systemd, "RELOADING=1");
        WaitForNotification(systemd, "READY=1");

        using var log = new StreamReader(new FileStream(pipe, FileMode.Open, FileAccess.Read));
        var logged = 0;
        while (
            await log.ReadLineAsync().WaitAsync(Timeout) is { } line
            && !line.Contains("log entries were dropped", StringComparison.Ordinal)
        )
        {
            logged += line.Contains("ApplyComponents", StringComparison.Ordinal) ? 1 : 0;
        }

        Assert.Equal(calls.Sum(), logged);
        folder.Delete(recursive: true);
    }

    /// <summary>Waits until the daemon sends systemd a notification with this prefix.</summary>
    private static void WaitForNotification(Socket systemd, string prefix)
    {
        var buffer = new byte[4096];
        while (!Encoding.UTF8.GetString(buffer, 0, systemd.Receive(buffer)).StartsWith(prefix, StringComparison.Ordinal)) { }
    }

    private async Task ApplyAsync(string name, string more, string script, string last)
    {
        var file = Nodes[0].PathOf($"{name}.yaml");
        await File.WriteAllTextAsync(file, $"component: {name}\ncommand: [/bin/sh, -c, \"{script}\"]\n{more}\n{last}\n");
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--detach")).Ok();
    }

    /// <summary>Waits until the instance is healthy on a node other than the given one, and returns that node's name.</summary>
    private Task<string> NodeOfAsync(string instance, string previous) =>
        Until.Found(
            $"{instance} is healthy elsewhere than on '{previous}'",
            async () =>
            {
                var reply = await Nodes[0]
                    .Components.GetComponentAsync(
                        new Pryv.V1.GetComponentRequest
                        {
                            Name = instance.Split('/')[0],
                            Mode = new Pryv.V1.ReadMode { Stale = true },
                        }
                    );
                return reply
                    .Component.Instances.FirstOrDefault(item =>
                        item.Id == instance && item.State == "healthy" && item.Node != previous
                    )
                    ?.Node;
            },
            Timeout
        );
}
