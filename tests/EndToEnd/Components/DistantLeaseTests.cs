using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>Invariant 19: an election that takes longer than a lease stops no instance on a healthy node.</summary>
[Trait("Category", "Net")]
[Trait("Length", "Long")]
public sealed class DistantLeaseTests(ITestOutputHelper output) : BeatingTest(output)
{
    private const int LeaderLosses = 10;
    private static readonly TimeSpan DeadTimeout = TimeSpan.FromSeconds(5);

    [LabFact("ip", "python3", "/dev/net/tun")]
    public async Task Leader_losses_on_a_slow_and_lossy_network_stop_no_instance_on_a_healthy_node()
    {
        var network = Own(new SlowNetwork(3, "loss=1", "1-2=80", "1-3=80", "2-3=80"));
        await Nodes.FormAsync(network.Habitats);
        (await Nodes[0].Cli("var", "set", "pryvd.raft.election_ms=5000")).Ok();
        await RunAllAsync(DeadTimeout);
        for (var loss = 0; loss < LeaderLosses; loss++)
        {
            await Nodes.VotersAsync(3);
            await WaitForAllAliveAsync();
            var leader = await Nodes.LeaderAsync();
            var healthy = Nodes.Others(leader);
            var before = healthy.Sum(CountFenced);

            NodeProcesses.PauseAll(leader);
            await Until.Holds(
                "another node leads",
                async () => await healthy[0].TryStatusAsync() is { Quorum: true } status && status.Leader != leader.Name,
                Timeout
            );
            NodeProcesses.ResumeAll(leader);
            await Nodes.VotersAsync(3);
            await WaitForRenewedLeasesAsync();

            Assert.Equal(before, healthy.Sum(CountFenced));
        }

        Assert.True(Nodes.Nodes.Sum(CountFenced) > 0, "the leases of the paused machines never expired");
    }

    /// <summary>
    /// The resumed machine may have a new guard, whose key the others get with their next lease. Losing the leader before that
    /// leaves one guard of three, which must stop its instance.
    /// </summary>
    private Task WaitForRenewedLeasesAsync()
    {
        var resumed = Beats.Now;
        bool HasRenewed(Life life) => life.Last - Math.Max(life.First, resumed) > DeadTimeout.TotalNanoseconds;
        return Until.Holds(
            "every instance has outlived a lease",
            () => Task.FromResult(Beats.Alive(Leased).Count(HasRenewed) == Nodes.Nodes.Count),
            Timeout
        );
    }

    /// <summary>A guard that misses the end of a lease is killed with the instance, which then counts as lost.</summary>
    private static int CountFenced(Node node) =>
        node
            .Log.Read()
            .Count(line =>
                line.Contains("ended: Fenced", StringComparison.Ordinal) || line.Contains("ended: Lost", StringComparison.Ordinal)
            );
}
