using System.Globalization;
using EndToEnd.Harness;
using Pryvd.Tests.Backup;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>S7: a machine that is lost permanently, and a machine that is decommissioned while it still runs.</summary>
public sealed class GoneNodeTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string StatefulYaml = """
        component: keeper
        count: 4
        command: [/bin/sh, -c, 'cd "$PRYVD_DATA"; echo started >>log; echo $$ >pid; exec sleep 100000']
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [ResticFact]
    [Trait("requirement", "S7")]
    public async Task S7_instances_of_a_lost_machine_are_recovered_with_the_commands_that_status_suggests()
    {
        await Nodes.FormThreeAsync();
        var apiNode = await Nodes.LeaderAsync();
        await File.WriteAllTextAsync(apiNode.PathOf("keeper.yaml"), StatefulYaml);
        (await apiNode.Cli("var", "set", "pryvd.dead_timeout_ms=2000")).Ok();
        (await apiNode.Cli("component", "apply", apiNode.PathOf("keeper.yaml"), "--yes")).Ok();
        (await apiNode.Cli("backup", "setup", apiNode.PathOf("backups"))).Ok();
        (await apiNode.Cli("backup", "create")).Ok();

        var lostNode = Nodes.Others(apiNode)[0];
        var lost = await InstancesOnAsync(apiNode, lostNode.Name);
        NodeProcesses.KillAll(lostNode);
        await Until.Holds(
            "status begins with what does not serve, and names both commands",
            async () =>
                (await apiNode.Cli("status")).Ok().Out is var page
                && page.StartsWith("NOT SAFE", StringComparison.Ordinal)
                && page.Contains("NOT SERVING", StringComparison.Ordinal)
                && page.Contains($"pryvd node decommission {lostNode.Name}", StringComparison.Ordinal)
                && page.Contains("pryvd backup restore --lost", StringComparison.Ordinal),
            Timeout
        );
        Assert.Contains(
            "'pryvd backup restore --lost' restores",
            (await apiNode.Cli("node", "decommission", lostNode.Name, "--yes")).Ok().Out,
            StringComparison.Ordinal
        );
        (await apiNode.Cli("backup", "restore", "--lost", "--yes")).Ok();
        await AllServeAsync(apiNode);
        Assert.All(lost, instance =>
            Assert.Equal(["started", "started"], File.ReadAllLines(Path.Combine(HomeOf(instance, Nodes.Running), "log")))
        );

        await DecommissionRunningNodeAsync(apiNode, Nodes.Others(apiNode).Single());
    }

    /// <summary>
    /// The node is paused while it is decommissioned. Once it resumes and learns of that, it stops its instances. One instance
    /// continues elsewhere with its data, and the other starts empty.
    /// </summary>
    private async Task DecommissionRunningNodeAsync(Node apiNode, Node removed)
    {
        var lost = await InstancesOnAsync(apiNode, removed.Name);
        Assert.Equal(2, lost.Count);
        var homes = lost.Select(instance => Path.Combine(removed.DataDir, "homes", instance)).ToList();
        removed.Pause();
        (await apiNode.Cli("node", "decommission", removed.Name, "--yes", "--timeout", "30s")).Ok();
        Assert.All(homes, home => Assert.True(IsRunning(home)));
        removed.Resume();
        await Until.Holds(
            "nothing runs on it any more",
            () =>
                Task.FromResult(
                    !homes.Any(IsRunning)
                        && removed
                            .Log.Read()
                            .Any(line => line.Contains("the cluster may run them on other nodes", StringComparison.Ordinal))
                ),
            Timeout
        );

        (await apiNode.Cli("component", "adopt", lost[0], "--from", homes[0])).Refused(1, $"--from NODE:{homes[0]}");
        (await apiNode.Cli("component", "adopt", lost[0], "--from", $"{apiNode.Name}:{homes[0]}")).Ok();
        (await apiNode.Cli("component", "forget-data", lost[1], "--yes")).Ok();
        await AllServeAsync(apiNode);
        Assert.True(File.ReadAllLines(Path.Combine(HomeOf(lost[0], [apiNode]), "log")).Length > 1);
        Assert.Equal(["started"], File.ReadAllLines(Path.Combine(HomeOf(lost[1], [apiNode]), "log")));
    }

    private static bool IsRunning(string home) =>
        NodeProcesses.IsAlive(int.Parse(File.ReadAllText(Path.Combine(home, "pid")), CultureInfo.InvariantCulture));

    private static Task AllServeAsync(Node apiNode) =>
        Until.Holds(
            "all instances are healthy, and status says nothing against it",
            async () =>
                (await InstancesAsync(apiNode)).All(instance => instance.State == "healthy")
                && !(await apiNode.Cli("status")).Ok().Out.Contains("NOT SERVING", StringComparison.Ordinal),
            Timeout
        );

    private static async Task<List<string>> InstancesOnAsync(Node apiNode, string node) =>
        [.. (await InstancesAsync(apiNode)).Where(instance => instance.Node == node).Select(instance => instance.Id)];

    private static async Task<List<(string Id, string? Node, string? State)>> InstancesAsync(Node apiNode) =>
        [
            .. (await apiNode.CliJson("component", "show", "keeper"))
                .Ok()
                .Json.GetProperty("component")
                .GetProperty("instances")
                .EnumerateArray()
                .Select(item =>
                    (
                        item.GetProperty("id").GetString()!,
                        item.GetProperty("node").GetString(),
                        item.GetProperty("state").GetString()
                    )
                ),
        ];

    /// <summary>Returns the instance's home on the only one of these nodes that has it.</summary>
    private static string HomeOf(string instance, IEnumerable<Node> nodes) =>
        nodes.Select(node => Path.Combine(node.DataDir, "homes", instance)).Single(Directory.Exists);
}
