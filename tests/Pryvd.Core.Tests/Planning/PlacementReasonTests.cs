using Pryvd.Health;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Planning;

/// <summary>O5: the current reason why an instance is on its node.</summary>
public sealed class PlacementReasonTests
{
    private static readonly InstanceId Core0 = new("core", 0);
    private readonly PlanWorld _world = new();

    public PlacementReasonTests() => _world.AddNode("n1", new NodeCapacity(8_000, 8_000));

    private string Why => PlacementReason.Describe(_world.State, _world.State.Running.Assignments.Find(Core0)!);

    [Theory]
    [InlineData(HomePolicy.Wait, "node n1 is its home and has its data")]
    [InlineData(
        HomePolicy.Anywhere,
        "the project was placed on node n1, and stays there until that node is drained, dies or leaves the cluster"
    )]
    public void A_restarted_component_is_no_longer_explained_as_stopped(HomePolicy home, string why)
    {
        var spec = TestSpec.Create("core", 1) with { Home = home };
        _world.PutComponent(spec);
        _world.Apply(Pryvd.Planning.Planner.Plan(_world.Input));
        Assert.Contains("node n1 is the best candidate", Why, StringComparison.Ordinal);
        _world.Settle();
        Assert.Equal(why, Why);

        _world.PutComponent(spec, stopped: true);
        _world.Settle();
        Assert.Equal("project core is stopped", Why);

        _world.PutComponent(spec);
        _world.Settle();
        Assert.Contains("is stopped on node n1", _world.State.Running.Assignments.Find(Core0)!.Reason, StringComparison.Ordinal);
        Assert.Equal(why, Why);
    }

    [Fact]
    public void A_scheduled_instance_is_at_its_home_between_runs()
    {
        _world.PutComponent(
            TestSpec.Create("core", 1, HomePolicy.Wait) with
            {
                Checks = [RunOnce.Check],
                Schedule = new ScheduleSpec("0 3 * * *", "UTC"),
            }
        );
        _world.Settle();
        _world.SetStatus(Core0, InstanceState.Stopped, StatusReason.Done.Sentence());
        Assert.StartsWith("node n1 is its home", Why, StringComparison.Ordinal);
    }
}
