using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>S8, M13: a standby that the previous release made stays up to date during and after an upgrade.</summary>
public sealed class StandbyUpgradeTests(ITestOutputHelper output) : StandbyDatabaseTest(output)
{
    [LabTheory]
    [InlineData("home")]
    [InlineData("standby")]
    [Trait("Length", "Long")]
    [Trait("requirement", "S8")]
    public async Task S8_the_standby_stays_up_to_date_whichever_node_is_upgraded_first(string first)
    {
        Node[] nodes = [Nodes.Add(), Nodes.Add()];
        Array.ForEach(nodes, node => node.Program = UpgradeTests.Old());
        await Task.WhenAll(nodes.Select(node => node.StartAsync()));
        (await nodes[1].JoinAsync(nodes[0], await Nodes.InitAsync(), TestCluster.JoinTimeout)).Ok();
        (await nodes[0].Cli("var", "set", "pryvd.hold_ms=10000")).Ok();
        await ApplyAsync("db", home: "wait");
        var pair = await PairAsync("db");
        await RequireSyncsAsync(pair);

        Node[] order = first == "home" ? [pair.Home, pair.Standby] : [pair.Standby, pair.Home];
        foreach (var node in order)
        {
            Assert.Equal(0, await node.TerminateAsync());
            node.Program = null;
            await node.StartAsync();
            await RequireSyncsAsync(pair);
        }
    }

    /// <summary>The standby has two trees that take turns, so three syncs include an update of each.</summary>
    private async Task RequireSyncsAsync(Pair pair)
    {
        for (var sync = 0; sync < 3; sync++)
        {
            await RequireNewerAsync(pair, Now);
            await RequireConsistentAsync(pair);
        }
    }
}
