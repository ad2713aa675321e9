using System.Globalization;
using EndToEnd.Faults.Lab;
using EndToEnd.Faults.Recording;
using EndToEnd.Harness;
using Pryv.V1;
using Xunit.Abstractions;
using Node = EndToEnd.Harness.Node;

namespace EndToEnd.Faults;

/// <summary>Invariant 4: wall clocks jump forward and back by an hour, on the leader and on a follower.</summary>
[Trait("Category", "Faults")]
public sealed class ClockTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [LabTheory(LabClock.Library)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Invariant_4_a_clock_jump_causes_no_election_no_stale_read_and_no_reordered_events(bool onLeader)
    {
        var clock = Own(new LabClock());
        await Nodes.FormAsync(clock.Habitat, Habitat.Plain, Habitat.Plain);

        // A dependence on the wall clock would still cause an election, because the jump is an hour.
        await Nodes.RaiseElectionTimeoutAsync();
        var leader = await MakeLeaderAsync(onLeader ? Nodes[0] : Nodes[1]);
        var term = (await leader.StatusAsync()).Term;
        await using var recorder = new Recorder(Nodes.Nodes);
        foreach (var offset in new[] { Hour, -Hour, TimeSpan.Zero })
        {
            await recorder.MoreWritesAsync(100);
            clock.Set(offset);
            await WaitForClockOffsetAsync(Nodes[0], offset);
        }

        await recorder.MoreWritesAsync(100);
        Assert.Equal((term, leader.Name), ((await leader.StatusAsync()).Term, (await leader.StatusAsync()).Leader));
        await recorder.VerifyAsync();
        await Nodes.SameDigestAsync();
        await EventsAreInOrderAsync(leader);
        Output.WriteLine(recorder.Summary());
    }

    /// <summary>The leader stamps certificates and tokens, so its clock decides whether a joiner can use them.</summary>
    [LabTheory(LabClock.Library)]
    [InlineData(1)]
    [InlineData(-1)]
    public async Task G6_a_node_joins_a_leader_whose_clock_is_an_hour_off_or_gets_an_error_about_the_clocks(int hours)
    {
        var clock = Own(new LabClock());
        clock.Set(Hour * hours);
        await Nodes.FormAsync(clock.Habitat);
        var joiner = await Nodes.StartAsync();
        var join = await joiner.JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0], "--ttl", "30m"));
        Output.WriteLine(join.ToString());
        if (join.ExitCode == 0)
        {
            await Nodes.SameDigestAsync();
        }
        else
        {
            Assert.Contains("clock", join.Error);
            Assert.Single((await Nodes[0].StatusAsync()).Members);
        }
    }

    private async Task<Node> MakeLeaderAsync(Node node)
    {
        var leader = await Nodes.LeaderAsync();
        if (leader != node)
        {
            (await leader.Cli("raft", "transfer", node.Name)).Ok();
        }

        await Until.Holds($"{node.Name} leads", async () => await Nodes.LeaderAsync() == node);
        return node;
    }

    /// <summary>Waits until the timestamps in the node's log show the clock offset.</summary>
    private static Task WaitForClockOffsetAsync(Node node, TimeSpan offset) =>
        Until.Holds($"{node.Name} sees its clock {offset} off", () =>
        {
            var shown = node
                .Log.Read()
                .Select(line => line.Split(' ')[0])
                .LastOrDefault(word => TimeSpan.TryParse(word, CultureInfo.InvariantCulture, out _));
            var difference = (DateTime.UtcNow + offset).TimeOfDay - TimeSpan.Parse(shown ?? "0", CultureInfo.InvariantCulture);
            return Task.FromResult(Math.Abs(difference.TotalMinutes) < 5);
        });

    private static async Task EventsAreInOrderAsync(Node node)
    {
        var reply = await node.Events.ListEventsAsync(
            new ListEventsRequest { Limit = 1000 },
            deadline: DateTime.UtcNow + Until.DefaultTimeout
        );
        var times = reply.Events.OrderBy(e => e.Index).Select(e => e.TimeMs).ToList();
        Assert.True(times.Count > 100);
        Assert.Equal(times.Order(), times);
    }
}
