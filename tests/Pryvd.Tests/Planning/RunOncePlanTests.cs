using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

/// <summary>A completed run-once instance is not run again when its node is lost or drained.</summary>
public sealed class RunOncePlanTests
{
    private static readonly InstanceId Job0 = new("job", 0);
    private readonly PlanWorld _world = new();

    public RunOncePlanTests()
    {
        _world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        _world.AddNode("n2", new NodeCapacity(8_000, 8_000));
        _world.PutComponent(Spec());
        _world.CarryOut(Planner.Plan(_world.Input));
    }

    [Theory]
    [InlineData(NodeState.Dead)]
    [InlineData(NodeState.Draining)]
    [InlineData(NodeState.Decommissioned)]
    public void It_stays_where_it_ran_when_its_node_goes_and_one_that_has_not_ended_runs_elsewhere(NodeState state)
    {
        _world.SetStatus(Job0, InstanceState.Stopped, StatusNote.Done.Sentence());
        var before = _world.State;
        _world.SetState(Home, state);
        _world.Pass(TimeSpan.FromSeconds(60));
        Assert.Empty(Planner.Plan(_world.Input).Decisions);

        _world.SetStatus(Job0, InstanceState.Healthy);
        Assert.Equal(Job0, Assert.Single(Planner.Plan(_world.Input).Decisions).Instance);
        Assert.NotSame(before, _world.State);
    }

    [Fact]
    public void Another_version_runs_anew_and_does_not_wait_for_health()
    {
        _world.SetStatus(Job0, InstanceState.Stopped, StatusNote.Done.Sentence());
        _world.PutComponent(Spec() with { Command = ["/bin/false"] });

        Assert.Equal(DecisionAction.Update, Assert.Single(Planner.Plan(_world.Input).Decisions).Action);
    }

    private string Home => _world.State.Nodes.Find(_world.State.Running.Assignments.Find(Job0)!.Node)!.Name;

    private static ComponentSpec Spec() => TestSpec.Of("job", 1) with { Home = HomePolicy.Anywhere, Exclusive = false, Checks = [RunOnce.Check] };
}
