using Pryvd.Health;
using Pryvd.Model.Components;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

public sealed class ForwardedPortReservationTests
{
    [Fact]
    public void A_new_project_does_not_take_a_port_that_its_node_forwards()
    {
        var world = new PlanWorld();
        var port = new PortSpec("ssh", 2222) { Inside = 22 };
        world.AddNode("n1", new NodeCapacity(4_000, 8_000));
        world.PutComponent(TestSpec.Create("git", 1, HomePolicy.Anywhere) with { Ports = [port] });
        world.Settle();
        world.AddNode("n2", new NodeCapacity(4_000, 8_000));
        world.Change(new InstanceId("git", 0), assignment => assignment with { PortNode = world.Node("n2").Id });

        world.PutComponent(TestSpec.Create("other", 1, HomePolicy.Anywhere) with { Ports = [port] });

        var wait = Assert.Single(Planner.Plan(world.Input).Waits);
        Assert.Contains("port 2222 is forwarded to git", wait.Reason, StringComparison.Ordinal);
        Assert.True(wait.NeedsOperator);

        world.Change(new InstanceId("git", 0), assignment => assignment with { PortNode = null });
        world.Settle();
        Assert.Equal(world.Node("n2").Id, world.State.Running.Assignments.Find(new InstanceId("other", 0))!.Node);
    }
}
