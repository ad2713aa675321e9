using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>R3, invariant 11: the folder of a home has been moved away.</summary>
public sealed class LostDataTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [Fact]
    [Trait("requirement", "R3")]
    public async Task Invariant_11_an_instance_without_its_data_is_not_started_until_an_operator_adopts_a_folder_or_abandons_the_data()
    {
        await Nodes.FormThreeAsync();
        await ApplyAsync(1);
        var name = await InstanceFieldAsync("node");
        var node = Nodes.Nodes.Single(item => item.Name == name);
        var apiNode = Nodes.Others(node)[0];
        var home = Path.Combine(node.DataDir, "homes", "keeper", "0");
        (await apiNode.Cli("component", "adopt", "keeper/0", "--from", "/nowhere")).Refused(5, "has its data");

        await MoveHomeAwayAsync(apiNode, home, node.PathOf("moved"));
        foreach (
            var result in new[]
            {
                await apiNode.Cli("component", "list"),
                await apiNode.Cli("component", "show", "keeper"),
                await apiNode.Cli("component", "explain", "keeper/0"),
            }
        )
        {
            var text = string.Concat((result.Ok().Out + result.Error).Where(character => !char.IsWhiteSpace(character)));
            Assert.Contains("pryvdcomponentadoptkeeper/0--fromFOLDER", text, StringComparison.Ordinal);
            Assert.Contains("pryvdcomponentforget-datakeeper/0", text, StringComparison.Ordinal);
        }

        Assert.False(Directory.Exists(home));
        (await apiNode.Cli("component", "adopt", "keeper/0", "--from", node.PathOf("moved"))).Ok();
        await WaitForStateAsync("healthy");
        Assert.Equal("kept\nkept\n", await File.ReadAllTextAsync(Path.Combine(home, "kept")));

        await MoveHomeAwayAsync(apiNode, home, node.PathOf("again"));
        (await apiNode.Cli("component", "forget-data", "keeper/0")).Refused(2, "--yes");
        (await apiNode.Cli("component", "forget-data", "keeper/0", "--yes")).Ok();
        await WaitForStateAsync("healthy");
        Assert.Equal("kept\n", await File.ReadAllTextAsync(Path.Combine(home, "kept")));

        node.Kill();
        (await apiNode.Cli("component", "forget-data", "keeper/0", "--yes")).Refused(
            5,
            "it cannot be reached",
            "Try again when the node is back."
        );
    }

    [Fact]
    [Trait("requirement", "R3")]
    public async Task Invariant_11_an_instance_that_comes_back_after_a_lower_count_finds_its_data()
    {
        await Nodes.FormThreeAsync();
        await ApplyAsync(3);
        foreach (var node in Nodes.Nodes)
        {
            var home = Directory.GetDirectories(Path.Combine(node.DataDir, "homes", "keeper")).Single();
            await File.WriteAllTextAsync(Path.Combine(home, "number"), Path.GetFileName(home));
        }

        Assert.Contains("a later keeper/2 continues with it", await ApplyAsync(1), StringComparison.Ordinal);
        await Until.Holds(
            "two are removed",
            async () =>
                (await Nodes[0].CliJson("component", "show", "keeper"))
                    .Ok()
                    .Json.GetProperty("component")
                    .GetProperty("instances")
                    .GetArrayLength() == 1,
            Timeout
        );
        Assert.Contains("and it continues with that data", await ApplyAsync(3), StringComparison.Ordinal);
        foreach (var node in Nodes.Nodes)
        {
            var home = Directory.GetDirectories(Path.Combine(node.DataDir, "homes", "keeper")).Single();
            Assert.Equal(Path.GetFileName(home), await File.ReadAllTextAsync(Path.Combine(home, "number")));
        }
    }

    private async Task<string> ApplyAsync(int count)
    {
        var file = Nodes[0].PathOf("keeper.yaml");
        await File.WriteAllTextAsync(
            file,
            $"component: keeper\ncount: {count}\ncommand: [/bin/sh, -c, 'mkdir -p $PRYVD_DATA; echo kept >> $PRYVD_DATA/kept; exec sleep 100000']\n"
        );
        return (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "40s")).Ok().Out;
    }

    private async Task MoveHomeAwayAsync(Node apiNode, string home, string to)
    {
        (await apiNode.Cli("component", "stop", "keeper")).Ok();
        await WaitForStateAsync("stopped");
        Directory.Move(home, to);
        (await apiNode.Cli("component", "start", "keeper")).Ok();
        await WaitForStateAsync("data_lost");
    }

    private Task WaitForStateAsync(string state) =>
        Until.Holds($"it is {state}", async () => await InstanceFieldAsync("state") == state, Timeout);

    private async Task<string?> InstanceFieldAsync(string field) =>
        (await Nodes[0].CliJson("component", "show", "keeper"))
            .Ok()
            .Json.GetProperty("component")
            .GetProperty("instances")[0]
            .GetProperty(field)
            .GetString();
}
