using System.Collections.Immutable;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

/// <summary>Which projects, standbys and followers move for the sake of balance. "n1>n2" is a project on n1 with its standby on n2.</summary>
public sealed class BalancePlannerTests
{
    private readonly PlanWorld _world = new();

    public BalancePlannerTests()
    {
        foreach (var name in new[] { "n1", "n2", "n3" })
        {
            _world.AddNode(name, new NodeCapacity(4_000, 8_000));
        }
    }

    private static InstanceId First => new("p0", 0);

    [Theory]
    [InlineData("n1>n2 n2>n3 n3>n1", "")]
    [InlineData("n1>n2 n1>n3 n2>n1 n3>n1", "")]
    [InlineData("n1>n2 n1>n3 n1>n3", "Swap n1>n2, Swap n1>n3")]
    [InlineData("n1>n3 n1>n3 n3>n2", "Swap n3>n2, Swap n1>n3")]
    [InlineData("n1>n3 n1>n3 n1>n3 n3>n1 n3>n1", "Copy n1>n2")]
    [InlineData("n1>n3 n1>n3 n3>n1 n3>n1", "")]
    public void Swaps_come_first_and_no_copy_starts_for_a_small_gain(string places, string steps)
    {
        Deploy(places);
        Assert.Equal(steps, Steps());
    }

    [Theory]
    [InlineData(1_000, 0)]
    [InlineData(1_500, 1)]
    [InlineData(2_000, 2)]
    public void Projects_move_only_as_far_as_their_measured_memory_fits(int availableMb, int moves)
    {
        _world.Memory["n1"] = new() { InstanceMb = { Enumerable.Range(0, 4).ToDictionary(number => $"p{number}/0", _ => 600) } };
        _world.Memory["n2"] = new() { AvailableMb = availableMb };
        _world.Memory["n3"] = new() { AvailableMb = 300 };
        Deploy("n1>n2 n1>n2 n1>n2 n1>n2");

        Assert.Equal(string.Join(", ", Enumerable.Repeat("Swap n1>n2", moves)), Steps());
    }

    [Fact]
    public void Thirty_projects_are_even_after_their_standbys_have_spread_and_ten_swaps()
    {
        Deploy(string.Join(' ', Enumerable.Repeat("n1>n3", 16).Concat(Enumerable.Repeat("n3>n1", 14))));

        var moves = 0;
        for (; Spread() is { } move; moves++)
        {
            _world.Change(move.Assignment.Instance, assignment => assignment with { Standby = move.To.Id });
            _world.Advance(TimeSpan.Zero);
        }

        Assert.Equal(10, moves);
        Assert.All(MachineLoads.Score(_world.State).Values, load => Assert.Equal(10, load.Copies));
        Assert.Equal(
            ["Swap n1>n2 6", "Swap n3>n2 4"],
            Steps().Split(", ").CountBy(step => step).Select(same => $"{same.Key} {same.Value}")
        );
    }

    [Theory]
    [InlineData("wait")]
    [InlineData("constraint")]
    [InlineData("stays_in")]
    [InlineData("room")]
    [InlineData("cordon")]
    [InlineData("moved")]
    [InlineData("unhealthy")]
    public void A_project_stays_if_it_must(string cause)
    {
        Deploy("n1>n2 n1>n3 n1>n3", spec => cause switch
            {
                "wait" => spec with { Home = HomePolicy.Wait },
                "constraint" => spec with { Constraints = [new TagConstraint("node", ["n1"], Not: false)] },
                "stays_in" => spec with { StaysIn = "node" },
                "room" => spec with { Resources = new Resources(0, 2_000) },
                _ => spec,
            });
        foreach (var assignment in _world.State.Running.Assignments.All)
        {
            _world.Change(assignment.Instance, item => item with { ChosenNode = cause == "moved" ? item.Node : null });
            _world.SetStatus(assignment.Instance, cause == "unhealthy" ? InstanceState.Unhealthy : InstanceState.Healthy);
        }

        foreach (var name in new[] { "n2", "n3" })
        {
            _world.Cordon(name, cause == "cordon");
            _world.Reporting[name] = (new NodeCapacity(4_000, 1_000), 100, TagSet.Empty);
            _world.Report(name);
        }

        Assert.Equal("", Steps());
        Assert.Equal(cause == "moved", BalancePlanner.Plan(_world.Input, includesMoved: true).Moves.Count > 0);
    }

    [Fact]
    public void A_project_starts_on_its_preferred_node_and_returns_there_with_its_standby_first()
    {
        _world.PutComponent(TestSpec.Create("new", 1) with { PreferredNode = "n3" });
        _world.Settle();
        Assert.Equal(_world.Node("n3").Id, _world.State.Running.Assignments.Find(new InstanceId("new", 0))!.Node);

        Deploy("n1>n2", spec => spec with { PreferredNode = "n3" });
        Assert.Equal(("Copy n1>n3", "n3"), (Steps(), Spread()?.To.Name));

        _world.Cordon("n3", true);
        Assert.Equal(["p0 belongs on n3, but it is cordoned."], BalancePlanner.Plan(_world.Input).Notes);
    }

    [Fact]
    public void A_project_returns_to_where_an_operator_had_moved_it()
    {
        Deploy("n1>n2", spec => spec with { PreferredNode = "n3" });
        _world.Change(First, assignment => assignment with { ChosenNode = assignment.Standby });
        Assert.Equal("Swap n1>n2", Steps());
        Assert.Null(Spread());
    }

    [Fact]
    public void Neither_a_project_nor_its_standby_moves_into_the_datacenter_of_the_other()
    {
        _world.AddNode("west", new NodeCapacity(4_000, 0), datacenter: "west");
        Deploy("n1>west n1>west n1>west");
        Assert.Null(Spread());

        _world.AddNode("west2", new NodeCapacity(4_000, 8_000), datacenter: "west");
        Assert.Equal("west2", Spread()?.To.Name);
        Array.ForEach(["n2", "n3", "west"], name => _world.Cordon(name, true));
        Assert.Equal("", Steps());
    }

    [Theory]
    [InlineData("behind")]
    [InlineData("failed")]
    [InlineData("unstable")]
    [InlineData("large")]
    public void A_standby_stays_if_its_move_would_be_a_risk(string cause)
    {
        Deploy("n1>n3 n1>n3");
        Assert.Equal("n2", Spread()?.To.Name);
        var instances = _world.State.Running.Assignments.All.Select(assignment => assignment.Instance).ToList();
        foreach (var instance in instances)
        {
            _world.Change(instance, item =>
                item with
                {
                    History = item.History with
                    {
                        Sync = item.History.Sync with { InSync = cause != "behind" },
                        Spread = cause == "failed" ? new SpreadAttempts(2, 0, 0) : default,
                    },
                }
            );
        }

        var data = new StoredData(new DataSize(cause == "large" ? 2L << 30 : 1, 1));
        _world.Space["n1"] = new NodeSpace(default, instances.ToImmutableDictionary(instance => instance, _ => data));
        _world.Report("n1");
        Assert.Null(Spread(unstable: cause == "unstable" ? "n2" : ""));
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public void A_follower_moves_by_itself_only_if_another_one_can_take_over(int replicas, bool moves)
    {
        _world.PutComponent(TestSpec.Create("db", 4, HomePolicy.Move) with { Replicas = replicas });
        _world.Settle();
        _world.AddNode("n4", new NodeCapacity(4_000, 8_000));
        Assert.Equal(moves ? "n4" : null, Spread()?.To.Name);
    }

    private void Deploy(string places, Func<ComponentSpec, ComponentSpec>? change = null)
    {
        foreach (var (number, place) in places.Split(' ').Index())
        {
            var spec = TestSpec.Create($"p{number}", 1, HomePolicy.Standby) with { StandbyMs = Standbys.Continuous };
            var (instance, nodes) = (new InstanceId(spec.Name, 0), place.Split('>').Select(_world.Node).ToList());
            _world.PutComponent(change?.Invoke(spec) ?? spec);
            _world.Apply(new Plan([.. Planner.Plan(_world.Input).Decisions.Where(item => item.Instance == instance)], [], false));
            _world.Change(instance, assignment => assignment with { Node = nodes[0].Id, Standby = nodes[1].Id, History =
                        new DataHistory { Sync = new StandbySync(1, 1, InSync: true) } });
            _world.SetStatus(instance, InstanceState.Healthy);
            _world.Standbys[instance] = new StandbyCopy(1, 0, "");
        }

        _world.Advance(TimeSpan.Zero);
    }

    private string Steps() => string.Join(", ", BalancePlanner.Plan(_world.Input).Moves.Select(Describe));

    private static string Describe(BalanceMove move) => $"{move.Action} {move.From}>{move.To}";

    private CopyMove? Spread(string unstable = "") =>
        CopySpreading.Choose(
            _world.Input,
            _world.State.Nodes.Active.Where(node => node.Name != unstable).Select(node => node.Id).ToHashSet()
        );
}
