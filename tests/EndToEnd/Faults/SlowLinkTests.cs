using System.Security.Cryptography;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryv.V1;
using Xunit.Abstractions;
using Node = EndToEnd.Harness.Node;

namespace EndToEnd.Faults;

/// <summary>M9: with default timers, a slow link is not taken for a dead node.</summary>
[Trait("Category", "Faults")]
[Trait("Length", "Long")]
public sealed class SlowLinkTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromMinutes(4);

    [LabFact("ip", "tc", "python3", "/dev/net/tun")]
    public async Task M9_the_largest_write_and_a_snapshot_at_2_Mbit_and_100_ms_cause_no_election_and_no_dead_node()
    {
        var network = Own(new SlowNetwork(4, "1-2=50", "1-3=50", "2-3=50", "1-4=50", "2-4=50", "3-4=50"));
        await Task.WhenAll(
            network.Habitats.Select(habitat => Nodes.Add(habitat: habitat)).ToList().Select(node => node.StartAsync())
        );
        await Nodes.InitAsync();
        await CompactLogAsync(Nodes[0]);
        await JoinAsync(Nodes[1]);
        await JoinAsync(Nodes[2]);
        await Nodes.VotersAsync(3);
        var leader = await Nodes.LeaderAsync();
        var term = (await leader.StatusAsync()).Term;
        network.LimitRate("2mbit");

        await WriteAsync(Nodes.Others(leader)[0]);
        Assert.Equal(term, (await leader.StatusAsync()).Term);

        await JoinAsync(Nodes[3]);
        Assert.DoesNotContain(
            "state-0",
            await File.ReadAllTextAsync(Path.Combine(Nodes[3].DataDir, "CURRENT")),
            StringComparison.Ordinal
        );
        Assert.Equal(term, (await leader.StatusAsync()).Term);
        foreach (var node in Nodes.Nodes)
        {
            Assert.DoesNotContain(
                "unreachable",
                (await leader.Cli("node", "show", node.Name)).Ok().Out,
                StringComparison.Ordinal
            );
        }
    }

    private async Task JoinAsync(Node node) =>
        (await node.JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0]), "--timeout", "230s")).Ok();

    /// <summary>Writes until the log has lost its start, so that a new member needs a snapshot.</summary>
    private static async Task CompactLogAsync(Node node)
    {
        (await node.Cli("var", "set", "pryvd.events.max_count=1000")).Ok();
        await using var writers = new Writers(64, node);
        await Until.Holds("the log is compacted", () => Task.FromResult(writers.Acknowledged > 62_000), TransferTimeout);
        await writers.StopAsync();
    }

    /// <summary>Sends a request just below the size limit. It crosses the slow links twice, because a follower forwards it.</summary>
    private static async Task WriteAsync(Node through)
    {
        var request = new SetVarsRequest { Scope = "cluster" };
        for (var number = 0; number < 4; number++)
        {
            var value = Convert.ToBase64String(RandomNumberGenerator.GetBytes(760_000));
            request.Vars.Add(new VarAssignment { Key = $"large{number}", Json = $"\"{value}\"" });
        }

        await through.Vars.SetVarsAsync(request, deadline: DateTime.UtcNow + TransferTimeout);
    }
}
