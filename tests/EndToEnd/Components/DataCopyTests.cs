using System.Text.Json;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>The <c>data</c> verbs and the retention of copies on real daemons.</summary>
public sealed class DataCopyTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Notes = "component: notes\ncommand: [sleep, '100000']\n";

    [LabFact("restic")]
    public async Task Copies_on_all_nodes_and_in_backups_are_listed_restored_and_deleted()
    {
        await Nodes.FormThreeAsync();
        (await Nodes[0].Cli("backup", "setup", Directory.CreateDirectory(Nodes[0].PathOf("backups")).FullName)).Ok();
        await ApplyAsync();
        var source = await HomeNodeAsync();
        await File.WriteAllTextAsync(DataFile(source), "saved");
        (await Nodes[0].Cli("backup", "create", "notes/0")).Ok();
        await File.WriteAllTextAsync(DataFile(source), "moved");
        (await Nodes[0].Cli("component", "move", "notes/0", "--timeout", "40s")).Ok();
        var target = await HomeNodeAsync();
        await File.WriteAllTextAsync(DataFile(target), "newest");
        Directory.CreateDirectory($"{source.DataDir}/homes/notes/0.by-hand");

        await Until.Holds("the source is retired", async () => (await ListAsync()).Any(copy => Text(copy, "role") == "retired"));
        var copies = await ListAsync();
        Assert.Equal(["home", "retired", "backup", "orphaned"], copies.Select(copy => Text(copy, "role")));
        Assert.All(copies, copy => Assert.True(copy.GetProperty("bytes").GetInt64() >= 0));
        Assert.NotNull(Text(copies[1], "expires"));
        var ids = copies.Select(copy => Text(copy, "id")!).ToList();
        Output.WriteLine((await Nodes[1].Cli("data", "list")).Ok().Out);

        // From another node, from the instance's own node, and from a backup.
        await RestoreAsync(ids[1], target, "moved");
        await RestoreAsync(Text((await ListAsync()).Single(copy => Text(copy, "reason") == "replaced"), "id")!, target, "newest");
        await RestoreAsync(ids[2], target, "saved");

        // A backup follows each restore, and no copy of an instance is deleted during its job.
        await Until.Holds("the restored data is backed up", HasLastJobMadeBackupAsync);
        (await Nodes[0].Cli("data", "delete", Text((await ListAsync())[0], "id")!, "--yes", "--accept-loss")).Refused(5);
        (await Nodes[0].Cli("data", "delete", ids[1])).Refused(2);
        (await Nodes[0].Cli("data", "delete", "00000000", "--yes")).Refused(4);
        foreach (var id in ids.Skip(1))
        {
            (await target.Cli("data", "delete", id, "--yes")).Ok();
        }

        Assert.Empty((await ListAsync()).Select(copy => Text(copy, "id")).Intersect(ids));
        Assert.Empty(Directory.GetFileSystemEntries($"{source.DataDir}/homes/notes"));

        source.Kill();
        var unlisted = (await target.CliJson("data", "list")).Ok().Json.GetProperty("unlisted").EnumerateArray().Single();
        Assert.Equal((source.Name, "no_answer"), (Text(unlisted, "node"), Text(unlisted, "reason")));
    }

    [LabFact]
    public async Task A_running_instance_is_restored_from_its_standby_which_cannot_be_deleted()
    {
        await Nodes.FormThreeAsync();
        await ApplyAsync("standby: 1s\n");
        var home = await HomeNodeAsync();
        await File.WriteAllTextAsync(DataFile(home), "copied");
        var id = Text(await WaitForNewStandbyAsync(), "id")!;

        (await Nodes[0].Cli("data", "delete", id, "--yes", "--accept-loss")).Refused(5);
        await RestoreAsync(id, home, "copied");
        Assert.Contains(await ListAsync(), copy => Text(copy, "reason") == "replaced");
    }

    [LabFact]
    public async Task Restoring_the_standby_of_a_dead_node_fails_over_once_the_machine_is_known_to_be_off()
    {
        await Nodes.FormThreeAsync();
        await ApplyAsync("standby: 1s\n");
        var home = await HomeNodeAsync();
        await File.WriteAllTextAsync(DataFile(home), "copied");
        var standby = await WaitForNewStandbyAsync();
        var keeper = Nodes.Nodes.Single(node => node.Name == Text(standby, "node"));

        home.Kill();
        await Until.Holds("the node is dead", async () =>
            (await keeper.CliJson("node", "show", home.Name)).Out.Contains("\"dead\"", StringComparison.Ordinal)
        );
        (await keeper.Cli("data", "restore", Text(standby, "id")!, "--yes")).Exits(1);
        (await keeper.Cli("data", "restore", Text(standby, "id")!, "--yes", "--machine-off", "--timeout", "40s")).Ok();

        Assert.Equal("copied", await File.ReadAllTextAsync(DataFile(keeper)));
    }

    [LabFact]
    public async Task A_folder_without_a_marker_is_adopted_and_restored_data_is_thawed_once()
    {
        await Nodes.FormOneAsync();
        var (node, thaws) = (Nodes[0], Nodes[0].PathOf("thaws"));
        await ApplyAsync($"hooks: {{ freeze: ['true'], thaw: [sh, -c, 'echo >> {thaws}'] }}\n");
        await File.WriteAllTextAsync(DataFile(node), "first");
        var found = Directory.CreateDirectory($"{node.DataDir}/homes/notes/0.found").FullName;
        await File.WriteAllTextAsync($"{found}/data", "found");
        var id = Text((await ListAsync()).Single(copy => Text(copy, "role") == "orphaned"), "id")!;
        Assert.NotEqual(0, (await node.Cli("data", "restore", id, "--yes")).ExitCode);
        Assert.Equal("first", await File.ReadAllTextAsync(DataFile(node)));

        (await node.Cli("component", "stop", "notes", "--yes")).Ok();
        Directory.Move($"{node.DataDir}/homes/notes/0", $"{node.DataDir}/homes/notes/0.former-1");
        (await node.Cli("component", "start", "notes")).Ok();
        await StateAsync("data_lost");
        await RestoreAsync(id, node, "found");
        await StateAsync("healthy");
        Assert.Single(await File.ReadAllLinesAsync(thaws));

        await RestoreAsync(Text((await ListAsync()).Single(copy => Text(copy, "role") == "retired"), "id")!, node, "first");
        Assert.Equal(2, (await File.ReadAllLinesAsync(thaws)).Length);

        Task StateAsync(string state) =>
            Until.Holds($"the instance is {state}", async () =>
                (await node.Components.GetComponentAsync(new() { Name = "notes" })).Component.Instances[0].State == state
            );
    }

    [LabFact("unshare", "nsenter", "mount")]
    public async Task The_last_good_copy_needs_consent_and_no_deletion_crosses_a_mount()
    {
        var node = Nodes.Add(habitat: new Habitat { CommandPrefix = ["/usr/bin/unshare", "--mount"] });
        await node.StartAsync();
        (await node.Cli("init")).Ok();
        await ApplyAsync();
        (await node.Cli("component", "delete", "notes", "--yes")).Ok();
        var id = Text(Assert.Single(await ListAsync()), "id")!;
        (await node.Cli("data", "delete", id, "--yes")).Refused(5, "--accept-loss");

        var share = Directory.CreateDirectory(node.PathOf("share")).FullName;
        var point = Directory.CreateDirectory($"{node.DataDir}/homes/notes/0/my share").FullName;
        await File.WriteAllTextAsync($"{share}/photo", "of other users");
        RunInMountNamespace(node, "mount", "--bind", share, point);
        (await node.Cli("data", "delete", id, "--yes", "--accept-loss")).Refused(5, point);
        Assert.Contains(
            point,
            (await node.Cli("component", "delete", "notes", "--purge", "--yes")).Ok().Error,
            StringComparison.Ordinal
        );
        await Until.Holds("the status names the mount", async () =>
            (await node.CliJson("status")).Out.Contains("mount_blocks_cleanup", StringComparison.Ordinal)
        );

        RunInMountNamespace(node, "umount", point);
        await Until.Holds("the home is purged", async () => (await ListAsync()).Count == 0);
        Assert.True(File.Exists($"{share}/photo"));
    }

    private async Task<bool> HasLastJobMadeBackupAsync()
    {
        var jobs = (await Nodes[0].CliJson("job", "list")).Ok().Json.GetProperty("jobs").EnumerateArray().ToList();
        var last = jobs.MaxBy(job => job.GetProperty("id").GetInt64());

        // The backup after one restore is cancelled if the next restore begins before it ends.
        return (Text(last, "kind"), Text(last, "state")) is ("backup", "done")
            && jobs.TrueForAll(job => (Text(job, "kind"), Text(job, "state")) is (_, "done") or ("backup", "cancelled"));
    }

    private static void RunInMountNamespace(Node node, params string[] command)
    {
        Assert.NotEqual(new FileInfo("/proc/self/ns/mnt").LinkTarget, new FileInfo($"/proc/{node.ProcessId}/ns/mnt").LinkTarget);
        Shell.Run("nsenter", ["--mount", "--target", $"{node.ProcessId}", .. command]);
    }

    private static string? Text(JsonElement item, string key) => item.GetProperty(key).GetString();

    private static DateTimeOffset? TimeOf(JsonElement copy) =>
        Text(copy, "time") is null ? null : copy.GetProperty("time").GetDateTimeOffset();

    private static string DataFile(Node node) => $"{node.DataDir}/homes/notes/0/data";

    private async Task ApplyAsync(string more = "") =>
        (await Nodes[0].CliWithInput(Notes + more, "component", "apply", "-", "--yes", "--timeout", "60s")).Ok();

    private async Task RestoreAsync(string id, Node home, string expected)
    {
        (await Nodes[0].Cli("data", "restore", id, "--yes", "--timeout", "40s")).Ok();
        Assert.Equal(expected, await File.ReadAllTextAsync(DataFile(home)));
    }

    private async Task<List<JsonElement>> ListAsync() =>
        [.. (await Nodes[0].CliJson("data", "list", "notes")).Ok().Json.GetProperty("copies").EnumerateArray()];

    /// <summary>Waits until the standby has all that was written before this call.</summary>
    private async Task<JsonElement> WaitForNewStandbyAsync()
    {
        var writtenAt = DateTimeOffset.UtcNow.AddSeconds(1);
        var standby = default(JsonElement);
        await Until.Holds(
            "the standby is up to date",
            async () =>
            {
                standby = (await ListAsync()).Find(copy => Text(copy, "role") == "standby" && TimeOf(copy) > writtenAt);
                return standby.ValueKind == JsonValueKind.Object;
            },
            TimeSpan.FromSeconds(90)
        );
        return standby;
    }

    private async Task<Node> HomeNodeAsync()
    {
        var name = Text((await ListAsync()).Single(copy => copy.GetProperty("live").GetBoolean()), "node");
        return Nodes.Nodes.Single(node => node.Name == name);
    }
}
