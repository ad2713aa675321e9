using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>R3, invariant 11: the folder of a home has been moved away.</summary>
public sealed class LostDataTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    [Trait("requirement", "R3")]
    public async Task Invariant_11_an_instance_without_its_data_is_not_started_until_somebody_gives_it_a_folder_or_gives_it_up()
    {
        await Nodes.FormThreeAsync();
        await ApplyAsync(1);
        var name = await OfInstanceAsync("node");
        var node = Nodes.Nodes.Single(item => item.Name == name);
        var asked = Nodes.Others(node)[0];
        var home = Path.Combine(node.DataDir, "homes", "keeper", "0");
        (await asked.Cli("component", "adopt", "keeper/0", "--from", "/nowhere")).Refused(5, "has its data");

        await TakeAwayAsync(asked, home, node.PathOf("moved"));
        foreach (var said in new[] { await asked.Cli("component", "list"), await asked.Cli("component", "show", "keeper"), await asked.Cli("component", "explain", "keeper/0") })
        {
            var text = string.Concat((said.Ok().Out + said.Error).Where(letter => !char.IsWhiteSpace(letter)));
            Assert.Contains("pryvdcomponentadoptkeeper/0--fromFOLDER", text, StringComparison.Ordinal);
            Assert.Contains("pryvdcomponentforget-datakeeper/0", text, StringComparison.Ordinal);
        }

        Assert.False(Directory.Exists(home));
        (await asked.Cli("component", "adopt", "keeper/0", "--from", node.PathOf("moved"))).Ok();
        await StateAsync("healthy");
        Assert.Equal("kept\nkept\n", await File.ReadAllTextAsync(Path.Combine(home, "kept")));

        await TakeAwayAsync(asked, home, node.PathOf("again"));
        (await asked.Cli("component", "forget-data", "keeper/0")).Refused(2, "--yes");
        (await asked.Cli("component", "forget-data", "keeper/0", "--yes")).Ok();
        await StateAsync("healthy");
        Assert.Equal("kept\n", await File.ReadAllTextAsync(Path.Combine(home, "kept")));

        node.Kill();
        (await asked.Cli("component", "forget-data", "keeper/0", "--yes")).Refused(5, "it cannot be reached", "Try again when the node is back.");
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
        await Until.Holds("two are removed", async () =>
            (await Nodes[0].CliJson("component", "show", "keeper")).Ok().Json.GetProperty("component").GetProperty("instances").GetArrayLength() == 1, Patience);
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
        await File.WriteAllTextAsync(file, $"component: keeper\ncount: {count}\ncommand: [/bin/sh, -c, 'mkdir -p $PRYVD_DATA; echo kept >> $PRYVD_DATA/kept; exec sleep 100000']\n");
        return (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "40s")).Ok().Out;
    }

    private async Task TakeAwayAsync(Node asked, string home, string to)
    {
        (await asked.Cli("component", "stop", "keeper")).Ok();
        await StateAsync("stopped");
        Directory.Move(home, to);
        (await asked.Cli("component", "start", "keeper")).Ok();
        await StateAsync("data_lost");
    }

    private Task StateAsync(string state) => Until.Holds($"it is {state}", async () => await OfInstanceAsync("state") == state, Patience);

    private async Task<string?> OfInstanceAsync(string field) =>
        (await Nodes[0].CliJson("component", "show", "keeper")).Ok().Json.GetProperty("component").GetProperty("instances")[0].GetProperty(field).GetString();
}
