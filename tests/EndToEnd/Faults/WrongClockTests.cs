using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryv.V1;
using Xunit.Abstractions;

namespace EndToEnd.Faults;

/// <summary>Invariant 12: machines boot with wrong clocks, or time servers temporarily report a wrong time.</summary>
[Trait("Category", "Faults")]
public sealed class WrongClockTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly TimeSpan Ahead = TimeSpan.FromDays(400);

    [LabFact(LabClock.Library)]
    public async Task Invariant_12_a_cluster_whose_clocks_are_all_far_ahead_for_a_while_works_meanwhile_and_afterwards_and_forgets_nothing()
    {
        var clock = Own(new LabClock());
        await Nodes.FormAsync(clock.Habitat, clock.Habitat, clock.Habitat);
        var before = await EventsAsync();

        clock.Set(Ahead);
        await RestartAsync();
        await WritesAsync("meanwhile");
        var token = await TestCluster.TokenAsync(Nodes[1]);

        clock.Set(TimeSpan.Zero);
        await RestartAsync();
        await WritesAsync("after");
        var joiner = await Nodes.StartAsync();
        (await joiner.JoinAsync(Nodes[0], token)).Ok();
        await Nodes.SameDigestAsync();
        Assert.Equal(before, (await EventsAsync()).Take(before.Count));
        await EventsAreOfTodayAsync();
    }

    [LabTheory(LabClock.Library)]
    [InlineData(400)]
    [InlineData(-3650)]
    public async Task Invariant_12_a_cluster_that_was_created_with_a_wrong_clock_admits_nodes_once_the_clock_is_right(int days)
    {
        var clock = Own(new LabClock());
        clock.Set(TimeSpan.FromDays(days));
        await Nodes.FormAsync(clock.Habitat);

        clock.Set(TimeSpan.Zero);
        await RestartAsync();
        for (var count = 2; count <= 3; count++)
        {
            var joiner = await Nodes.StartAsync();
            (await joiner.JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0], "--ttl", "5m"))).Ok();
        }

        await Nodes.VotersAsync(3);
        await WritesAsync("after");
    }

    [LabTheory(LabClock.Library)]
    [InlineData(400)]
    [InlineData(-3650)]
    public async Task Invariant_12_a_leader_whose_clock_alone_is_wrong_keeps_the_time_of_the_others(int days)
    {
        var clock = Own(new LabClock());
        await Nodes.FormAsync(clock.Habitat, Habitat.Plain, Habitat.Plain);
        clock.Set(TimeSpan.FromDays(days));
        await Nodes[0].TerminateAsync();
        await Nodes[0].StartAsync();
        await Nodes.VotersAsync(3);
        if (await Nodes.LeaderAsync() is var leader && leader != Nodes[0])
        {
            (await leader.Cli("raft", "transfer", "n1")).Ok();
        }

        await Until.Holds("n1 leads", async () => await Nodes.LeaderAsync() == Nodes[0]);
        await WritesAsync("under n1");
        var joiner = await Nodes.StartAsync();
        (await joiner.JoinAsync(Nodes[1], await TestCluster.TokenAsync(Nodes[1], "--ttl", "5m"))).Ok();
        await EventsAreOfTodayAsync();
    }

    private async Task RestartAsync()
    {
        await Task.WhenAll(Nodes.Nodes.Select(node => node.TerminateAsync()));
        await Task.WhenAll(Nodes.Nodes.Select(node => node.StartAsync()));
        await Nodes.LeaderAsync();
    }

    private async Task WritesAsync(string value)
    {
        foreach (var node in Nodes.Nodes)
        {
            (await node.Cli("var", "set", $"from.{node.Name}={value}")).Ok();
        }
    }

    private async Task<List<Event>> EventsAsync()
    {
        var reply = await Nodes[0]
            .Events.ListEventsAsync(new ListEventsRequest { Limit = 1_000 }, deadline: DateTime.UtcNow + Until.DefaultTimeout);
        return [.. reply.Events.OrderBy(item => item.Index)];
    }

    private async Task EventsAreOfTodayAsync()
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        Assert.All(await EventsAsync(), item => Assert.InRange(item.TimeMs, now - 3_600_000, now + 3_600_000));
    }
}
