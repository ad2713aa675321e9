using Pryv.Consensus;
using Pryvd.Health;
using Pryvd.Model.Components;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

public sealed class PurgedHomeTests
{
    [Theory]
    [InlineData(true, "data from before the purge is not used")]
    [InlineData(false, "it continues with that data")]
    public void A_plan_promises_the_reported_data_unless_it_was_purged(bool isPurged, string expected)
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.AddHome("n1", new InstanceId("db", 0));
        world.PutComponent(TestSpec.Create("db", 1, HomePolicy.Wait));
        var running = world.State.Running;
        var deleted = new DeletedComponent("db", 1, new LogIndex(1)) { EmptyFrom = isPurged ? 1 : 0 };
        var state = world.State with { Running = running with { Deleted = running.Deleted.Add("db", deleted) } };

        var decision = Assert.Single(Planner.Plan(world.Input with { State = state }).Decisions);

        Assert.Contains(expected, decision.Reason, StringComparison.Ordinal);
    }
}
