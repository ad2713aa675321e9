using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>A routed container without a health check is healthy only after it has opened its port.</summary>
public sealed class RoutedPortTests
{
    private static readonly PartSpec Web = new()
    {
        Name = "web",
        Count = 1,
        Command = [],
        Driver = Driver.Container,
        Image = new ImageSpec("web", $"sha256:{new string('a', 64)}", []),
    };

    private static readonly RouteSpec AdminRoute = new("admin.example", "admin");

    private static readonly ComponentSpec Project = Make.Spec("core") with
    {
        Command = [],
        Parts = [Web],
        Ports =
        [
            new PortSpec("http", 8000) { Part = "web", Inside = 80 },
            new PortSpec("admin", 8001) { Part = "web", Inside = 81 },
        ],
        Routes = [new RouteSpec("shop.example", "http")],
    };

    private readonly World _world = new();

    private InstanceStatus Recorded => _world.State().Recorded[Make.Core0 with { Part = "web" }].Parent!;

    [Theory]
    [InlineData("")]
    [InlineData(PartNetwork.Node)]
    public void A_version_that_stops_first_and_never_listens_fails_without_a_restart(string network)
    {
        _world.Listens = run => run.SpecVersion == 1;
        Deploy(Project with { Parts = [Web with { Network = network }] });
        Assert.Equal(InstanceState.Healthy, Recorded.State);

        _world.Assign(Make.Core0, (old, _) => old! with { SpecVersion = 2, RunVersion = 2 });
        _world.RunFor(85_000);
        Assert.Equal((InstanceState.Starting, 2), (Recorded.State, Recorded.SpecVersion));
        _world.RunFor(15_000);

        Assert.Equal(InstanceState.Unhealthy, Recorded.State);
        Assert.Equal(2, _world.Starts.Count);
        Assert.DoesNotContain(_world.Reports.SelectMany(report => report.Statuses), status =>
            status is { State: "healthy", SpecVersion: 2 }
        );
    }

    [Theory]
    [InlineData("computes")]
    [InlineData("waits for its database")]
    [InlineData("has a long deadline")]
    public void A_slow_starter_gets_time(string reason)
    {
        _world.Listens = _ => false;
        _world.CpuMsOf = _ => reason == "computes" ? _world.Now / 20 : 0;
        _world.IsConnected = reason == "waits for its database";
        var policy = reason == "has a long deadline" ? UpdatePolicy.Default with { DeadlineMs = 1_800_000 } : null;
        Deploy(Project with { Update = policy });
        _world.RunFor(200_000);
        Assert.Equal(InstanceState.Starting, Recorded.State);

        _world.Listens = _ => true;
        _world.RunFor(3_000);
        Assert.Equal(InstanceState.Healthy, Recorded.State);
        Assert.Single(_world.Starts);
    }

    [Theory]
    [InlineData(true, InstanceState.Healthy)]
    [InlineData(false, InstanceState.Starting)]
    public void A_restart_of_the_daemon_keeps_the_state(bool hasListened, InstanceState state)
    {
        _world.Listens = _ => hasListened;
        Deploy(Project);
        _world.Listens = _ => false;
        var before = _world.Reports.Count;
        _world.RestartDaemon();
        _world.RunFor(10_000);

        Assert.Equal(state, Recorded.State);
        Assert.All(_world.Reports.Skip(before).SelectMany(report => report.Statuses), status =>
            Assert.Equal(hasListened, status.State == "healthy")
        );
        Assert.Single(_world.Starts);
    }

    [Fact]
    public void A_new_route_to_a_closed_port_is_reported_and_the_other_route_keeps_working()
    {
        _world.ClosedPorts = [81];
        Deploy(Project);
        _world.Assign(Make.Core0, (old, _) =>
            old! with
            {
                SpecVersion = 2,
                Spec = Project with { Routes = [.. Project.Routes, AdminRoute] },
            }
        );
        _world.RunFor(100_000);

        Assert.Equal(InstanceState.Unhealthy, Recorded.State);
        Assert.Equal(8000, Recorded.ServedPort(_world.Assignments[Make.Core0], "http"));
    }

    [Fact]
    public void A_part_that_shares_the_network_can_open_the_port_after_waiting_for_its_owner()
    {
        var after = new Dictionary<string, PartStage> { ["web"] = PartStage.Healthy };
        _world.Listens = _ => _world.Alive.Count() == 2;
        Deploy(Project with { Parts = [Web, Web with { Name = "app", Network = "web", After = after }] });

        Assert.Equal(InstanceState.Healthy, Recorded.State);
    }

    [Fact]
    public void A_container_whose_sockets_are_invisible_need_not_show_them()
    {
        _world.Listens = _ => false;
        var settings = new Dictionary<string, IReadOnlyList<string>> { ["runtime"] = ["runsc"] };
        Deploy(Project with { Parts = [Web with { Container = settings }] });

        Assert.Equal(InstanceState.Healthy, Recorded.State);
    }

    private void Deploy(ComponentSpec spec)
    {
        var ports = new Dictionary<string, int> { ["http"] = 8000, ["admin"] = 8001 };
        _world.Assign(Make.Core0, (_, index) => Make.Assignment(Make.Core0, index, spec) with { Ports = ports });
        _world.RunFor(5_000);
    }
}
