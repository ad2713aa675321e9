using System.Diagnostics;
using System.Text.Json;
using EndToEnd.Components;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd;

/// <summary>M14: a virtual machine is cloned, or started from a backup. Only one machine may run with a given identity.</summary>
public sealed class CopiedMachineTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Writer = """
        component: db
        constraints: [{ tag: node, is: n3 }]
        command: [sh, -c, 'while sleep 0.1; do echo row >>"$PRYVD_DATA/rows"; done']
        """;

    /// <summary>Followers copy what the primary has sent last.</summary>
    private const string Replicated = """
        component: store
        replicas: 2
        constraints: [{ tag: node, is: [n2, n3] }]
        command: [sh, -c, 'while sleep 0.1; do if [ "$PRYVD_ROLE" = primary ]; then echo row >>"$PRYVD_DATA/rows"; cp "$PRYVD_DATA/rows" WIRE.new; mv WIRE.new WIRE; else cp WIRE "$PRYVD_DATA/rows"; fi; done']
        hooks: { position: [sh, -c, 'wc -l <"$PRYVD_DATA/rows"'] }
        """;

    [Fact]
    [Trait("requirement", "M14")]
    public async Task M14_a_clone_of_a_running_machine_starts_nothing_and_an_old_copy_that_replaces_it_does_not_vote_until_it_has_caught_up()
    {
        await Nodes.FormThreeAsync();
        var (n1, n3) = (Nodes[0], Nodes[2]);
        await File.WriteAllTextAsync(n1.PathOf("db.yaml"), Writer);
        (await n1.Cli("component", "apply", n1.PathOf("db.yaml"), "--yes")).Ok();
        var (clone, backup) = (Nodes.Add("clone"), Nodes.Add("backup"));
        await CopyAsync(n3, clone);
        await CopyAsync(n3, backup);
        var oldMember = (await n1.StatusAsync()).Members.Single(member => member.Name == "n3").Member_;

        // Start a clone while the original machine is running.
        var rows = Rows(clone);
        await clone.StartAsync();
        var refused = await clone.StatusAsync();
        Assert.Equal("stopped", refused.State);
        Assert.Contains($"copy of node n3, which runs at {n3.Listen}", refused.Problem, StringComparison.Ordinal);
        await Until.Holds("the cluster names the clone", async () =>
            (await n1.StatusAsync()).Notices.Any(notice => notice.Contains($"{clone.Listen}", StringComparison.Ordinal))
        );
        await WaitForWritesAsync(n3);
        Assert.Equal(rows, Rows(clone));

        // Follow the advice in the clone's status to turn it into a separate node.
        (await clone.Cli("leave", "--force", "--yes")).Ok();
        (await clone.JoinAsync(n1, await TestCluster.TokenAsync(n1))).Ok();
        await Nodes.VotersAsync(3);
        await WaitForWritesAsync(n3);

        // A backup that starts while the original hangs replaces the original. It lacks writes that the original has
        // acknowledged.
        (await n1.Cli("var", "set", "meanwhile=1")).Ok();
        n3.Pause();
        await backup.StartAsync();
        await Until.Holds("the backup is n3, as a new member", async () =>
            (await n1.StatusAsync()).Members.Where(member => member.Name == "n3").ToList() is [{ State: "ready" } member]
            && member.Address == $"{backup.Listen}"
            && member.Member_ != oldMember
        );
        Assert.Equal("1", (await backup.Cli("var", "get", "meanwhile")).Ok().Out.Trim());
        await WaitForWritesAsync(backup);

        // When the original resumes, it is the duplicate.
        n3.Resume();
        await Until.Holds("n3 gives way", async () =>
            await n3.TryStatusAsync() is { State: "stopped" } status
            && status.Problem.Contains($"{backup.Listen}", StringComparison.Ordinal)
        );
        var (rowsThere, since) = (Rows(n3), Stopwatch.GetTimestamp());
        await Until.Holds("nothing writes there any more", () =>
        {
            (rowsThere, since) = Rows(n3) == rowsThere ? (rowsThere, since) : (Rows(n3), Stopwatch.GetTimestamp());
            return Task.FromResult(Stopwatch.GetElapsedTime(since) > TimeSpan.FromSeconds(1));
        });
        await WaitForWritesAsync(backup);
    }

    [Fact]
    [Trait("requirement", "M14")]
    public async Task M14_a_single_machine_keeps_working_at_a_new_address()
    {
        await Nodes.FormOneAsync();
        var moved = Nodes.Add("moved");
        Nodes[0].Kill();
        await CopyAsync(Nodes[0], moved);
        await moved.StartAsync();
        (await moved.Cli("var", "set", "here=1")).Ok();
        Assert.Equal("n1", (await moved.StatusAsync()).Node);
    }

    /// <summary>
    /// The primary's machine loses power and restarts at once with a much older disk. A follower has everything that was written
    /// since.
    /// </summary>
    [Fact]
    [Trait("requirement", "M14")]
    [Trait("requirement", "H3")]
    public async Task M14_a_primary_whose_disk_is_older_than_that_of_a_follower_follows_it()
    {
        await Nodes.FormThreeAsync();
        var n1 = Nodes[0];
        await File.WriteAllTextAsync(
            n1.PathOf("store.yaml"),
            Replicated.Replace("WIRE", n1.PathOf("wire"), StringComparison.Ordinal)
        );
        (await n1.Cli("component", "apply", n1.PathOf("store.yaml"), "--yes")).Ok();
        var first = await Until.Found("a primary writes, and another copy follows", async () =>
            await CopiesAsync(n1) is { Count: 2 } copies && copies.All(copy => copy.State == "healthy")
                ? copies.Single(copy => copy.Role == "primary")
                : null
        );
        var (victim, successor) = first.Node == "n2" ? (Nodes[1], Nodes[2]) : (Nodes[2], Nodes[1]);
        var old = Nodes.Add("old");
        await CopyAsync(victim, old);
        var copied = Rows(old, "store");
        (await n1.Cli("var", "set", "meanwhile=1")).Ok();
        await Until.Holds("much is written after the copy, and the follower has it", async () =>
            Rows(successor, "store") > copied + 20
            && (await n1.CliJson("event", "list")).Ok().Out.Contains("instance.in_sync", StringComparison.Ordinal)
        );

        NodeProcesses.KillAll(victim);
        var written = Rows(successor, "store");
        await old.StartAsync();
        await Until.Holds("the other copy is the primary, and the first one follows", async () =>
            await CopiesAsync(n1) is { Count: 2 } copies
            && copies.All(copy => copy.State == "healthy" && copy.Role == (copy.Node == successor.Name ? "primary" : "follower"))
        );
        await Until.Holds("both have what was written before, and more", () =>
            Task.FromResult(Rows(successor, "store") > written && Rows(old, "store") > written)
        );
    }

    /// <summary>
    /// The standby is newer than the disk. While the component is stopped, only the node knows this, and a move would make the
    /// older data the home.
    /// </summary>
    [LabFact]
    [Trait("requirement", "M14")]
    [Trait("requirement", "S8")]
    public async Task M14_a_stopped_instance_on_an_older_disk_cannot_move_and_fails_over_to_its_standby()
    {
        await Nodes.FormThreeAsync();
        var (n1, home) = (Nodes[0], Nodes[2]);
        await File.WriteAllTextAsync(
            n1.PathOf("db.yaml"),
            $"{Writer.Replace("is: n3", "is: [n2, n3]", StringComparison.Ordinal)}\nstandby: 1s\n"
        );
        (await n1.Cli("component", "apply", n1.PathOf("db.yaml"), "--yes")).Ok();
        home =
            (await n1.CliJson("component", "show", "db"))
                .Ok()
                .Json.GetProperty("component")
                .GetProperty("instances")[0]
                .GetProperty("node")
                .GetString() == home.Name
                ? home
                : Nodes[1];
        var (other, old) = (home == Nodes[1] ? Nodes[2] : Nodes[1], Nodes.Add("old"));
        await Until.Holds("db writes", () => Task.FromResult(Rows(home) > 0));
        await CopyAsync(home, old);
        var copied = Rows(old);
        await Until.Holds("the standby has more than the copy", () => Task.FromResult(StandbyRows(other) > copied + 20));
        (await n1.Cli("component", "stop", "db")).Ok();
        (await n1.Cli("var", "set", "meanwhile=1")).Ok();
        NodeProcesses.KillAll(home);
        await old.StartAsync();
        await Until.Holds("the node is back with the older disk", async () =>
            (await n1.StatusAsync()).Members.Where(member => member.Name == home.Name).ToList() is [{ State: "ready" } member]
            && member.Address == $"{old.Listen}"
        );

        var refused = await n1.Cli("component", "move", "db/0", "--to", other.Name);
        Assert.True(
            refused.ExitCode != 0 && refused.Error.Contains("pryvd failover db/0", StringComparison.Ordinal),
            $"{refused}"
        );
        (await n1.Cli("component", "failover", "db/0", "--yes")).Ok();
        (await n1.Cli("component", "start", "db")).Ok();
        await Until.Holds("db goes on with what its standby had", () => Task.FromResult(Rows(other) > copied + 20));
    }

    /// <summary>Without a quorum a node cannot know whether its disk is an image that is older than the standby.</summary>
    [LabFact]
    public async Task An_instance_with_a_standby_waits_after_a_boot_without_a_quorum_until_a_person_starts_it()
    {
        var (home, standbyNode) = await StartWithStandbyAsync();
        foreach (var node in Nodes.Nodes)
        {
            NodeProcesses.KillAll(node);
        }

        var rows = Rows(home);
        await home.StartAsync();
        await Until.Holds("status names the waiting instance", async () =>
            (await home.StatusAsync()).Needs.Any(need => need.Code == "disk_unverified")
        );
        Assert.Equal(rows, Rows(home));

        (await home.Cli("component", "adopt", "db/0", "--from", "homes/db/0")).Ok();
        await WaitForWritesAsync(home);
        Assert.DoesNotContain((await home.StatusAsync()).Needs, need => need.Code == "disk_unverified");
        await Task.WhenAll(Nodes.Nodes.Where(node => node != home).Select(node => node.StartAsync()));
        var written = Rows(home);
        await Until.Holds("standby rounds resume", () => Task.FromResult(StandbyRows(standbyNode) > written));
    }

    /// <summary>The image is taken from the running leader, so neither a start count nor the next leader shows that it is old.</summary>
    [LabFact]
    public async Task A_newer_standby_alone_shows_that_a_disk_is_old_and_adopting_the_older_data_starts_a_new_lineage()
    {
        var (home, standbyNode) = await StartWithStandbyAsync();
        await TestCluster.StartRecordedAsync(home);
        await Until.Holds("the home's node leads", async () =>
            (await home.StatusAsync()).Leader == home.Name || (await home.Cli("raft", "transfer", home.Name)).ExitCode == 0
        );
        var old = Nodes.Add("old");
        await CopyAsync(home, old);
        var copied = Rows(old);
        await Until.Holds("the standby has more than the image", () => Task.FromResult(StandbyRows(standbyNode) > copied + 30));
        NodeProcesses.KillAll(home);
        await Nodes.LeaderAsync();

        await old.StartAsync();
        await Until.Holds("the instance has lost its data", async () =>
            (await InstanceAsync(standbyNode)).GetProperty("state").GetString() == "data_lost"
        );
        Assert.Equal(copied, Rows(old));
        Assert.True(StandbyRows(standbyNode) > copied + 30);

        (await standbyNode.Cli("component", "adopt", "db/0", "--from", "homes/db/0")).Ok();
        Assert.Contains("instance.data_replaced", (await old.CliJson("event", "list")).Ok().Out, StringComparison.Ordinal);
        await WaitForWritesAsync(old);
    }

    private async Task<(Node Home, Node Keeper)> StartWithStandbyAsync()
    {
        await Nodes.FormThreeAsync();
        var file = Nodes[0].PathOf("db.yaml");
        await File.WriteAllTextAsync(
            file,
            $"{Writer.Replace("is: n3", "is: [n2, n3]", StringComparison.Ordinal)}\nstandby: 1s\n"
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes")).Ok();
        var homeName = (await InstanceAsync(Nodes[0])).GetProperty("node").GetString();
        var (home, standbyNode) = homeName == Nodes[1].Name ? (Nodes[1], Nodes[2]) : (Nodes[2], Nodes[1]);
        await Until.Holds("the standby has rows", () => Task.FromResult(StandbyRows(standbyNode) > 0));
        return (home, standbyNode);
    }

    private static async Task<JsonElement> InstanceAsync(Node apiNode) =>
        (await apiNode.CliJson("component", "show", "db")).Ok().Json.GetProperty("component").GetProperty("instances")[0];

    /// <summary>The rows of the standby's last complete sync. A sync that is interrupted does not count.</summary>
    private static int StandbyRows(Node standbyNode)
    {
        var folder = Path.Combine(standbyNode.DataDir, "homes/db/0.standby");
        try
        {
            while (true)
            {
                var state = File.ReadAllText($"{folder}/whole");
                using var json = JsonDocument.Parse(state);
                var rows = File.ReadLines($"{folder}/{json.RootElement.GetProperty("Tree")}/rows").Count();
                if (File.ReadAllText($"{folder}/whole") == state)
                {
                    return rows;
                }
            }
        }
        catch (IOException)
        {
            // No sync has copied the file yet.
            return 0;
        }
    }

    private static async Task<IReadOnlyList<Copy>> CopiesAsync(Node apiNode) =>
        [
            .. (await apiNode.CliJson("component", "show", "store"))
                .Ok()
                .Json.GetProperty("component")
                .GetProperty("instances")
                .EnumerateArray()
                .Select(instance => new Copy(
                    instance.GetProperty("node").GetString()!,
                    instance.GetProperty("role").GetString()!,
                    instance.GetProperty("state").GetString()!
                )),
        ];

    private static int Rows(Node node, string component = "db") =>
        File.Exists(RowsOf(node, component)) ? File.ReadLines(RowsOf(node, component)).Count() : 0;

    private static string RowsOf(Node node, string component) =>
        Directory
            .GetDirectories(Path.Combine(node.DataDir, "homes", component))
            .Where(home => !Path.GetFileName(home).Any(char.IsLetter))
            .Select(home => Path.Combine(home, "rows"))
            .SingleOrDefault("");

    private static async Task WaitForWritesAsync(Node node)
    {
        var rows = Rows(node);
        await Until.Holds($"db writes on {node.Name}", () => Task.FromResult(Rows(node) > rows));
    }

    /// <summary>Copies the node's disk as it is now, without the guard's runtime files.</summary>
    internal static async Task CopyAsync(Node from, Node to)
    {
        // A disk image has the log and the state of the same moment.
        var isRunning = from.IsRunning;
        if (isRunning)
        {
            from.Pause();
        }

        using var copy = Process.Start(
            "/bin/sh",
            [
                "-c",
                "mkdir -p \"$2\" && tar -C \"$1\" --exclude=./guard -cf - . 2>/dev/null | tar -C \"$2\" -xf -",
                "sh",
                from.DataDir,
                to.DataDir,
            ]
        );
        await copy.WaitForExitAsync();
        if (isRunning)
        {
            from.Resume();
        }

        Assert.Equal(0, copy.ExitCode);
    }

    private sealed record Copy(string Node, string Role, string State);
}
