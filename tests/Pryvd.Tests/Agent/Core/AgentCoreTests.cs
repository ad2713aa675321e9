using Pryv.Consensus;
using Pryvd.Agent.Core;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>One node's agent on a simulated machine (R1, R8, H5, invariants 7, 9 and 11).</summary>
public sealed class AgentCoreTests
{
    private static readonly InstanceId Core0 = Make.Core0;

    [Fact]
    public void An_order_is_fetched_prepared_started_and_reported_once_healthy()
    {
        var world = Make.Running();

        Assert.Single(world.Starts);
        Assert.Contains(world.Reports, r => r.Statuses.Any(s => s is { State: "healthy", HomeMade: true }));
        Assert.Empty(world.Reports[^1].Statuses);
    }

    [Fact]
    public void A_daemon_that_restarts_finds_its_runs_and_starts_nothing()
    {
        var world = Make.Running();
        var run = world.Run(Core0);

        world.RestartDaemon();
        world.Live(5_000);

        Assert.Equal(run, world.Run(Core0));
        Assert.Single(world.Starts);
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);
    }

    [Fact]
    public void What_runs_is_left_alone_when_the_nodes_address_changes_and_what_is_started_next_is_told_the_new_one()
    {
        var world = Make.Running();
        var self = new AgentSelf(World.Self, "run", "n1", "dc1", "n1.example", "/run/pryvd/pryvd.sock", new AgentPaths("/data")) { Bind = "10.0.0.2" };
        world.Hear(new AgentEvent.Moved(self));
        world.Live(5_000);
        Assert.Equal("10.0.0.1", Assert.Single(world.Starts).Environment[InstanceVariables.Bind]);

        world.Crash(world.Run(Core0)!, 1);
        world.Live(60_000);

        var next = world.Starts[^1].Environment;
        Assert.Equal(("n1.example", "10.0.0.2"), (next[InstanceVariables.Address], next[InstanceVariables.Bind]));
    }

    [Fact]
    public void An_instance_that_the_agent_cannot_start_because_of_a_fault_says_so_and_holds_up_no_other()
    {
        var (faulty, other) = (new InstanceId("another", 0), new InstanceId("other", 0));
        var world = Make.Running();
        world.Faulty = faulty;
        world.Order(faulty, (_, index) => Make.Assignment(faulty, index) with { Ports = null! });
        world.Order(other, (_, index) => Make.Assignment(other, index, Make.Spec("other")));
        world.Live(10_000);

        Assert.Equal(InstanceState.Healthy, world.Status(other)!.State);
        Assert.Equal(InstanceState.Failed, world.Status(faulty)!.State);
        Assert.StartsWith("internal error in pryvd: ", world.Status(faulty)!.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_lease_is_renewed_while_slow_starts_hold_up_the_listing_after_a_failure()
    {
        var world = Make.Running(Make.Spec("core", leased: true));
        var run = world.Run(Core0);
        var other = new InstanceId("other", 0);
        world.HoldsStarts = true;
        world.Order(other, (_, index) => Make.Assignment(other, index, Make.Spec("other")));
        world.Live(1_000);

        world.Hear(new AgentEvent.DriverFailed("a third one could not be started"));
        world.Live(30_000);

        Assert.Equal(run!.Run, world.Run(Core0)?.Run);
    }

    [Fact]
    public void Without_a_leader_all_goes_on_but_what_is_held_on_a_lease()
    {
        var plain = Make.Running();
        var leased = Make.Running(Make.Spec("core", leased: true));
        plain.LeaderIsThere = leased.LeaderIsThere = false;

        plain.Live(600_000);
        leased.Live(600_000);

        Assert.Single(plain.Starts);
        Assert.NotNull(plain.Run(Core0));
        Assert.Null(leased.Run(Core0));
        Assert.Single(leased.Starts);
        Assert.Equal(InstanceState.Fenced, leased.Status(Core0)!.State);

        leased.LeaderIsThere = true;
        leased.Live(5_000);
        Assert.NotNull(leased.Run(Core0));
    }

    [Fact]
    public void A_leased_instance_is_not_started_on_the_word_of_the_local_state()
    {
        var world = new World { LeaderIsThere = false };

        world.Order(Core0, (_, index) => Make.Assignment(Core0, index, Make.Spec("core", leased: true)));
        world.Live(60_000);

        Assert.Empty(world.Starts);
        Assert.Equal(InstanceState.Pending, world.Status(Core0)!.State);
        Assert.Contains("lease", world.Status(Core0)!.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void What_is_given_to_another_node_is_stopped_and_cleaned_up()
    {
        var world = Make.Running();

        world.Order(Core0, (_, _) => null);
        world.Live(1_000);

        Assert.Null(world.Run(Core0));
        Assert.Equal([Core0], world.CleanedUp);
        Assert.Empty(world.Core.Instances);
    }

    [Fact]
    public void What_was_taken_away_while_the_daemon_was_down_is_stopped_by_the_policy_that_was_obeyed()
    {
        var world = Make.Running(Make.Spec("core") with { Stop = new StopPolicy("SIGINT", 77) });
        world.Order(Core0, (_, _) => null);
        world.RestartDaemon();
        Assert.NotNull(world.Run(Core0));

        world.Live(1_000);

        Assert.Null(world.Run(Core0));
    }

    [Fact]
    public void An_update_makes_the_new_version_ready_before_the_old_one_ends()
    {
        var world = Make.Running();
        world.VersionFault = "the checksum is wrong";
        world.Order(Core0, (old, _) => old! with { SpecVersion = 2, RunVersion = 2 });
        world.Live(30_000);

        Assert.Equal(1, world.Run(Core0)!.SpecVersion);
        Assert.Equal((InstanceState.Healthy, 1), (world.Status(Core0)!.State, world.Status(Core0)!.SpecVersion));
        Assert.Contains("the checksum is wrong", world.Status(Core0)!.Detail, StringComparison.Ordinal);

        world.VersionFault = null;
        world.Live(70_000);
        Assert.Equal(2, world.Run(Core0)!.SpecVersion);
        Assert.Equal((InstanceState.Healthy, 2), (world.Status(Core0)!.State, world.Status(Core0)!.SpecVersion));
    }

    [Fact]
    public void A_newer_spec_that_runs_the_same_leaves_the_run_alone_and_takes_its_checks()
    {
        var world = Make.Running();
        var run = world.Run(Core0)!.Run;
        var probe = new CheckSpec("alive", CheckKind.Command, "", "", ["true"], 1_000, 500, 3, 1, 0);

        world.Order(Core0, (old, _) => old! with { SpecVersion = 2, Spec = old.Spec with { Count = 7, Checks = [probe] } });
        world.Live(1_000);
        Assert.Equal((run, InstanceState.Healthy), (world.Run(Core0)!.Run, world.Status(Core0)!.State));
        Assert.Equal([probe], world.Watched[(Core0, run)]);
        Assert.Equal(StatusNote.ChecksAwaited.Sentence(), world.Status(Core0)!.Detail);
        world.Hear(new AgentEvent.CheckTurned(Core0, run, Healthy: true, ""));
        Assert.Equal("", world.Status(Core0)!.Detail);

        world.Hear(new AgentEvent.CheckTurned(Core0, run, Healthy: false, "check alive: no"));
        Assert.Equal(InstanceState.Unhealthy, world.Status(Core0)!.State);

        // Without checks, an instance is healthy while it runs, also after a restart of the daemon.
        world.Order(Core0, (old, _) => old! with { SpecVersion = 3, Spec = old.Spec with { Checks = [] } });
        world.RestartDaemon();
        world.Live(5_000);
        Assert.Equal((run, InstanceState.Healthy), (world.Run(Core0)!.Run, world.Status(Core0)!.State));
    }

    [Fact]
    public void An_instance_with_routes_goes_on_for_a_moment_after_the_cluster_heard_that_it_stops()
    {
        var world = Make.Running(Make.Spec("core") with { Routes = [new RouteSpec("core.example", "http")] });
        var run = world.Run(Core0)!.Run;

        world.Order(Core0, (old, index) => old! with { Restart = index });
        world.Live(900);
        Assert.Equal(run, world.Run(Core0)!.Run);
        Assert.NotEqual(InstanceState.Healthy, world.Status(Core0)!.State);
        Assert.Contains(world.Reports, report => report.Statuses.Any(status => status.State == "starting"));

        world.Live(2_000);
        Assert.NotEqual(run, world.Run(Core0)!.Run);
    }

    [Fact]
    public void S1_what_stops_for_a_move_after_its_writes_have_ended_stops_at_once_and_the_leader_hears_of_it_at_once()
    {
        var hooks = new SortedDictionary<string, HookSpec> { [HookNames.Freeze] = new(["freeze"], 1_000) };
        var world = Make.Running(Make.Spec("core") with { Routes = [new RouteSpec("core.example", "http")], Hooks = hooks });

        world.Order(Core0, (old, index) => old! with { Wanted = false, Changed = new LogIndex(index) });
        world.Live(100);

        Assert.Null(world.Run(Core0));
        Assert.Equal(world.Applied, world.Reports[^1].Applied);
    }

    [Fact]
    public void A_restart_is_done_once_and_is_not_forgotten_over_a_restart_of_the_daemon()
    {
        var world = Make.Running();

        world.Order(Core0, (old, index) => old! with { Restart = index });
        world.RestartDaemon();
        world.Live(5_000);
        world.RestartDaemon();
        world.Live(5_000);

        Assert.Equal(2, world.Starts.Count);
        Assert.Equal(world.Orders[Core0].Restart, world.Run(Core0)!.Restart);
    }

    [Fact]
    public void A_home_whose_marker_is_missing_is_said_to_be_lost_and_nothing_is_started()
    {
        var world = new World { DataLost = true };

        world.Order(Core0, (_, index) => Make.Assignment(Core0, index) with { HomeMade = true });
        world.Live(600_000);

        Assert.Empty(world.Starts);
        Assert.Equal(InstanceState.DataLost, world.Status(Core0)!.State);
    }

    [Fact]
    public void Invariant_9_what_a_planned_stop_was_given_is_shortened_by_the_daemon_that_comes_back_and_told_to_the_leader()
    {
        var world = Make.Running(Make.Spec("core", leased: true));
        world.Lengthen(Core0, 64_000);
        world.RestartDaemon();
        world.Live(100);
        Assert.True(world.Reports[^1].Claims.Single().HeldMs > 60_000);

        world.Live(5_000);
        Assert.InRange(world.Reports[^1].Claims.Single().HeldMs, 1, 3_000);
        Assert.Single(world.Starts);
    }

    [Fact]
    public void A_state_older_than_what_was_obeyed_gives_no_orders()
    {
        var world = Make.Running();
        var run = world.Run(Core0);
        var order = world.Orders[Core0];

        // The node lost its state and catches up from the beginning.
        world.Order(Core0, (_, _) => null);
        world.Applied = order.Generation - 1;
        world.RestartDaemon();
        world.Live(10_000);
        Assert.Equal(run, world.Run(Core0));

        world.Applied = order.Generation + 10;
        world.Order(Core0, (_, _) => order);
        world.Live(10_000);
        Assert.Equal(run, world.Run(Core0));
        Assert.Contains(world.Said, s => s.Contains("are left unchanged", StringComparison.Ordinal));
    }

    [Fact]
    public void A_new_epoch_is_obeyed_once_its_leader_has_said_how_far_it_goes()
    {
        var world = Make.Running();
        var run = world.Run(Core0);
        var order = world.Orders[Core0];

        world.LeaderIsThere = false;
        world.Order(Core0, (_, _) => null);
        world.Epoch = world.Epoch.Next();
        world.RestartDaemon();
        world.Live(10_000);
        Assert.Equal(run, world.Run(Core0));

        world.Order(Core0, (_, _) => order);
        world.LeaderIsThere = true;
        world.Live(10_000);
        Assert.Equal(run, world.Run(Core0));

        world.Order(Core0, (_, _) => null);
        world.Live(10_000);
        Assert.Null(world.Run(Core0));
    }

    [Fact]
    public void A_planned_stop_asks_for_leases_that_last_over_it()
    {
        var world = Make.Running(Make.Spec("core", leased: true));

        world.Hear(new AgentEvent.StopPlanned());
        world.DoAll();

        Assert.True(world.Reports[^1].Stopping);
        Assert.Single(world.Reports[^1].Claims);
    }
}
