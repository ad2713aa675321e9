using EndToEnd.Components;
using EndToEnd.Harness;
using Pryvd.Tests.Backup;
using Xunit.Abstractions;

namespace EndToEnd;

/// <summary>
/// Typical first-week operations on three real daemons. <c>make test</c> runs these tests; the other end-to-end tests run in CI.
/// </summary>
public sealed class StoryTests(ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    [Trait("requirement", "G1")]
    [Trait("requirement", "R5")]
    public async Task G1_R5_three_nodes_form_run_a_component_lose_a_daemon_and_update()
    {
        await Nodes.FormThreeAsync();
        await ApplyAsync("web", "count: 3", version: 1);
        var leader = await Nodes.LeaderAsync();
        var ran = NodeProcesses.Components(leader);
        leader.Kill();
        var other = Nodes.Others(leader)[0];
        await Until.Holds("the others accept a write", async () => (await other.Cli("var", "set", "story=told")).ExitCode == 0);
        await leader.StartAsync();
        await Nodes.VotersAsync(3);
        Assert.Equal(ran, NodeProcesses.Components(leader));

        await ApplyAsync("web", "count: 3", version: 2);
        Assert.NotEqual(ran, NodeProcesses.Components(leader));
        Assert.Equal("told", (await leader.Cli("var", "get", "story")).Ok().Out.Trim());
        await Nodes.SameDigestAsync();
    }

    [ResticFact]
    [Trait("requirement", "S1")]
    [Trait("requirement", "S5")]
    public async Task S1_S5_an_instance_is_saved_moves_with_its_data_and_is_restored()
    {
        await Nodes.FormThreeAsync();
        await ApplyAsync("keeper", "home: move", version: 1);
        (await Nodes[0].Cli("backup", "setup", Nodes[0].PathOf("backups"))).Ok();
        (await Nodes[0].Cli("backup", "create", "keeper/0")).Ok();
        var source = Nodes.Nodes.Single(node => Directory.Exists(HomeOf(node)));
        await File.WriteAllTextAsync(Path.Combine(HomeOf(source), "later"), "written after the backup");

        var target = Nodes.Others(source)[0];
        (await Nodes[0].Cli("component", "move", "keeper/0", "--to", target.Name)).Ok();
        Assert.Equal("written after the backup", await File.ReadAllTextAsync(Path.Combine(HomeOf(target), "later")));
        await RequireSecondStartAsync(target);

        (await Nodes[0].Cli("backup", "restore", "keeper/0", "--yes")).Ok();
        Assert.False(File.Exists(Path.Combine(HomeOf(target), "later")));
        await RequireSecondStartAsync(target);
    }

    private static string HomeOf(Node node) => Path.Combine(node.DataDir, "homes", "keeper", "0");

    /// <summary>An instance without checks can be healthy before its shell has written the line.</summary>
    private static async Task RequireSecondStartAsync(Node node)
    {
        int Starts() => File.ReadAllLines(Path.Combine(HomeOf(node), "starts")).Length;
        await Until.Holds("the instance has recorded its start", () => Task.FromResult(Starts() >= 2));
        Assert.Equal(2, Starts());
    }

    private async Task ApplyAsync(string component, string more, int version)
    {
        var file = Nodes[0].PathOf($"{component}.yaml");
        await File.WriteAllTextAsync(
            file,
            $$"""
            component: {{component}}
            {{more}}
            command: [sh, -c, 'echo "version $VERSION" >>"$PRYVD_DATA/starts"; exec sleep 100000']
            environment: { VERSION: "{{version}}" }
            stop: { grace: 1s }

            """
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "90s")).Ok();
    }
}
