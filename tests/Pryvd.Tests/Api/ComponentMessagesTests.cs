using Pryvd.Api;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Api;

/// <summary>R1, O5: the last report of a dead or removed node is not shown as the current state of an instance.</summary>
public sealed class ComponentMessagesTests
{
    [Theory]
    [InlineData(NodeState.Ready, "healthy", "")]
    [InlineData(NodeState.Maintenance, "healthy", "")]
    [InlineData(NodeState.Dead, "unknown", "node n1 is dead; it last reported healthy")]
    [InlineData(NodeState.Decommissioned, "unknown", "its node was removed from the cluster; it last reported healthy")]
    public void The_last_report_of_a_dead_or_removed_node_is_not_shown_as_the_state(NodeState node, string state, string detail)
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8, 8));
        world.PutComponent(TestSpec.Create("web", 1));
        world.Settle();
        var assignment = world.State.Running.Assignments.ForComponent("web").Single();
        world.SetStatus(assignment.Instance, InstanceState.Healthy);
        world.SetState("n1", node);

        var shown = ComponentMessages.ToProto(world.State, assignment);

        Assert.Equal((state, detail), (shown.State, shown.Detail));
    }

    /// <summary>S7: the instance does not recover automatically, and the detail names the command that restores it.</summary>
    [Fact]
    public void An_instance_whose_home_node_was_removed_has_lost_its_data()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8, 8));
        world.PutComponent(TestSpec.Create("core", 1, HomePolicy.Wait));
        world.Settle();
        var assignment = world.State.Running.Assignments.ForComponent("core").Single();
        world.SetStatus(assignment.Instance, InstanceState.Healthy);
        world.SetState("n1", NodeState.Decommissioned);

        var shown = ComponentMessages.ToProto(world.State, world.State.Running.Assignments.Find(assignment.Instance)!);

        Assert.Equal("data_lost", shown.State);
        Assert.Contains("'pryvd backup restore core/0'", shown.Detail, StringComparison.Ordinal);
    }

    /// <summary>R5: waiting for a component ends only when no instance has an unmet condition.</summary>
    [Theory]
    [InlineData("healthy", "", "")]
    [InlineData("healthy", "its changed checks have not passed yet", "runs on n1, but its changed checks have not passed yet")]
    [InlineData(
        "healthy",
        "file a.conf could not be made anew, and stays as it was: no",
        "runs on n1, but file a.conf could not be made anew, and stays as it was: no"
    )]
    [InlineData("healthy", "its configuration has changed; it waits for a restart", "")]
    [InlineData("crash_loop", "exit code 1", "is crash_loop on n1 (exit code 1)")]
    public void An_instance_shows_why_it_is_not_ready(string state, string detail, string missing)
    {
        var world = Running(TestSpec.Create("web", 1));
        _ = ComponentEnumNames.TryParse(state, out InstanceState reported);
        world.SetStatus(new InstanceId("web", 0), reported, detail);
        Assert.Equal(missing, Shown(world, 0).Missing);
    }

    [Fact]
    public void An_instance_is_not_ready_while_it_is_unplaced_outdated_or_unwanted()
    {
        var world = Running(TestSpec.Create("web", 2));
        world.PutComponent(TestSpec.Create("web", 3) with { Command = ["/bin/new"] });
        Assert.Equal(
            ["still has version 1", "still has version 1", "has no node yet"],
            ComponentMessages
                .ToProto(world.State, world.State.Running.Components["web"])
                .Instances.Select(instance => instance.Missing)
        );
        world.PutComponent(TestSpec.Create("web", 1));
        Assert.Equal("is waiting to be removed", Shown(world, 1).Missing);
        world.PutComponent(TestSpec.Create("web", 1), stopped: true);
        Assert.Equal("should be stopped, but is healthy on n1", Shown(world, 1).Missing);
        world.SetStatus(new InstanceId("web", 1), InstanceState.Stopped);
        Assert.Equal("should be stopped, but may still be starting on n1", Shown(world, 1).Missing);
        world.Settle();
        Assert.All(ComponentMessages.ToProto(world.State, world.State.Running.Components["web"]).Instances, instance =>
            Assert.Equal("", instance.Missing)
        );
    }

    private static PlanWorld Running(ComponentSpec spec)
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.PutComponent(spec);
        world.Settle();
        return world;
    }

    private static Pryv.V1.Instance Shown(PlanWorld world, int number) =>
        ComponentMessages.ToProto(world.State, world.State.Running.Assignments.Find(new InstanceId("web", number))!);
}
