using Pryvd.Health;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Planning;

/// <summary>O5: the current reason why an instance is on its node.</summary>
public sealed class WhyHereTests
{
    private static readonly InstanceId Core0 = new("core", 0);
    private readonly PlanWorld _world = new();

    public WhyHereTests() => _world.AddNode("n1", new NodeCapacity(8_000, 8_000));

    private string Why => WhyHere.Of(_world.State, _world.State.Running.Assignments.Find(Core0)!);

    [Theory]
    [InlineData(HomePolicy.Wait, "node n1 is its home and has its data")]
    [InlineData(HomePolicy.Anywhere, "it was placed on node n1, and stays there until that node is drained, dies or leaves")]
    public void What_was_stopped_and_runs_again_does_not_say_that_it_is_stopped(HomePolicy home, string why)
    {
        var spec = TestSpec.Of("core", 1) with { Home = home };
        _world.PutComponent(spec);
        _world.CarryOut(Pryvd.Planning.Planner.Plan(_world.Input));
        Assert.Contains("node n1 fits best", Why, StringComparison.Ordinal);
        _world.Settle();
        Assert.Equal(why, Why);

        _world.PutComponent(spec, stopped: true);
        _world.Settle();
        Assert.Equal("component core is stopped", Why);

        _world.PutComponent(spec);
        _world.Settle();
        Assert.Contains("is stopped on node n1", _world.State.Running.Assignments.Find(Core0)!.Reason, StringComparison.Ordinal);
        Assert.Equal(why, Why);
    }

    [Fact]
    public void What_runs_at_set_times_is_at_home_between_its_runs()
    {
        _world.PutComponent(TestSpec.Of("core", 1, HomePolicy.Wait) with { Checks = [RunOnce.Check], Schedule = new ScheduleSpec("0 3 * * *", "UTC") });
        _world.Settle();
        _world.SetStatus(Core0, InstanceState.Stopped, StatusNote.Done.Sentence());
        Assert.StartsWith("node n1 is its home", Why, StringComparison.Ordinal);
    }
}
