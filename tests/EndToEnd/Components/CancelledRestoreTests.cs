using System.Text.Json;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>A restore of a replicated instance ends after it has replaced the primary's data, and before it has reset the follower.</summary>
public sealed class CancelledRestoreTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    [LabFact("restic")]
    public async Task The_follower_does_not_start_with_its_newer_data()
    {
        await Nodes.FormThreeAsync();
        var (node, gate) = (Nodes[0], Nodes[0].PathOf("gate"));
        var file = $$"""
            component: store
            command: [sh, -c, 'ls >"$PRYVD_DATA/at-start"; exec sleep 100000']
            replicas: 2
            hooks: { follow: ['true'], promote: ['true'] }
            checks: [{ command: [sh, -c, 'test ! -e {{gate}}'], every: 1s }]
            """;
        (await node.CliWithInput(file, "component", "apply", "-", "--yes", "--timeout", "2m")).Ok();
        (await node.Cli("backup", "setup", node.PathOf("backups"), "--schedule", "none")).Ok();
        (await node.Cli("backup", "create", "store")).Ok();
        var home = await FindFollowerHomeAsync();
        await File.WriteAllTextAsync($"{home}/newer", "after the backup");

        // The restored primary becomes healthy only when a file blocks the follower's new folder.
        await File.WriteAllTextAsync(gate, "");
        (await node.Cli("backup", "restore", "store", "--yes", "--detach")).Ok();
        var job = $"{(await FindRestoreAsync()).GetProperty("id")}";
        await File.WriteAllTextAsync($"{home}.moving-{job}", "");
        File.Delete(gate);
        await Until.Holds("the job halts", async () => $"{(await FindRestoreAsync()).GetProperty("state")}" == "halted", Timeout);
        File.Delete($"{home}/at-start");
        (await node.Cli("job", "cancel", job)).Ok();

        await Until.Holds("the follower starts", () => Task.FromResult(File.Exists($"{home}/at-start")), Timeout);
        Assert.False(File.Exists($"{home}/newer"));
        Assert.Single(Directory.GetDirectories(Path.GetDirectoryName(home)!), folder => File.Exists($"{folder}/newer"));
    }

    private async Task<string> FindFollowerHomeAsync()
    {
        var component = (await Nodes[0].CliJson("component", "show", "store")).Ok().Json.GetProperty("component");
        var follower = component
            .GetProperty("instances")
            .EnumerateArray()
            .Single(item => $"{item.GetProperty("role")}" == "follower");
        var node = Nodes.Nodes.Single(item => item.Name == $"{follower.GetProperty("node")}");
        return $"{node.DataDir}/homes/{follower.GetProperty("id")}";
    }

    private async Task<JsonElement> FindRestoreAsync() =>
        (await Nodes[0].CliJson("job", "list"))
            .Ok()
            .Json.GetProperty("jobs")
            .EnumerateArray()
            .Single(job => $"{job.GetProperty("kind")}" == "restore");
}
