using System.Formats.Tar;
using System.Globalization;
using System.IO.Compression;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text.Json;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>
/// R1, H5, V5: an assignment that cannot be carried out fails or is retried within limits, reports what failed and where, and
/// affects nothing else. UnpackerTests and ArtifactFetchTests cover malicious archives and wrong checksums.
/// </summary>
public sealed class TroubleTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const int ArtifactBytes = 40 << 20;
    private const int ManyFiles = 600;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private IReadOnlyList<int> _bystanderPids = [];

    [LabFact("mkfs.ext4", "mount", "fallocate", "stat")]
    [Trait("requirement", "R1")]
    public async Task R1_an_instance_without_disk_space_reports_it_affects_no_other_and_runs_when_space_is_freed()
    {
        var disk = Own(new LabDisk(400, inodes: 4_000));
        await Nodes.FormAsync(Habitat.Plain, Habitat.Plain, disk.Habitat);
        await StartBystanderAsync("n3");
        File.WriteAllBytes(Nodes[0].PathOf("big.bin"), RandomNumberGenerator.GetBytes(ArtifactBytes));
        WriteArchive(Nodes[0].PathOf("many.tar.gz"));

        disk.LeaveMegabytes(30);
        await ApplyAsync("big", "artifact: big.bin\nconstraints: [{ tag: node, is: n3 }]");
        await FailedAsync("big", "disk", disk.Mount);
        Assert.True(disk.FreeMegabytes > 20, "the log and the state of the node need what is left");
        await AssertOthersUnaffectedAsync(Nodes[2]);
        disk.FreeSpace();
        await HealthyAsync("big");

        disk.LeaveInodes(ManyFiles / 2);
        await ApplyAsync("many", "artifact: many.tar.gz\nconstraints: [{ tag: node, is: n3 }]");
        await FailedAsync("many", "disk", disk.Mount, "is full");
        await Until.Holds("what was unpacked is gone again", () => Task.FromResult(disk.FreeInodes > ManyFiles / 3), Timeout);
        await AssertOthersUnaffectedAsync(Nodes[2]);
        disk.FreeSpace();
        await HealthyAsync("many");
        await AssertOthersUnaffectedAsync(Nodes[2]);
    }

    [Fact]
    [Trait("requirement", "R1")]
    public async Task R1_a_missing_system_user_is_reported_and_a_corrected_file_runs()
    {
        await Nodes.FormOneAsync();
        await StartBystanderAsync("n1");

        await ApplyAsync("stray", "user: nobody-of-this-name");
        await FailedAsync("stray", "nobody-of-this-name", "useradd");
        await AssertOthersUnaffectedAsync(Nodes[0]);

        await ApplyAsync("stray", "");
        await HealthyAsync("stray");
        await AssertOthersUnaffectedAsync(Nodes[0]);
    }

    [Fact]
    [Trait("requirement", "H5")]
    public async Task H5_an_instance_whose_port_is_in_use_crash_loops_with_the_reason_in_its_output_and_recovers_when_the_port_is_free()
    {
        await Nodes.FormOneAsync();
        await StartBystanderAsync("n1");
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var port = ((IPEndPoint)other.LocalEndpoint).Port;

        await ApplyAsync(
            "server",
            $$"""
            ports: { http: {{port}} }
            checks: [{ http: / }]
            restart: { first_delay: 100ms, last_delay: 500ms, loop_crashes: 3, loop_window: 6s }
            """,
            "/usr/bin/python3, -m, http.server, \"${PRYVD_PORT_HTTP}\", --bind, 127.0.0.1"
        );
        await Until.Holds("server/0 is in a crash loop", async () => await StateAsync("server") is ("crash_loop", _), Timeout);
        Assert.Contains("exited with code 1", (await StateAsync("server")).Detail, StringComparison.Ordinal);
        Assert.Contains(
            "Address already in use",
            (await Nodes[0].Cli("logs", "server/0", "-n", "5")).Ok().Out,
            StringComparison.Ordinal
        );
        await AssertOthersUnaffectedAsync(Nodes[0]);

        other.Stop();
        await HealthyAsync("server");
        await AssertOthersUnaffectedAsync(Nodes[0]);
    }

    [Fact]
    [Trait("requirement", "R1")]
    public async Task R1_a_prepare_step_that_hangs_is_killed_with_its_children_at_its_timeout_reported_and_retried()
    {
        await Nodes.FormOneAsync();
        await StartBystanderAsync("n1");
        var started = Nodes[0].PathOf("started");
        List<int> Children() => [.. File.ReadAllLines(started).Select(line => int.Parse(line, CultureInfo.InvariantCulture))];

        await ApplyAsync(
            "hanging",
            $$"""
            prepare:
              - command: [sh, -c, "(sleep 100001 > /dev/null 2>&1 & echo $! >> {{started}}); sleep 100002"]
                timeout: 1s
            """
        );
        await FailedAsync("hanging", "Prepare step 1 of 1 (sh) did not finish within 1000 ms", Nodes[0].DataDir);
        await Until.Holds("it is tried again", () => Task.FromResult(Children().Count >= 2), Timeout);
        Assert.False(NodeProcesses.IsAlive(Children()[0]), "the child of the first attempt has outlived its timeout");
        await AssertOthersUnaffectedAsync(Nodes[0]);

        await ApplyAsync("hanging", "prepare: [[\"true\"]]");
        await HealthyAsync("hanging");

        // The new version can be healthy before the last attempt of the old one has timed out.
        await Until.Holds("all children are killed", () => Task.FromResult(!Children().Exists(NodeProcesses.IsAlive)), Timeout);
        await AssertOthersUnaffectedAsync(Nodes[0]);
    }

    [Fact]
    [Trait("requirement", "V5")]
    public async Task V5_logs_are_followed_from_another_node_without_gap_or_repeat_over_the_death_of_the_instances_daemon()
    {
        await Nodes.FormThreeAsync();
        await ApplyAsync(
            "counter",
            "constraints: [{ tag: node, is: n3 }]",
            "sh, -c, \"i=0; while :; do echo line $i; i=$((i+1)); sleep 0.02; done\""
        );
        await HealthyAsync("counter");
        await Until.Holds(
            "there are old lines",
            async () => Numbers((await Nodes[0].Cli("logs", "counter/0", "-n", "20")).Out.Split('\n')).Count == 20,
            Timeout
        );

        using var logs = new CliLines(Nodes[0], "logs", "counter/0", "-f", "-n", "5");
        await Until.Holds("old and new lines are shown", () => Task.FromResult(Numbers(logs.Lines).Count > 20), Timeout);
        Nodes[2].Kill();
        await Until.Holds(
            "it is said that the node cannot be reached",
            () =>
                Task.FromResult(
                    logs.Lines.Any(l =>
                        l.StartsWith("[pryvd: ", StringComparison.Ordinal) && l.Contains("n3", StringComparison.Ordinal)
                    )
                ),
            Timeout
        );
        var last = Numbers(logs.Lines)[^1];
        await Nodes[2].StartAsync();
        await Until.Holds("the lines go on", () => Task.FromResult(Numbers(logs.Lines)[^1] > last + 50), Timeout);

        var numbers = Numbers(logs.Lines);
        Assert.Equal(Enumerable.Range(numbers[0], numbers.Count), numbers);
        Assert.False(logs.HasExited);
    }

    /// <summary>Returns the numbers that the counter printed. The other lines are messages from pryvd.</summary>
    private static List<int> Numbers(IEnumerable<string> lines) =>
        [
            .. lines
                .Where(line => line.StartsWith("line ", StringComparison.Ordinal))
                .Select(line => int.Parse(line[5..], CultureInfo.InvariantCulture)),
        ];

    /// <summary>Starts a healthy component that the failures must not affect.</summary>
    private async Task StartBystanderAsync(string node)
    {
        await ApplyAsync("beside", $"constraints: [{{ tag: node, is: {node} }}]");
        await HealthyAsync("beside");
        _bystanderPids = NodeProcesses.Components(Nodes.Nodes.Single(n => n.Name == node), "beside/0");
        Assert.Single(_bystanderPids);
    }

    /// <summary>Asserts that the daemon still accepts writes and that the healthy component was not restarted.</summary>
    private async Task AssertOthersUnaffectedAsync(Node node)
    {
        (await node.Cli("var", "set", $"seen={DateTime.UtcNow.Ticks}")).Ok();
        Assert.Equal("healthy", (await StateAsync("beside")).State);
        Assert.Equal(_bystanderPids, NodeProcesses.Components(node, "beside/0"));
    }

    private async Task ApplyAsync(string name, string more, string command = "sleep, \"100000\"")
    {
        var file = Nodes[0].PathOf($"{name}.yaml");
        await File.WriteAllTextAsync(file, $"component: {name}\ncommand: [{command}]\n{more}\n");
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--detach")).Ok();
    }

    private Task HealthyAsync(string component) =>
        Until.Holds($"{component}/0 is healthy", async () => await StateAsync(component) is ("healthy", _), Timeout);

    private async Task FailedAsync(string component, params string[] expectedTexts)
    {
        // The instance is retried soon, so assert on the state that the wait observed.
        var (state, detail) = ("", "");
        await Until.Holds(
            $"{component}/0 has failed",
            async () => ((state, detail) = await StateAsync(component)).state == "failed",
            Timeout
        );
        Assert.All(expectedTexts, text => Assert.Contains(text, detail, StringComparison.Ordinal));
    }

    private async Task<(string State, string Detail)> StateAsync(string component)
    {
        var shown = await Nodes[0].CliJson("component", "show", component);
        var instance =
            shown.ExitCode == 0
                ? shown.Json.GetProperty("component").GetProperty("instances").EnumerateArray().FirstOrDefault()
                : default;
        return instance.ValueKind == JsonValueKind.Object
            ? (instance.GetProperty("state").GetString()!, instance.GetProperty("detail").GetString()!)
            : ("", "");
    }

    private static void WriteArchive(string path)
    {
        using var file = File.Create(path);
        using var gzip = new GZipStream(file, CompressionLevel.Fastest);
        using var tar = new TarWriter(gzip);
        for (var i = 0; i < ManyFiles; i++)
        {
            tar.WriteEntry(new PaxTarEntry(TarEntryType.RegularFile, $"files/{i}"));
        }
    }
}
