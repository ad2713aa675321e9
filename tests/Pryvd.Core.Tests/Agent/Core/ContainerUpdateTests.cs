using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>A routed container that starts first is updated, while the test watches which run its route leads to.</summary>
public sealed class ContainerUpdateTests
{
    private static readonly InstanceId Web = Make.Core0 with { Part = "web" };

    private readonly World _world = new();

    /// <summary>The runs that the route has led to, in order. Null stands for a gap.</summary>
    private readonly List<DriverInstance?> _served = [];

    private InstanceStatus Recorded => _world.State().Recorded[Web].Parent!;

    private IEnumerable<long> ServedVersions => _served.Select(run => run?.SpecVersion ?? 0);

    [Fact]
    public void Each_update_starts_one_container_and_switches_once()
    {
        Deploy();
        foreach (var version in (long[])[2, 3, 4])
        {
            Update(version);
            Watch(12_000);
            Assert.Equal((InstanceState.Healthy, version), (Recorded.State, Recorded.SpecVersion));
        }

        Assert.Equal([1, 2, 3, 4], ServedVersions);
        Assert.Equal(4, _world.Starts.Count);
        Assert.Equal(Web, Assert.Single(_world.Alive).Instance);
    }

    [Fact]
    public void After_a_crash_the_container_starts_again_in_the_slot_that_has_its_files()
    {
        Deploy();
        Update(2);
        Watch(12_000);
        _world.Crash(_world.Alive.Single(), 1);
        Watch(12_000);

        var (before, after) = (_world.Starts[1].Container!, _world.Starts[2].Container!);
        Assert.Equal((ContainerSlot.Alternate, before.Keep), (after.Slot, after.Keep));
        Assert.Equal(before.Network!.Ports, after.Network!.Ports);
        Assert.Equal(_world.Alive.Single(), _served[^1]);

        Update(3);
        Watch(12_000);
        Assert.Equal([1, 2, 0, 2, 3], ServedVersions);
    }

    [Theory]
    [Trait("Length", "Slow")]
    [InlineData("daemon restart")]
    [InlineData("rollback")]
    [InlineData("crash")]
    public void An_update_ends_with_one_healthy_container_whenever_it_is_disturbed(string disturbance)
    {
        for (var atMs = 0; atMs < 10_000; atMs += 400)
        {
            var test = new ContainerUpdateTests();
            test.Deploy();
            foreach (var version in (long[])[2, 3])
            {
                test.Update(version);
                test.Watch(atMs);
                test.Disturb(disturbance, version);
                test.Watch(20_000);
                Assert.Equal(test._world.Assignments[Make.Core0].RunVersion, Assert.Single(test._world.Alive).SpecVersion);
                Assert.Equal(InstanceState.Healthy, test.Recorded.State);
                Assert.NotNull(test._served[^1]);
            }

            Assert.True(disturbance == "crash" || !test._served.Contains(null), $"there is a gap at {atMs} ms");
            Assert.True(disturbance != "daemon restart" || test.ServedVersions.SequenceEqual([1, 2, 3]), $"{atMs} ms");
        }
    }

    [Fact]
    public void Without_forwarding_the_stand_in_is_temporary_and_its_names_mean_itself()
    {
        _world.CanForward = false;
        Deploy();
        Update(2);
        Watch(20_000);
        Assert.Equal([1, 2, 2], ServedVersions);
        var network = _world.Starts[1].Container!.Network!;
        Assert.Equal(["web.stand-in", "web.stand-in"], [network.Names["web"], network.Names["www"]]);
        Assert.DoesNotContain("web", network.Containers);
    }

    [Fact]
    public void A_version_that_listens_only_on_loopback_gets_no_request_and_is_given_up()
    {
        Deploy();
        (_world.Listens, _world.ListensOnLoopback) = (run => run.SpecVersion == 1, run => run.SpecVersion == 2);
        Update(2);
        Watch(35_000);
        Assert.Equal([1], ServedVersions);
        Assert.Equal(StatusReason.GivenUp, Recorded.Reason);
        Assert.Contains("0.0.0.0", Recorded.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_first_version_that_listens_only_on_loopback_is_never_reported_healthy()
    {
        (_world.Listens, _world.ListensOnLoopback) = (_ => false, _ => true);
        Deploy();
        Assert.DoesNotContain(_world.Reports.SelectMany(report => report.Statuses), status => status.State == "healthy");

        _world.Listens = _ => true;
        _world.RunFor(2_000);
        Assert.Equal(InstanceState.Healthy, Recorded.State);
    }

    [Fact]
    public void The_old_container_keeps_its_connections_for_the_configured_time()
    {
        Deploy(UpdatePolicy.Default with { DrainMs = 60_000 });
        _world.ConnectionsOf = _ => ["upload"];
        Update(2);
        _world.RunFor(65_000);
        Assert.Equal(2, _world.Alive.Count());
        _world.RunFor(10_000);
        Assert.Equal(2, Assert.Single(_world.Alive).SpecVersion);
    }

    [Fact]
    public void A_copy_gets_requests_only_if_it_was_started_with_its_port()
    {
        Deploy(count: 2);
        var ports = new Dictionary<string, int> { ["http/spare"] = 20_000, ["http/2"] = 20_001 };
        _world.Assign(Make.Core0, (old, _) => old! with { SparePorts = ports });
        _world.RunFor(2_000);
        Assert.Null(Recorded.Served.Find("http/2"));

        Update(2);
        _world.RunFor(15_000);
        _world.RestartDaemon();
        _world.RunFor(2_000);
        Assert.Equal("http=20000,http/2=20001", Recorded.Served.Text);
    }

    private void Deploy(UpdatePolicy? policy = null, int count = 1)
    {
        var web = new PartSpec
        {
            Name = "web",
            Names = ["www"],
            Count = count,
            Command = [],
            Driver = Driver.Container,
            Image = new ImageSpec("web", $"sha256:{new string('a', 64)}", []),
            UpdateOrder = UpdateOrder.StartFirst,
        };
        var spec = Make.Spec("core") with
        {
            Command = [],
            Parts = [web],
            Ports = [new PortSpec("http", 8000) { Part = "web", Inside = 80 }],
            Routes = [new RouteSpec("shop.example", "http")],
            Update = policy,
        };
        var ports = new Dictionary<string, int> { ["http"] = 8000 };
        var spare = new Dictionary<string, int> { ["http/spare"] = 20_000 };
        _world.Assign(Make.Core0, (_, index) =>
            Make.Assignment(Make.Core0, index, spec) with
            {
                Ports = ports,
                SparePorts = spare,
            }
        );
        _world.RunFor(3_000);
        Watch(100);
    }

    private void Update(long version) =>
        _world.Assign(Make.Core0, (old, _) => old! with { SpecVersion = old.SpecVersion + 1, RunVersion = version });

    private void Disturb(string disturbance, long version)
    {
        switch (disturbance)
        {
            case "rollback":
                Update(version - 1);
                break;
            case "crash":
                _world.Crash(_world.Alive.First(), 1);
                break;
            default:
                _world.RestartDaemon();
                break;
        }
    }

    private void Watch(long ms)
    {
        for (var until = _world.Now + ms; _world.Now < until; _world.AdvanceTime(100))
        {
            do
            {
                var port = Recorded.ServedPort(_world.Assignments[Make.Core0], "http");
                var target = _world.Alive.SingleOrDefault(run => PortOf(run) == port);
                _served.AddRange(_served.Count > 0 && _served[^1]?.Run == target?.Run ? [] : [target]);
            } while (_world.RunEffect(0));
        }
    }

    private int PortOf(DriverInstance run) =>
        _world.Starts.Single(start => start.Run == run.Run).Container!.Network!.Ports.Select(port => port.Node).FirstOrDefault();
}
