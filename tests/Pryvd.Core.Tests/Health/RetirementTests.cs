using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Health;

/// <summary>M10: tests which dead nodes are retired automatically and which never are.</summary>
public sealed class RetirementTests
{
    [Theory]
    [InlineData(0, 9_999, 9_999, false)]
    [InlineData(60, 59, 20, false)]
    [InlineData(60, 60, 20, true)]
    [InlineData(60, 60, 9, false)]
    [InlineData(60, 0, 59, false)]
    [InlineData(60, 0, 60, true)]
    [InlineData(60, -5_000, 60, true)]
    [InlineData(2, 5_000, 1, false)]
    [InlineData(2, 5_000, 2, true)]
    public void A_node_is_due_when_the_clock_says_so_and_this_leader_missed_it_for_a_while(
        int after,
        int dead,
        int missed,
        bool isDue
    ) => Assert.Equal(isDue, Retirement.IsDue(after, TimeSpan.FromMinutes(dead), TimeSpan.FromMinutes(missed)));

    [Fact]
    public void A_node_without_a_vote_or_data_can_be_retired() =>
        Assert.Null(Retirement.Obstacle(Cluster(5, dead: 1).State, Node("n0"), votes: false));

    [Fact]
    public void A_node_that_votes_is_kept_because_no_other_could_take_its_place() =>
        Assert.Contains(
            "the node is a voter",
            Retirement.Obstacle(Cluster(3, dead: 1).State, Node("n0"), votes: true),
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData(5, 3, true)]
    [InlineData(5, 4, false)]
    [InlineData(50, 10, true)]
    [InlineData(50, 11, false)]
    public void No_node_is_retired_while_many_are_unresponsive(int nodes, int dead, bool isRetired) =>
        Assert.Equal(isRetired, Retirement.Obstacle(Cluster(nodes, dead).State, Node("n0"), votes: false) is null);

    [Theory]
    [InlineData(HomePolicy.Wait, true, false)]
    [InlineData(HomePolicy.Wait, false, true)]
    [InlineData(HomePolicy.Anywhere, true, true)]
    public void A_node_with_data_that_waits_for_it_is_kept(HomePolicy home, bool isMade, bool isRetired)
    {
        var world = Cluster(5, dead: 1);
        var spec = ComponentCommandBuilder.Spec("core") with { Home = home };
        world.PutComponent(spec);
        var assignment = new Assignment
        {
            Instance = new InstanceId("core", 0),
            Node = Node("n0").Id,
            Generation = 1,
            SpecVersion = 1,
            RunVersion = 1,
            Spec = spec,
            Wanted = true,
            HomeMade = isMade,
            Restart = 0,
            Ports = new SortedDictionary<string, int>(),
            Reason = "",
            Changed = default,
        };
        var state = world.State with
        {
            Running = world.State.Running with { Assignments = world.State.Running.Assignments.Put(assignment) },
        };

        var obstacle = Retirement.Obstacle(state, Node("n0"), votes: false);

        Assert.Equal(isRetired, obstacle is null);
        Assert.Equal(!isRetired, obstacle?.Contains("the data of core/0", StringComparison.Ordinal) ?? false);
    }

    [Theory]
    [InlineData(0, 9, true)]
    [InlineData(0, 1, true)]
    [InlineData(1, 8, true)]
    [InlineData(1, 5, false)]
    public void Machines_that_left_their_discovery_source_are_retired_however_many_they_are(int first, int count, bool isRetired)
    {
        var world = Cluster(12, dead: 9);
        world.Unlist(Enumerable.Range(first, count).Select(number => $"n{number}"));
        Assert.Equal(isRetired, Retirement.Obstacle(world.State, world.Node("n0"), votes: false) is null);
    }

    private static Node Node(string name) => Cluster(1, dead: 0).Node(name);

    private static PlanWorld Cluster(int nodes, int dead)
    {
        var world = new PlanWorld();
        for (var number = 0; number < nodes; number++)
        {
            world.AddNode($"n{number}", new NodeCapacity(1_000, 1_000), state: number < dead ? NodeState.Dead : NodeState.Ready);
        }

        return world;
    }
}
