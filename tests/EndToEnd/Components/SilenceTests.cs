using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>H6: if much of the cluster stops reporting at once, the leader suspects its own network.</summary>
[Trait("Category", "Net")]
[Trait("Length", "Long")]
public sealed class SilenceTests(ITestOutputHelper output) : BeatingTest(output)
{
    private static readonly TimeSpan DeadTimeout = TimeSpan.FromSeconds(2);

    [Fact]
    [Trait("requirement", "H6")]
    public async Task H6_when_four_of_seven_nodes_stop_reporting_at_once_none_is_marked_dead_until_most_report_again()
    {
        await Nodes.FormThreeAsync();
        for (var i = 0; i < 4; i++)
        {
            var node = await Nodes.StartAsync();
            (await node.JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0]))).Ok();
        }

        await Until.Holds(
            "seven nodes are ready",
            async () => (await Nodes[0].TryStatusAsync())?.Members.Count(member => member.State == "ready") == 7,
            Timeout
        );
        await RunAllAsync(DeadTimeout);
        var paused = await FindNonVotersAsync();
        var lives = Beats
            .Alive(Leased)
            .Concat(Beats.Alive(Loose))
            .Concat(Beats.Alive(Waiter))
            .Where(life => paused.All(node => node.Name != life.Node))
            .ToList();
        var leased = On(paused[0], Leased);

        paused.ForEach(node => node.Pause());
        var leader = await Nodes.LeaderAsync();
        await Until.Holds("the leader logs that it pauses failure detection", () =>
            Task.FromResult(leader.Log.Contains("stopped reporting at once"))
        );
        var pausedAt = Beats.Now;
        await Until.Holds("three dead timeouts have passed", async () =>
        {
            Assert.All(paused, node =>
                Assert.True(StateAsync(leader, node).Result is "ready" or "", $"{node.Name} was marked unreachable or dead")
            );
            return await Task.FromResult(Beats.Now - pausedAt > 3 * DeadTimeout.TotalNanoseconds);
        });
        Assert.Contains(
            "detection of unresponsive nodes is paused",
            await ExplainNextAsync(leader, leased.Instance),
            StringComparison.Ordinal
        );
        Assert.All(Beats.Lives(Leased), life =>
            Assert.DoesNotContain(Beats.Lives(Leased), other => other.Instance == life.Instance && other.Node != life.Node)
        );

        // Resume all but one node. That node is now marked dead.
        paused.Skip(1).ToList().ForEach(node => node.Resume());
        await WaitUntilElsewhereAsync(leased.Instance, paused[0]);
        await Until.Holds("it is dead", async () => await StateAsync(leader, paused[0]) == "dead");
        Assert.All(paused.Skip(1), node => Assert.Equal("ready", StateAsync(leader, node).Result));
        paused[0].Resume();
        await WaitForAllAliveAsync();
        Beats.RequireNeverTwo(Leased);
        Beats.RequireNeverTwo(Waiter);
        Assert.All(lives, life => Assert.True(NodeProcesses.IsAlive(life.Pid)));
    }

    /// <summary>Returns four nodes that are not voters.</summary>
    private async Task<List<Node>> FindNonVotersAsync()
    {
        var members = (await Nodes[0].StatusAsync()).Members;
        return
        [
            .. Nodes.Nodes.Where(node => members.Single(member => member.Name == node.Name) is { Role: not "voter" }).Take(4),
        ];
    }
}
