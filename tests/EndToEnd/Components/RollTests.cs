using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>R9, R12, O3: a rolling update of machines, with real daemons and real commands.</summary>
public sealed class RollTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [Fact]
    [Trait("requirement", "R12")]
    public async Task R12_a_roll_survives_restarts_of_the_leader_and_of_the_current_node_and_halts_at_the_first_failure()
    {
        await Nodes.FormThreeAsync();
        var (ran, gate, good) = (Nodes[0].PathOf("ran"), Nodes[0].PathOf("gate"), Nodes[0].PathOf("good"));
        var command =
            $"echo begins on $PRYVD_NODE; until [ -e {gate} ]; do sleep .1; done; echo $PRYVD_NODE >>{ran}; [ -e {good} ] || exit 7";
        var jobId = (await Nodes[0].CliJson("node", "roll", "--run", command, "--detach"))
            .Ok()
            .Json.GetProperty("job")
            .GetInt64();
        var refused = await Nodes[1].Cli("node", "roll", "--run", "true");
        Assert.Equal(5, refused.ExitCode);
        Assert.Contains($"job {jobId} (roll", refused.Error, StringComparison.Ordinal);

        var first = await Until.Found(
            "a node works",
            async () =>
                await JobAsync(jobId) is var job ? Nodes.Nodes.FirstOrDefault(node => node.Name == CurrentNode(job)) : null,
            Timeout
        );
        await Until.Holds(
            "its command runs",
            async () =>
                (await Nodes[0].Cli("job", "watch", $"{jobId}", "--node", first.Name)).Out.Contains(
                    $"begins on {first.Name}",
                    StringComparison.Ordinal
                ),
            Timeout
        );
        var leader = await Nodes.LeaderAsync();
        Assert.NotEqual(leader, first);
        leader.Kill();
        await leader.StartAsync();
        Assert.Equal(0, await first.TerminateAsync());
        await first.StartAsync();

        await File.WriteAllTextAsync(gate, "");
        var halted = await Nodes[0].Cli("job", "watch", $"{jobId}");
        Assert.Equal(1, halted.ExitCode);
        Assert.Contains($"the command on {first.Name} failed: exit code 7", halted.Error, StringComparison.Ordinal);
        Assert.Contains($"pryvd job approve {jobId}", halted.Error, StringComparison.Ordinal);

        await File.WriteAllTextAsync(good, "");
        (await Nodes[0].Cli("job", "approve", $"{jobId}")).Ok();
        var done = (await Nodes[0].Cli("job", "watch", $"{jobId}")).Ok();
        Assert.Contains("done: updated", done.Out, StringComparison.Ordinal);
        Assert.Equal(
            [first.Name, .. new[] { "n1", "n2", "n3" }.Order()],
            (await File.ReadAllLinesAsync(ran)).Take(1).Concat((await File.ReadAllLinesAsync(ran)).Skip(1).Order())
        );
        Assert.All((await Nodes[0].StatusAsync()).Members, member => Assert.Equal("ready", member.State));
    }

    private async Task<System.Text.Json.JsonElement> JobAsync(long id) =>
        (await Nodes[0].CliJson("job", "show", $"{id}")).Ok().Json;

    private static string? CurrentNode(System.Text.Json.JsonElement job) => job.GetProperty("node").GetString();
}
