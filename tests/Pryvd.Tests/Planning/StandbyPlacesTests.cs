using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

/// <summary>S8: where standbys are placed, and when they are moved.</summary>
public sealed class StandbyPlacesTests
{
    private static readonly InstanceId Db = new("db", 0);
    private readonly PlanWorld _world = new();

    public StandbyPlacesTests()
    {
        _world.AddNode("a1", new NodeCapacity(8_000, 8_000), "a");
        _world.AddNode("a2", new NodeCapacity(8_000, 8_000), "a");
        _world.AddNode("b1", new NodeCapacity(4_000, 4_000), "b");
        _world.AddNode("b2", new NodeCapacity(4_000, 4_000), "b");
        _world.PutComponent(Spec(60_000) with { Constraints = [new TagConstraint("node", ["a1"], false)] });
        _world.Settle();
        _world.PutComponent(Spec(60_000));
        _world.Settle();
    }

    private string? Keeper => _world.State.Running.Assignments.Find(Db)!.Standby is { } keeper ? _world.State.Nodes.Find(keeper)!.Name : null;

    [Fact]
    public void S8_a_standby_is_in_another_failure_domain_than_its_home_and_follows_when_its_node_has_to_go()
    {
        var first = Keeper!;
        Assert.StartsWith("b", first, StringComparison.Ordinal);
        _world.SetState(first, NodeState.Draining);
        _world.Settle();
        Assert.Equal(first == "b1" ? "b2" : "b1", Keeper);
    }

    [Fact]
    public void S8_a_standby_waits_for_its_node_as_long_as_an_instance_does()
    {
        var first = Keeper!;
        _world.SetState(first, NodeState.Dead);
        _world.Pass(TimeSpan.FromSeconds(60));
        Assert.Empty(Planner.Plan(_world.Input).Decisions);
        _world.Pass(TimeSpan.FromSeconds(61));
        _world.Settle();
        Assert.NotEqual(first, Keeper);
    }

    [Fact]
    public void S8_a_standby_stays_whatever_is_wanted_while_its_home_is_away()
    {
        var first = Keeper;
        _world.SetState("a1", NodeState.Dead);
        _world.SetState(first!, NodeState.Draining);
        _world.PutComponent(Spec(0));
        _world.Pass(TimeSpan.FromSeconds(300));
        Assert.Empty(Planner.Plan(_world.Input).Decisions);
        Assert.Equal(first, Keeper);
    }

    [Fact]
    public void S8_what_keeps_data_and_says_nothing_has_a_standby_when_the_cluster_wants_some()
    {
        _world.PutComponent(Spec(null));
        _world.Settle();
        Assert.Null(Keeper);
        _world.Set("pryvd.standby", "\"5m\"");
        _world.Settle();
        Assert.NotNull(Keeper);
    }

    [Fact]
    public void A_standby_stays_on_a_drained_node_while_its_home_has_lost_its_data()
    {
        _world.SetStatus(Db, InstanceState.DataLost);
        _world.SetState(Keeper!, NodeState.Draining);
        Assert.Empty(Planner.Plan(_world.Input).Decisions);
    }

    [Fact]
    public void A_handover_ends_only_with_a_complete_copy_of_the_present_term()
    {
        BeginHandover();
        Assert.Empty(Decide(new StandbyCopy(0, 0, "")));
        Assert.Empty(Decide(new StandbyCopy(5_000, 0, "") { Term = 3 }));
        Assert.Equal(DecisionAction.StandbyReady, Assert.Single(Decide(new StandbyCopy(5_000, 0, "") { Term = 7 })).Action);
    }

    [Fact]
    public void A_handover_is_undone_when_the_home_dies_before_the_successor_has_a_copy()
    {
        var former = BeginHandover();
        _world.SetState("a1", NodeState.Dead);
        var decision = Assert.Single(Decide(new StandbyCopy(0, 0, "")));
        Assert.Equal((DecisionAction.Standby, former), (decision.Action, decision.Node));
    }

    [Theory]
    [InlineData("a2")]
    [InlineData("b1")]
    [InlineData("b2")]
    public void A_removed_instance_whose_home_is_gone_is_not_placed_on_the_node_of_its_standby(string keeper)
    {
        _world.PutComponent(Spec(60_000) with { Count = 0 });
        _world.Settle();
        _world.Remember(_world.State.Running.LeftHomes[Db] with { Standby = _world.Node(keeper).Id });
        _world.SetState("a1", NodeState.Decommissioned);
        _world.PutComponent(Spec(60_000));
        Assert.NotEqual(_world.Node(keeper).Id, Assert.Single(Planner.Plan(_world.Input).Decisions).Node);
    }

    [Fact]
    public void A_removed_instance_returns_to_the_node_that_a_job_gave_it_and_not_to_an_older_home()
    {
        _world.PutComponent(Spec(60_000) with { Count = 0 });
        _world.Settle();
        _world.AddHome("a1", Db);
        _world.AddHome("b1", Db);
        _world.Remember(_world.State.Running.LeftHomes[Db] with { Node = _world.Node("b1").Id, Job = 4 });
        _world.PutComponent(Spec(60_000));
        Assert.Equal(_world.Node("b1").Id, Assert.Single(Planner.Plan(_world.Input).Decisions).Node);
    }

    /// <returns>The drained node that has the complete copy.</returns>
    private NodeId BeginHandover()
    {
        var former = _world.Node(Keeper!);
        var history = new DataHistory { StandbyTerm = 7, FormerStandby = former.Id };
        _world.SetState(former.Name, NodeState.Draining);
        _world.Change(Db, held => held with { Standby = _world.Node("a2").Id, History = history });
        return former.Id;
    }

    private IReadOnlyList<Decision> Decide(StandbyCopy reported)
    {
        _world.Copies[Db] = reported;
        _world.Pass(TimeSpan.FromMilliseconds(100));
        var plan = Planner.Plan(_world.Input);
        Assert.Empty(PlanCheck.Problems(_world.Input, plan));
        return plan.Decisions;
    }

    private static ComponentSpec Spec(int? standbyMs) => TestSpec.Of("db", 1, HomePolicy.Wait) with { StandbyMs = standbyMs };
}
