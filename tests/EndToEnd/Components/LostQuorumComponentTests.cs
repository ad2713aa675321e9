using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>R8, H4: the cluster has no quorum for many dead timeouts.</summary>
[Trait("Category", "Net")]
[Trait("Length", "Long")]
public sealed class LostQuorumComponentTests(ITestOutputHelper output) : BeatingTest(output)
{
    private static readonly TimeSpan DeadTimeout = TimeSpan.FromSeconds(2);
    private const int Timeouts = 6;

    [LabFact("ip", "nft")]
    [Trait("requirement", "R8")]
    public async Task R8_without_a_quorum_only_leased_instances_stop_and_they_restart_automatically_afterwards()
    {
        var network = await FormNetworkAsync(3, DeadTimeout);
        var before = Beats.Alive(Waiter).Concat(Beats.Alive(Loose)).ToList();

        var cutAt = Beats.Now;
        network.CutBoth(0, 1);
        network.CutBoth(0, 2);
        network.CutBoth(1, 2);
        await Until.Holds("all that is leased has ended", () => Task.FromResult(Beats.Alive(Leased).Count == 0));
        Measured(
            "cut to the end of the last leased instance",
            TimeSpan.FromMicroseconds((Beats.Lives(Leased).Max(life => life.Last) - cutAt) / 1000.0)
        );
        await Until.Holds("long enough", () =>
        {
            Assert.Empty(Beats.Alive(Leased));
            return Task.FromResult(Beats.Now - cutAt > Timeouts * DeadTimeout.TotalNanoseconds);
        });
        Assert.Equal(Pids(before), Pids([.. Beats.Alive(Waiter), .. Beats.Alive(Loose)]));

        network.Heal();
        Measured("healed to all ready", await Nodes.VotersAsync(3));
        await WaitForAllAliveAsync();
        Beats.RequireNeverTwo(Leased);
        Assert.Equal(Pids(before), Pids([.. Beats.Alive(Waiter), .. Beats.Alive(Loose)]));
        await Nodes.SameDigestAsync();
    }

    [LabFact("ip", "nft")]
    [Trait("requirement", "R8")]
    public async Task Invariant_19_leased_instances_keep_running_without_daemons_until_their_machine_is_cut_off()
    {
        var deadTimeout = TimeSpan.FromSeconds(5);
        var network = await FormNetworkAsync(3, deadTimeout);
        var before = Beats.Alive(Leased);
        async Task RequireRunningAsync(TimeSpan duration)
        {
            var since = Beats.Now;
            await Until.Holds("long enough", () =>
            {
                Assert.All(before, life => Assert.True(NodeProcesses.IsAlive(life.Pid), $"{life} was stopped"));
                return Task.FromResult(Beats.Now - since > duration.TotalNanoseconds);
            });
        }

        await RequireRunningAsync(deadTimeout);
        Nodes.Nodes.ToList().ForEach(node => node.Kill());
        await RequireRunningAsync(3 * deadTimeout);
        await Task.WhenAll(Nodes.Nodes.Select(node => node.StartAsync()));
        await Nodes.VotersAsync(3);
        await RequireRunningAsync(2 * deadTimeout);

        var isolated = On(Nodes[0], Leased);
        Nodes.Nodes.ToList().ForEach(node => node.Kill());
        await RequireRunningAsync(deadTimeout);
        network.CutBoth(0, 1);
        network.CutBoth(0, 2);
        await Task.WhenAll(Nodes.Nodes.Skip(1).Select(node => node.StartAsync()));
        await WaitUntilElsewhereAsync(isolated.Instance, Nodes[0]);
        Assert.All(before, life => Assert.Equal(life.Pid != isolated.Pid, NodeProcesses.IsAlive(life.Pid)));
        Beats.RequireNeverTwo(Leased);
    }

    private static IEnumerable<int> Pids(IEnumerable<Life> lives) => lives.Select(life => life.Pid).Order();
}
