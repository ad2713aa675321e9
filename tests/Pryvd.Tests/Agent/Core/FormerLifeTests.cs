using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>
/// Invariants 7 and 11: a node that lost its data, or a machine that took over another's name, handles the assignments from
/// before.
/// </summary>
public sealed class FormerLifeTests
{
    private static readonly InstanceId Core0 = Make.Core0;

    [Fact]
    public void Invariant_7_what_a_former_life_held_on_a_lease_is_started_when_that_has_ended()
    {
        var world = Leased();

        world.LoseData();
        world.RestartDaemon();
        world.Live(3_900);
        Assert.Null(world.Run(Core0));
        Assert.Equal(InstanceState.Pending, world.Status(Core0)!.State);

        world.Live(1_000);
        Assert.NotNull(world.Run(Core0));
    }

    [Fact]
    public void Invariant_7_it_is_claimed_for_as_long_though_it_is_not_to_run_any_more()
    {
        var world = Leased();

        world.LoseData();
        world.RestartDaemon();
        world.Live(1_500);
        world.Order(Core0, (old, _) => old! with { Wanted = false });
        world.Live(1_100);
        Assert.Contains(world.Reports[^1].Claims, claim => claim.HeldMs is > 0 and < 4_000);

        world.Live(3_500);
        Assert.Empty(world.Reports[^1].Claims);
    }

    [Fact]
    public void Invariant_7_a_daemon_that_restarts_meanwhile_waits_for_the_rest_of_it_and_after_a_reboot_for_no_longer_than_a_lease()
    {
        var (restarted, rebooted) = (Leased(), Leased());
        foreach (var world in new[] { restarted, rebooted })
        {
            world.LoseData();
            world.RestartDaemon();
            world.Live(2_000);
        }

        restarted.RestartDaemon();
        restarted.Live(1_500);
        Assert.Null(restarted.Run(Core0));
        restarted.Live(1_500);
        Assert.NotNull(restarted.Run(Core0));

        rebooted.Reboot();
        rebooted.Live(3_500);
        Assert.Null(rebooted.Run(Core0));
        rebooted.Live(1_500);
        Assert.NotNull(rebooted.Run(Core0));
    }

    [Fact]
    public void What_the_driver_still_shows_and_what_is_given_anew_is_not_waited_for()
    {
        var world = Make.Running(Make.Spec("core", leased: true));
        world.RestartDaemon();
        world.Live(1_000);
        world.Crash(world.Run(Core0)!, 1);
        world.Live(2_500);
        Assert.Equal(2, world.Starts.Count);

        var fresh = new World();
        fresh.Apply();
        fresh.Live(1_000);
        fresh.Order(Core0, (_, index) => Make.Assignment(Core0, index, Make.Spec("core", leased: true)));
        fresh.Live(1_500);
        Assert.NotNull(fresh.Run(Core0));
    }

    [Fact]
    public void Invariant_11_no_home_is_made_while_the_state_may_be_older_than_the_home()
    {
        var world = Make.Running();
        var (order, newest) = (world.Orders[Core0], world.Applied);
        Assert.True(order.HomeMade);

        // The node loses everything and replays the log from the start, to a point where the home was not yet created.
        world.LoseData();
        world.FoldersMade.Clear();
        world.Order(Core0, (_, _) => order with { HomeMade = false });
        (world.Applied, world.LeaderApplied) = (order.Generation, newest);
        world.RestartDaemon();
        world.Live(5_000);
        Assert.Empty(world.FoldersMade);

        world.Applied = newest;
        world.Order(Core0, (_, _) => order);
        world.Live(5_000);
        Assert.All(world.FoldersMade, made => Assert.True(made.HomeMade));
        Assert.NotEmpty(world.FoldersMade);
    }

    [Fact]
    public void Invariant_11_a_home_that_the_cluster_has_not_heard_of_is_missed_when_it_is_gone()
    {
        var world = new World();
        world.Apply();
        world.Live(1_000);
        world.LeaderIsThere = false;
        world.Order(Core0, (_, index) => Make.Assignment(Core0, index));
        world.Live(2_000);
        Assert.NotNull(world.Run(Core0));
        Assert.False(world.Orders[Core0].HomeMade);

        world.Reboot();
        world.Live(2_000);
        Assert.Equal([false, true], world.FoldersMade.Select(made => made.HomeMade));
    }

    /// <summary>Returns a node that has run a leased instance for longer than one lease period.</summary>
    private static World Leased()
    {
        var world = Make.Running(Make.Spec("core", leased: true));
        world.Live(10_000);
        return world;
    }
}
