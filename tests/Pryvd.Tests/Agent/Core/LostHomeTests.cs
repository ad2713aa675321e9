using Pryvd.Agent.Core;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>Invariant 11: an instance that has lost its data is not started until the data is back.</summary>
public sealed class LostHomeTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Invariant_11_a_home_that_is_taken_away_from_a_stopped_or_crashed_instance_is_lost_until_it_has_data_again(bool isStopped)
    {
        var world = Make.Running();
        if (isStopped)
        {
            world.Order(Make.Core0, (old, _) => old! with { Wanted = false });
            world.Live(5_000);
            world.DataLost = true;
            world.Order(Make.Core0, (old, _) => old! with { Wanted = true });
        }
        else
        {
            world.DataLost = true;
            world.Crash(world.Run(Make.Core0)!, 1);
        }

        world.Live(60_000);
        Assert.Single(world.Starts);
        Assert.Equal(InstanceState.DataLost, world.Status(Make.Core0)!.State);

        world.DataLost = false;
        world.Hear(new AgentEvent.FolderChanged(Make.Core0));
        world.DoAll();
        Assert.Equal(2, world.Starts.Count);
    }

    [Fact]
    public void Invariant_11_a_home_that_comes_back_by_itself_is_found()
    {
        var world = new World { DataLost = true };
        world.Order(Make.Core0, (_, index) => Make.Assignment(Make.Core0, index) with { HomeMade = true });
        world.Live(600_000);
        world.DataLost = false;
        world.Live(61_000);

        Assert.Single(world.Starts);
    }

    /// <summary>
    /// The instance may be removed before it ever starts on this node, and its data must then be found at the home's path.
    /// </summary>
    [Fact]
    public void Invariant_11_data_that_a_job_has_brought_becomes_the_home_also_while_the_instance_is_stopped()
    {
        var world = new World();
        world.Order(Make.Core0, (_, index) => Make.Assignment(Make.Core0, index) with { Wanted = false, HomeMade = true, HomeJob = 3 });
        world.Live(5_000);
        Assert.Equal(3, Assert.Single(world.FoldersMade).HomeJob);
        Assert.Equal(InstanceState.Stopped, world.Status(Make.Core0)!.State);

        world.Order(Make.Core0, (old, _) => old! with { Wanted = true });
        world.Live(5_000);
        Assert.Single(world.Starts);
    }

    [Fact]
    public void A_leader_is_told_once_which_data_is_here_and_a_new_one_at_once()
    {
        var world = new World();
        world.Live(5_000);
        world.Hear(new AgentEvent.Measured(NodeMeasure.Unknown with { Homes = new HomeList(7, [Make.Core0]) }));
        world.Live(5_000);
        Assert.Single(world.Reports, report => report.Homes.Count > 0);
        Assert.Equal([Make.Core0], world.LeaderHomes.Instances);

        world.LeaderHomes = HomeList.Empty;
        var before = world.Reports.Count;
        world.Live(1_100);
        Assert.Equal([Make.Core0], world.LeaderHomes.Instances);
        Assert.InRange(world.Reports.Count - before, 2, 3);

        world.Hear(new AgentEvent.Measured(NodeMeasure.Unknown));
        world.Live(2_000);
        Assert.Empty(world.LeaderHomes.Instances);
    }

    [Fact]
    public void A_leader_of_an_older_version_which_takes_no_homes_hears_no_more_often()
    {
        var world = new World { TakesHomes = false };
        world.Hear(new AgentEvent.Measured(NodeMeasure.Unknown with { Homes = new HomeList(7, [Make.Core0]) }));
        var before = world.Reports.Count;
        world.Live(10_000);
        Assert.InRange(world.Reports.Count - before, 9, 12);
    }

    [Fact]
    public void Invariant_11_a_daemon_that_has_just_started_does_not_say_that_there_is_no_data()
    {
        var world = new World();
        world.Hear(new AgentEvent.Measured(NodeMeasure.Unknown with { Homes = new HomeList(7, [Make.Core0]) }));
        world.Live(2_000);

        world.RestartDaemon();
        world.Live(2_000);
        Assert.False(world.LeaderHomes.IsKnown);

        world.Hear(new AgentEvent.Measured(NodeMeasure.Unknown with { Homes = new HomeList(7, [Make.Core0]) }));
        world.Live(2_000);
        Assert.Equal([Make.Core0], world.LeaderHomes.Instances);
    }
}
