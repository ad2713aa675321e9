using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>H2, H4, R3, R8: a whole node dies, freezes or comes back.</summary>
[Trait("Category", "Net")]
public sealed class DeadNodeTests(ITestOutputHelper output) : BeatingTest(output)
{
    private static readonly TimeSpan DeadTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(1);

    /// <summary>Allows for electing a new leader first, and for a busy test machine.</summary>
    private static readonly TimeSpan LeaderMargin = Margin + TimeSpan.FromSeconds(4);

    [Theory]
    [Trait("requirement", "H2")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task H2_movable_instances_of_a_killed_node_start_elsewhere_in_time_and_routes_drop_the_node(bool isLeader)
    {
        await Nodes.FormThreeAsync();
        if (!isLeader)
        {
            // The limit for a follower allows for no election, after which the leader waits for a whole dead timeout again.
            await Nodes.RaiseElectionTimeoutAsync();
        }

        await RunAllAsync(DeadTimeout);
        var leader = await Nodes.LeaderAsync();
        var victim = isLeader ? leader : Nodes.Nodes.First(node => node != leader);
        var others = Nodes.Others(victim);
        var (leased, loose, waiter) = (On(victim, Leased), On(victim, Loose), On(victim, Waiter));
        var limit = DeadTimeout + (isLeader ? LeaderMargin : Margin);

        var (killedAt, stalls) = (Beats.Now, new Stalls());
        NodeProcesses.KillAll(victim);
        var routed = others.Select(other => UnroutedAsync(other, victim)).ToList();
        var moved = await Task.WhenAll(
            WaitUntilElsewhereAsync(leased.Instance, victim),
            WaitUntilElsewhereAsync(loose.Instance, victim)
        );
        var took = TimeSpan.FromMicroseconds((moved.Max(life => life.First) - killedAt) / 1000.0);
        var unrouted = TimeSpan.FromMicroseconds(((await Task.WhenAll(routed)).Max() - killedAt) / 1000.0);
        Measured(
            $"{(isLeader ? "leader" : "follower")} killed to what may move running elsewhere, dead timeout {DeadTimeout.TotalSeconds} s",
            took
        );
        Measured("killed to no route naming it", unrouted);
        Stalls.RequireWithin("the instances were down", took, limit, stalls.Elapsed);
        Stalls.RequireWithin("routes named the node", unrouted, limit, stalls.Elapsed);
        Beats.RequireNeverTwo(Leased);
        Beats.RequireNeverTwo(Loose);

        await victim.StartAsync();
        await Nodes.VotersAsync(3);
        await WaitForAllAliveAsync();
        Assert.Equal(victim.Name, Beats.Alive(waiter.Instance).Single().Node);
        Assert.DoesNotContain(Beats.Lives(leased.Instance), life => life.Node == victim.Name && life.First > killedAt);
        Beats.RequireNeverTwo(Leased);
        Beats.RequireNeverTwo(Waiter);
        await Nodes.SameDigestAsync();
    }

    [Fact]
    [Trait("Length", "Long")]
    [Trait("requirement", "H4")]
    public async Task H4_a_paused_machine_has_killed_its_leased_instances_before_they_start_elsewhere()
    {
        await FormAsync();
        var victim = Nodes.Others(await Nodes.LeaderAsync())[0];
        var (leased, waiter) = (On(victim, Leased), On(victim, Waiter));

        NodeProcesses.PauseAll(victim);
        var pausedAt = Beats.Now;
        var next = await WaitUntilElsewhereAsync(leased.Instance, victim);
        Measured("paused to the leased instance running elsewhere", TimeSpan.FromMicroseconds((next.First - pausedAt) / 1000.0));
        Assert.False(NodeProcesses.IsAlive(leased.Pid), "the instance has outlived its lease, because its guard was stopped");

        NodeProcesses.ResumeAll(victim);
        Assert.True(next.Generation > leased.Generation);

        await Nodes.VotersAsync(3);
        await WaitForAllAliveAsync();
        Assert.Single(Beats.Lives(waiter.Instance));
        Assert.Equal(next.Node, Beats.Alive(leased.Instance).Single().Node);
        await Nodes.SameDigestAsync();
    }

    [Fact]
    [Trait("Length", "Long")]
    [Trait("requirement", "R8")]
    public async Task R8_killing_the_daemon_or_the_guard_stops_only_leased_instances()
    {
        await FormAsync();
        var node = Nodes.Others(await Nodes.LeaderAsync())[0];
        var (leased, waiter) = (On(node, Leased), On(node, Waiter));

        var killedAt = Beats.Now;
        node.Kill();
        await Until.Holds("its lease ends without a daemon", () => Task.FromResult(!NodeProcesses.IsAlive(leased.Pid)));
        Measured("daemon killed to the end of its leased instance", TimeSpan.FromMicroseconds((Beats.Now - killedAt) / 1000.0));
        await WaitUntilElsewhereAsync(leased.Instance, node);
        await node.StartAsync();
        await Nodes.VotersAsync(3);
        await WaitForAllAliveAsync();
        Assert.Equal(waiter.Pid, On(node, Waiter).Pid);

        var running = Beats.Alive(Leased).First();
        var (host, pid) = (Nodes.Nodes.Single(n => n.Name == running.Node), running.Pid);
        var others = Beats.Alive(Waiter).Where(life => life.Node == host.Name).Select(life => life.Pid).ToList();
        Signals.Send(NodeProcesses.Guard(host)!.Value, Signals.Kill);
        await Until.Holds("what is leased ends with its guard", () => Task.FromResult(!NodeProcesses.IsAlive(pid)));
        await Until.Holds("the daemon says what it lost", () =>
            Task.FromResult(
                host.Log.Read()
                    .Any(line =>
                        line.Contains(running.Instance, StringComparison.Ordinal)
                        && line.Contains("Lost", StringComparison.Ordinal)
                    )
            )
        );
        await WaitForAllAliveAsync();
        Assert.All(others, other => Assert.True(NodeProcesses.IsAlive(other)));
        Beats.RequireNeverTwo(Leased);
        Beats.RequireNeverTwo(Waiter);
    }

    [Fact]
    [Trait("Length", "Long")]
    [Trait("requirement", "R8")]
    public async Task Invariant_9_a_planned_restart_stops_and_moves_nothing_and_its_grace_period_ends_when_the_daemon_is_back()
    {
        await FormAsync();
        var node = Nodes.Others(await Nodes.LeaderAsync())[0];
        var other = Nodes.Others(node)[0];
        var (leased, loose, waiter) = (On(node, Leased), On(node, Loose), On(node, Waiter));

        var stoppedAt = Beats.Now;
        Assert.Equal(0, await node.TerminateAsync());
        await Until.Holds("it is away for two dead timeouts", () =>
            Task.FromResult(Beats.Now - stoppedAt > 2 * DeadTimeout.TotalNanoseconds)
        );
        await node.StartAsync();
        var backAt = Beats.Now;
        await Nodes.VotersAsync(3);
        await Until.Holds("the grace is over", async () =>
            (await other.Cli("event", "list")).Ok().Out.Contains("the planned stop has ended", StringComparison.Ordinal)
        );
        Measured("back to the end of the grace", TimeSpan.FromMicroseconds((Beats.Now - backAt) / 1000.0));
        Assert.Equal(
            [leased.Pid, loose.Pid, waiter.Pid],
            new[] { On(node, Leased).Pid, On(node, Loose).Pid, On(node, Waiter).Pid }
        );
        Assert.All(new[] { leased, loose, waiter }, life => Assert.Single(Beats.Lives(life.Instance)));

        var (killedAt, stalls) = (Beats.Now, new Stalls());
        NodeProcesses.KillAll(node);
        var next = await WaitUntilElsewhereAsync(leased.Instance, node);
        var took = TimeSpan.FromMicroseconds((next.First - killedAt) / 1000.0);
        Measured("killed right after a planned restart to its leased instance running elsewhere", took);
        Stalls.RequireWithin("the instance was down", took, DeadTimeout + Margin, stalls.Elapsed);
        Beats.RequireNeverTwo(Leased);
    }

    [Fact]
    [Trait("Length", "Long")]
    [Trait("requirement", "R3")]
    public async Task Invariant_11_a_home_without_its_marker_is_data_lost_until_the_folder_is_restored()
    {
        await FormAsync();
        var node = Nodes.Others(await Nodes.LeaderAsync())[0];
        var (waiter, other) = (On(node, Waiter), Nodes.Others(node)[0]);
        var home = HomeOf(node, waiter.Instance);
        await File.WriteAllTextAsync(Path.Combine(home, "precious"), "data");

        NodeProcesses.KillAll(node);
        Directory.Move(home, home + ".unmounted");
        Directory.CreateDirectory(home);
        await node.StartAsync();
        await Until.Holds(
            "it is said that its data is lost",
            async () => (await ExplainNextAsync(other, waiter.Instance)).Contains("is lost", StringComparison.Ordinal),
            Timeout
        );
        Assert.Empty(Beats.Alive(waiter.Instance));
        Assert.Empty(Directory.GetFileSystemEntries(home));

        Directory.Delete(home);
        Directory.Move(home + ".unmounted", home);
        (await other.Cli("component", "restart", waiter.Instance)).Ok();
        await WaitForAllAliveAsync();
        Assert.Equal("data", await File.ReadAllTextAsync(Path.Combine(home, "precious")));
        Beats.RequireNeverTwo(Waiter);
    }

    private async Task FormAsync()
    {
        await Nodes.FormThreeAsync();
        await RunAllAsync(DeadTimeout);
    }

    /// <summary>
    /// Waits until the node's routes no longer list the dead node, and returns that time on the heartbeats' clock.
    /// </summary>
    private static async Task<long> UnroutedAsync(Node at, Node dead)
    {
        await Until.Holds($"no route of {at.Name} names {dead.Name}", async () =>
            !(await RoutesAsync(at, Leased)).Contains(dead.Name)
            && !(await RoutesAsync(at, Loose)).Contains(dead.Name)
            && !(await RoutesAsync(at, Waiter)).Contains(dead.Name)
        );
        return Beats.Now;
    }
}
