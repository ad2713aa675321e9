using System.Globalization;
using EndToEnd.Harness;
using Pryvd.Tests.Backup;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>S7: a machine that is lost permanently, and a machine that is decommissioned while it still runs.</summary>
public sealed class GoneNodeTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Keeper = """
        component: keeper
        count: 4
        command: [/bin/sh, -c, 'cd "$PRYVD_DATA"; echo started >>log; echo $$ >pid; exec sleep 100000']
        """;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [ResticFact]
    [Trait("requirement", "S7")]
    public async Task S7_what_lived_on_a_lost_machine_serves_again_by_the_commands_that_the_product_names()
    {
        await Nodes.FormThreeAsync();
        var asked = await Nodes.LeaderAsync();
        await File.WriteAllTextAsync(asked.PathOf("keeper.yaml"), Keeper);
        (await asked.Cli("var", "set", "pryvd.dead_timeout_ms=2000")).Ok();
        (await asked.Cli("component", "apply", asked.PathOf("keeper.yaml"), "--yes")).Ok();
        (await asked.Cli("backup", "setup", asked.PathOf("backups"))).Ok();
        (await asked.Cli("backup", "create")).Ok();

        var gone = Nodes.Others(asked)[0];
        var lost = await OnAsync(asked, gone.Name);
        NodeProcesses.KillAll(gone);
        await Until.Holds("status begins with what does not serve, and names both commands", async () =>
            (await asked.Cli("status")).Ok().Out is var page && page.StartsWith("NOT SERVING", StringComparison.Ordinal)
            && page.Contains($"pryvd node decommission {gone.Name}", StringComparison.Ordinal) && page.Contains("pryvd backup restore --lost", StringComparison.Ordinal), Patience);
        Assert.Contains("'pryvd backup restore --lost' restores", (await asked.Cli("node", "decommission", gone.Name, "--yes")).Ok().Out, StringComparison.Ordinal);
        (await asked.Cli("backup", "restore", "--lost", "--yes")).Ok();
        await AllServeAsync(asked);
        Assert.All(lost, instance => Assert.Equal(["started", "started"], File.ReadAllLines(Path.Combine(HomeOf(instance, Nodes.Running), "log"))));

        await TakenOutAliveAsync(asked, Nodes.Others(asked).Single());
    }

    /// <summary>
    /// The node is paused while it is decommissioned. Once it resumes and learns of that, it stops its instances. One instance
    /// continues elsewhere with its data, and the other starts empty.
    /// </summary>
    private async Task TakenOutAliveAsync(Node asked, Node removed)
    {
        var lost = await OnAsync(asked, removed.Name);
        Assert.Equal(2, lost.Count);
        var homes = lost.Select(instance => Path.Combine(removed.DataDir, "homes", instance)).ToList();
        removed.Pause();
        (await asked.Cli("node", "decommission", removed.Name, "--yes", "--timeout", "30s")).Ok();
        Assert.All(homes, home => Assert.True(IsRunning(home)));
        removed.Resume();
        await Until.Holds("nothing runs on it any more", () => Task.FromResult(!homes.Any(IsRunning) && removed.Log.Read().Any(line => line.Contains("the cluster may run them elsewhere", StringComparison.Ordinal))), Patience);

        (await asked.Cli("component", "adopt", lost[0], "--from", homes[0])).Refused(1, $"--from NODE:{homes[0]}");
        (await asked.Cli("component", "adopt", lost[0], "--from", $"{asked.Name}:{homes[0]}")).Ok();
        (await asked.Cli("component", "forget-data", lost[1], "--yes")).Ok();
        await AllServeAsync(asked);
        Assert.True(File.ReadAllLines(Path.Combine(HomeOf(lost[0], [asked]), "log")).Length > 1);
        Assert.Equal(["started"], File.ReadAllLines(Path.Combine(HomeOf(lost[1], [asked]), "log")));
    }

    private static bool IsRunning(string home) => NodeProcesses.IsAlive(int.Parse(File.ReadAllText(Path.Combine(home, "pid")), CultureInfo.InvariantCulture));

    private static Task AllServeAsync(Node asked) => Until.Holds("all instances are healthy, and status says nothing against it", async () =>
        (await InstancesAsync(asked)).All(instance => instance.State == "healthy") && !(await asked.Cli("status")).Ok().Out.Contains("NOT SERVING", StringComparison.Ordinal), Patience);

    private static async Task<List<string>> OnAsync(Node asked, string node) => [.. (await InstancesAsync(asked)).Where(instance => instance.Node == node).Select(instance => instance.Id)];

    private static async Task<List<(string Id, string? Node, string? State)>> InstancesAsync(Node asked) =>
        [.. (await asked.CliJson("component", "show", "keeper")).Ok().Json.GetProperty("component").GetProperty("instances").EnumerateArray()
            .Select(item => (item.GetProperty("id").GetString()!, item.GetProperty("node").GetString(), item.GetProperty("state").GetString()))];

    /// <summary>Returns the instance's home on the only one of these nodes that has it.</summary>
    private static string HomeOf(string instance, IEnumerable<Node> nodes) => nodes.Select(node => Path.Combine(node.DataDir, "homes", instance)).Single(Directory.Exists);
}
