using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd;

/// <summary>M12: a node can have any mix of duties, set in its own configuration or from any other node.</summary>
public sealed class DutyTests(ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    [Trait("requirement", "M12")]
    public async Task M12_only_managers_vote_and_there_are_always_enough()
    {
        var worker = Nodes.Add(
            habitat: new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_DUTIES"] = "worker,logs" } }
        );
        await Task.WhenAll(worker.StartAsync(), Nodes.StartAsync(), Nodes.StartAsync(), Nodes.StartAsync());

        // The first node has to vote, whatever its settings say.
        await Nodes.InitAsync();
        foreach (var node in Nodes.Nodes.Skip(1))
        {
            (await node.JoinAsync(worker, await TestCluster.TokenAsync(worker))).Ok();
        }

        await VotersAsync("n2", "n3", "n4");
        var shown = (await Nodes[1].CliJson("node", "show", "n1")).Ok().Json;
        Assert.Equal(["worker", "logs"], shown.GetProperty("duties").EnumerateArray().Select(duty => duty.GetString()));

        (await Nodes[2].Cli("node", "tag", "n2", "duty.manager=no")).Refused(5, "no other manager can take its vote");
        (await Nodes[2].Cli("node", "tag", "n2", "duty.manger=no")).Refused(1, "Did you mean 'duty.manager'?");
        (await Nodes[2].Cli("node", "tag", "n1", "duty.manager=yes")).Ok();
        (await Nodes[2].Cli("node", "tag", "n2", "duty.manager=no")).Ok();
        await VotersAsync("n1", "n3", "n4");
        await Nodes.SameDigestAsync();
    }

    private Task VotersAsync(params string[] names) =>
        Until.Holds($"{string.Join(", ", names)} vote", async () =>
            await Nodes[1].TryStatusAsync() is { Quorum: true } status
            && status.Members.Where(m => m.Role == "voter").Select(m => m.Name).Order().SequenceEqual(names)
        );
}
