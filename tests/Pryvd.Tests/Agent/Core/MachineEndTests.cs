using Pryvd.Agent.Core;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>
/// Invariant 9: a machine that shuts down notifies the cluster first, and then stops its instances as their component files
/// specify.
/// </summary>
public sealed class MachineEndTests
{
    private static readonly InstanceId Core0 = Make.Core0;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_cluster_records_that_nobody_is_to_be_sent_there_before_anything_stops(bool leased)
    {
        var world = Make.Running(Make.Spec("core", leased));
        var run = world.Run(Core0)!.Run;

        world.Hear(new AgentEvent.MachineEnds());
        while (world.Reports[^1].Statuses.All(status => status.State != "unhealthy"))
        {
            Assert.NotNull(world.Run(Core0));
            Assert.True(world.Do(0), "the cluster was never told");
        }

        Assert.True(world.Reports[^1].MachineEnds);
        Assert.Equal(run, world.Run(Core0)!.Run);
        Assert.Equal(leased ? 1 : 0, world.Reports[^1].Claims.Count);

        world.Live(5_000);
        Assert.Null(world.Run(Core0));
        Assert.Single(world.Starts);
        Assert.Equal((InstanceState.Stopped, MachineEnd.Reason), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));
        Assert.Empty(world.Reports[^1].Claims);
        Assert.True(world.Core.HasEnded);
    }

    [Fact]
    public void Without_a_leader_it_is_stopped_after_a_while()
    {
        var world = Make.Running();
        world.LeaderIsThere = false;
        var began = world.Now;

        world.Hear(new AgentEvent.MachineEnds());
        world.Live(MachineEnd.PatienceMs - 500);
        Assert.NotNull(world.Run(Core0));
        Assert.InRange(world.Core.LongestEndMs, StopPolicy.Default.GraceMs, StopPolicy.Default.GraceMs + 10_000);

        world.Live(3_000);
        Assert.Null(world.Run(Core0));
        Assert.True(world.Core.HasEnded, $"the agent has not finished {world.Now - began} ms after the shutdown began");
    }

    [Fact]
    public void An_instance_that_crashes_or_is_ordered_meanwhile_is_not_started()
    {
        var world = Make.Running();
        var other = new InstanceId("other", 0);

        world.Hear(new AgentEvent.MachineEnds());
        world.Crash(world.Run(Core0)!, 1);
        world.Order(other, (_, index) => Make.Assignment(other, index));
        world.Live(60_000);

        Assert.Single(world.Starts);
        Assert.Empty(world.Alive);
        Assert.True(world.Core.HasEnded);
    }

    [Fact]
    public void After_the_boot_it_starts_again()
    {
        var world = Make.Running();
        world.Hear(new AgentEvent.MachineEnds());
        world.Live(5_000);

        world.Reboot();
        world.Live(5_000);

        Assert.Equal(2, world.Starts.Count);
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);
    }
}
