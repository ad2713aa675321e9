using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>An instance with routes stops only when no node sends it requests, and a node reports when that is so.</summary>
public sealed class DrainingTests
{
    private static readonly InstanceId Core0 = Make.Core0;
    private static readonly ComponentSpec Routed = Make.Spec("core") with { Routes = [new RouteSpec("core.example", "http")] };

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_instance_stops_half_a_second_after_the_slowest_node_has_confirmed(bool restarts)
    {
        var world = Make.Running(Routed);
        var run = world.Run(Core0)!.Run;
        world.RoutingLag = new RoutingLag { Node = "n2", Index = world.Applied };

        RequestStop(world, restarts);
        world.RunFor(5_000);
        world.RoutingLag = new RoutingLag { Node = "n2", Index = world.Applied };
        world.RunFor(RouteUpdates.SettleMs - 1);
        Assert.Equal(run, world.Run(Core0)!.Run);

        world.RunFor(200);
        Assert.NotEqual(run, world.Run(Core0)?.Run);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_instance_that_was_assigned_to_another_node_drains_only_if_it_may_run_twice(bool isExclusive)
    {
        var world = Make.Running(Routed with { Exclusive = isExclusive });
        world.RoutingLag = new RoutingLag { Node = "n2", Index = world.Applied };

        world.MoveAway(Core0);
        world.RunFor(5_000);
        Assert.Equal(isExclusive, world.Run(Core0) is null);

        world.RoutingLag = null;
        world.RunFor(1_000);
        Assert.Null(world.Run(Core0));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_service_without_routes_restarts_right_after_the_confirmation_if_it_has_no_other_instance(int count)
    {
        var web = Core0 with { Part = "web" };
        var spec = Make.Spec("core") with
        {
            Count = count,
            Ports = [new PortSpec("http", null) { Part = "web" }],
            Parts = [new PartSpec { Name = "web", Command = ["web"] }],
        };
        var world = new World { HasPrivateNetwork = true };
        world.RestartDaemon();
        var ports = new Dictionary<string, int> { ["http"] = 20_000 };
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, spec) with { Ports = ports });
        world.RunFor(5_000);
        var run = world.Run(web)!.Run;
        world.RoutingLag = new RoutingLag { Node = "n2", Index = world.Applied };

        RequestStop(world, restarts: true);
        world.RunFor(300);
        Assert.Equal(run, world.Run(web)!.Run);

        world.RoutingLag = null;
        world.RunFor(300);
        Assert.Equal(count > 1, world.Run(web)?.Run == run);
    }

    [Fact]
    public void A_database_that_runs_apart_gives_the_requests_of_its_project_a_second_to_finish()
    {
        var db = Core0 with { Part = "db" };
        var spec = Make.Spec("core") with { Owner = "shop", Parts = [new PartSpec { Name = "db", Command = ["db"] }] };
        var world = new World { HasPrivateNetwork = true };
        world.RestartDaemon();
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, spec));
        world.RunFor(5_000);

        RequestStop(world, restarts: false);
        world.RunFor(990);
        Assert.NotNull(world.Run(db));

        world.RunFor(200);
        Assert.Null(world.Run(db));
    }

    [Fact]
    public void A_node_that_has_seen_the_restart_request_but_not_the_new_status_has_not_confirmed()
    {
        var world = Make.Running(Routed);
        var run = world.Run(Core0)!.Run;

        RequestStop(world, restarts: true);
        world.RoutingLag = new RoutingLag { Node = "n2", Index = world.Applied };
        world.RunFor(5_000);

        Assert.Equal(run, world.Run(Core0)!.Run);
    }

    [Fact]
    public void An_instance_stops_after_the_timeout_and_the_log_names_the_slow_node()
    {
        var world = Make.Running(Routed);
        world.RoutingLag = new RoutingLag { Node = "n2", Index = world.Applied };

        RequestStop(world, restarts: false);
        world.RunFor(RouteUpdates.TimeoutMs);
        Assert.NotNull(world.Run(Core0));

        world.RunFor(RouteUpdates.SettleMs + 1);
        Assert.Null(world.Run(Core0));
        Assert.Single(world.Logged, line => line.Contains("node n2", StringComparison.Ordinal));
    }

    [Fact]
    public void A_restart_waits_during_an_election_because_the_cluster_still_routes_to_the_instance()
    {
        var world = Make.Running(Routed);
        var run = world.Run(Core0)!.Run;
        world.HasLeader = false;

        RequestStop(world, restarts: true);
        world.RunFor(4_000);
        Assert.Equal(run, world.Run(Core0)!.Run);

        world.HasLeader = true;
        world.RunFor(1_500);
        Assert.NotEqual(run, world.Run(Core0)?.Run);
    }

    [Fact]
    public void A_leased_instance_that_is_cut_off_during_its_drain_is_stopped_before_its_lease_expires()
    {
        var world = Make.Running(Routed with { Home = HomePolicy.Anywhere });
        world.RoutingLag = new RoutingLag { Node = "n2", Index = world.Applied };
        RequestStop(world, restarts: false);
        world.RunFor(5_000);
        Assert.NotNull(world.Run(Core0));

        world.HasLeader = false;
        world.RunFor(4_000);

        Assert.Equal(RunEndCause.Stopped, world.Core.Instances.Single().LastEnd!.End!.Cause);
    }

    [Fact]
    public void A_node_asks_the_leader_often_only_while_an_instance_is_waiting()
    {
        var world = Make.Running(Routed);
        RequestStop(world, restarts: true);
        world.RunFor(5_000);

        world.Reports.Clear();
        world.RunFor(5_000);

        Assert.Equal(5, world.Reports.Count);
        Assert.All(world.Reports, report => Assert.False(report.AwaitsRouting || report.HasRoutingIndex));
    }

    [Fact]
    public void A_node_confirms_an_index_only_when_its_proxy_has_reloaded_and_its_network_has_followed()
    {
        var world = RunningProxy();
        Render(world, index: 200);
        Assert.Equal(200, world.Reports[^1].RoutingIndex);

        world.BlocksReloads = true;
        Render(world, index: 201);
        Assert.InRange(world.Reports[^1].RoutingIndex, 0, 200);

        world.BlocksReloads = false;
        world.RunFor(1_000);
        Assert.Equal(201, world.Reports[^1].RoutingIndex);

        world.Deliver(new AgentEvent.NetworkUpdated(new LogIndex(150)));
        world.RunFor(1_000);
        Assert.Equal(150, world.Reports[^1].RoutingIndex);
    }

    [Fact]
    public void A_proxy_that_is_always_reloading_still_confirms_earlier_changes()
    {
        var world = RunningProxy();
        for (var index = 200; index < 210; index++)
        {
            world.BlocksReloads = true;
            Render(world, index);
            world.BlocksReloads = false;
            Assert.True(index == 200 || world.RunEffect(0));
        }

        Assert.InRange(world.Reports[^1].RoutingIndex, 206, 208);
    }

    [Fact]
    public void A_change_of_the_routing_is_reported_within_a_second_even_if_reports_are_rare()
    {
        var world = RunningProxy();
        world.ReportIntervalMs = 24_000;
        world.RunFor(2_000);

        Render(world, index: 200);

        Assert.Equal(200, world.Reports[^1].RoutingIndex);
    }

    private static void RequestStop(World world, bool restarts) =>
        world.Assign(Core0, (old, index) =>
            old! with
            {
                Wanted = restarts,
                Restart = restarts ? index : old.Restart,
                Changed = new LogIndex(index),
            }
        );

    private static World RunningProxy() =>
        Make.Running(
            Make.Spec("core") with
            {
                Files = [new FileSpec("targets", "", FileSpec.DefaultMode, null, FileChange.Signal, "SIGHUP", [])],
            }
        );

    /// <summary>Simulates that the proxy's file changes at the given log index, and lets a second pass.</summary>
    private static void Render(World world, long index)
    {
        world.ConfigurationOf = assignment => new Configuration
        {
            Generation = assignment.Generation,
            SpecVersion = assignment.SpecVersion,
            ListsInstances = true,
            ContentHashes = Configuration.NoHashes.Add("targets", $"{index}"),
        };
        world.ConfigureAll();
        world.Deliver(new AgentEvent.FilesRendered(new LogIndex(index)));
        world.RunFor(1_000);
    }
}
