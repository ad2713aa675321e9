using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

/// <summary>What counts against the budget, and what the planner does when it is spent.</summary>
public sealed class StopBudgetTests
{
    private static readonly InstanceId First = new("web", 0);
    private static readonly InstanceId Second = new("web", 1);

    private readonly PlanWorld _world = new();

    [Fact]
    public void A_failed_instance_holds_back_the_others_but_is_itself_free_to_stop()
    {
        Start(TestSpec.Create("web", 3));
        _world.SetStatus(Second, InstanceState.CrashLoop, "exit code 1");
        Assert.All(Enum.GetValues<StopKind>(), kind => Assert.True(HoldOf(First, kind)!.NeedsOperator));
        Assert.All(Enum.GetValues<StopKind>(), kind => Assert.Null(HoldOf(Second, kind)));
    }

    [Fact]
    public void An_instance_on_a_dead_machine_blocks_no_deploy_but_a_move_spares_the_last_one()
    {
        Start(TestSpec.Create("web", 2, HomePolicy.Move));
        _world.SetState(NodeOf(Second), NodeState.Dead);
        Assert.Null(HoldOf(First, StopKind.Update));
        Assert.True(HoldOf(First, StopKind.Move)!.NeedsOperator);
    }

    [Fact]
    public void An_instance_counts_as_soon_as_its_node_is_silent_or_a_proposal_stops_it()
    {
        Start(TestSpec.Create("web", 2));
        var input = _world.Input with { Stopping = [Second] };
        Assert.NotNull(StopBudget.For(input).FindHold(input.Running.Assignments.Find(First)!, StopKind.Update));
        Assert.Null(HoldOf(First, StopKind.Update));

        _world.Reporting.Remove(NodeOf(Second));
        _world.Advance(_world.Timing.Suspect);
        Assert.False(HoldOf(First, StopKind.Update)!.NeedsOperator);
    }

    [Fact]
    public void A_drain_stops_only_as_many_instances_as_fit_elsewhere_and_keeps_their_room()
    {
        var large = new Resources(0, 5_000);
        _world.AddNode("old", new NodeCapacity(4_000, 16_000));
        _world.PutComponent(TestSpec.Create("shop", 1, resources: large));
        _world.PutComponent(TestSpec.Create("wiki", 1, resources: large));
        _world.Settle();
        _world.AddNode("new", new NodeCapacity(4_000, 8_000));
        _world.SetState("old", NodeState.Draining);

        var plan = Planner.Plan(_world.Input);
        Assert.Equal("shop", Assert.Single(plan.Decisions).Instance.Component);
        _world.Apply(plan);
        _world.PutComponent(TestSpec.Create("another", 1, resources: large));
        _world.Settle();
        Assert.Equal(("new", "old"), (NodeOf(new InstanceId("shop", 0)), NodeOf(new InstanceId("wiki", 0))));
    }

    [Fact]
    public void An_instance_whose_destination_is_lost_starts_again_where_it_was()
    {
        Start(TestSpec.Create("web", 1), nodes: 1);
        _world.AddNode("new", new NodeCapacity(4_000, 8_000));
        _world.SetState("n1", NodeState.Draining);
        _world.Apply(Planner.Plan(_world.Input));
        _world.SetState("new", NodeState.Dead);
        Assert.Equal(DecisionAction.Start, Assert.Single(Planner.Plan(_world.Input).Decisions).Action);
    }

    [Fact]
    public void A_plan_that_exceeds_the_budget_is_rejected()
    {
        Start(TestSpec.Create("web", 3));
        _world.SetState(NodeOf(First), NodeState.Draining);
        var plan = Planner.Plan(_world.Input);
        Assert.Empty(PlanValidator.Validate(_world.Input, plan));

        _world.SetStatus(Second, InstanceState.Starting);
        Assert.Contains("2 instances down", Assert.Single(PlanValidator.Validate(_world.Input, plan)), StringComparison.Ordinal);
    }

    private void Start(ComponentSpec spec, int nodes = 3)
    {
        for (var number = 1; number <= nodes; number++)
        {
            _world.AddNode($"n{number}", new NodeCapacity(4_000, 8_000));
        }

        _world.PutComponent(spec);
        _world.Settle();
        _world.Advance(TimeSpan.FromSeconds(5));
    }

    private string NodeOf(InstanceId instance) => _world.Input.NameOf(_world.State.Running.Assignments.Find(instance)!.Node);

    private StopHold? HoldOf(InstanceId instance, StopKind kind) =>
        StopBudget.For(_world.Input).FindHold(_world.State.Running.Assignments.Find(instance)!, kind);
}
