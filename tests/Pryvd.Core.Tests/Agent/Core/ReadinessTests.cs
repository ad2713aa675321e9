using Pryvd.Agent.Core;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>A project serves only while all of its services do, although its file has neither dependencies nor checks.</summary>
public sealed class ReadinessTests
{
    private const int DatabaseStartMs = 8_000;

    private static readonly PartSpec Web = new()
    {
        Name = "web",
        Count = 1,
        Command = [],
        Driver = Driver.Container,
        Image = new ImageSpec("web", $"sha256:{new string('a', 64)}", []),
    };

    private static readonly PartSpec Database = Web with { Name = "db" };

    private static readonly ComponentSpec Project = Make.Spec("core") with
    {
        Command = [],
        Parts = [Web, Database, Web with { Name = "worker" }],
        Ports = [new PortSpec("http", 8000) { Part = "web", Inside = 80 }],
        Routes = [new RouteSpec("shop.example", "http")],
    };

    private readonly World _world = new();

    public ReadinessTests() =>
        _world.OtherPortsOf = run =>
            run.Instance.Part == "db" && _world.Now >= run.StartedBootMs + DatabaseStartMs ? [3306, 40_000 + (int)run.Run] : [];

    private Assignment Assignment => _world.Assignments[Make.Core0];

    private InstanceStatus Recorded => _world.State().Recorded[Make.Core0 with { Part = "web" }].Parent!;

    private bool IsRouted => Recorded.ServedPort(Assignment, "http") is not null;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_route_returns_after_a_restart_when_the_database_listens_again(bool startsFirst)
    {
        Deploy(startsFirst ? Project with { Parts = [Web with { UpdateOrder = UpdateOrder.StartFirst }, Database] } : Project);
        Assert.Equal("db:3306", Assignment.KnownPorts.Text);

        Restart();
        _world.RunFor(DatabaseStartMs);
        Assert.Equal((false, "db: does not listen on port 3306 yet"), (IsRouted, Recorded.Detail));
        _world.RunFor(4_000);

        Assert.Equal((true, InstanceState.Healthy), (IsRouted, Recorded.State));
    }

    [Fact]
    public void A_restart_of_services_that_listen_at_once_holds_the_route_only_briefly()
    {
        _world.OtherPortsOf = run => run.Instance.Part == "db" ? [3306] : [];
        Deploy(Project with { Parts = [Web, Database] });
        var web = RunOf("web");

        Restart();
        _world.RunFor(200);

        Assert.True(RunOf("web") > web);
        Assert.Equal((true, InstanceState.Healthy), (IsRouted, Recorded.State));
    }

    [Fact]
    public void A_node_that_has_never_run_the_project_waits_for_the_recorded_ports()
    {
        Deploy(Project, new KnownPorts("db:3306"), DatabaseStartMs - 1_000);
        Assert.False(IsRouted);
        _world.RestartDaemon();
        _world.RunFor(500);
        Assert.False(IsRouted);
        _world.RunFor(4_000);

        Assert.True(IsRouted);
    }

    [Fact]
    public void A_port_that_stays_closed_delays_only_one_start_and_only_for_a_minute()
    {
        Deploy(Project, new KnownPorts("db:3306 worker:9000"), 55_000);
        Assert.False(IsRouted);
        _world.RunFor(25_000);
        Assert.Equal((true, InstanceState.Healthy), (IsRouted, Recorded.State));

        Restart();
        _world.RunFor(DatabaseStartMs + 4_000);

        Assert.True(IsRouted);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_database_that_is_replaced_alone_outlasts_the_open_requests_and_gets_no_new_ones(bool isUpdate)
    {
        Deploy(Project);
        var (web, database) = (RunOf("web"), RunOf("db"));
        var endMs = _world.Now + 2_500;
        _world.ConnectionsOf = run => run.Instance.Part == "web" && _world.Now < endMs ? ["request"] : [];

        Replace("db", isUpdate);
        _world.RunFor(2_400);
        Assert.Equal((false, database), (IsRouted, RunOf("db")));
        for (var waitedMs = 0; waitedMs < DatabaseStartMs; waitedMs += 100)
        {
            _world.RunFor(100);
            Assert.False(IsRouted);
        }

        _world.RunFor(2_000);

        Assert.Equal((true, InstanceState.Healthy, web), (IsRouted, Recorded.State, RunOf("web")));
    }

    [Fact]
    public void A_replaced_database_that_never_listens_holds_the_route_only_for_a_minute()
    {
        Deploy(Project);
        _world.OtherPortsOf = _ => [];

        Replace("db", isUpdate: true);
        _world.RunFor(55_000);
        Assert.False(IsRouted);
        _world.RunFor(6_000);

        Assert.True(IsRouted);
    }

    [Fact]
    public void A_replaced_worker_leaves_the_route_in_place()
    {
        Deploy(Project);
        var worker = RunOf("worker");

        Replace("worker", isUpdate: true);
        for (var waitedMs = 0; waitedMs < 5_000; waitedMs += 100)
        {
            _world.RunFor(100);
            Assert.True(IsRouted);
        }

        Assert.True(RunOf("worker") > worker);
    }

    [Fact]
    public void A_service_that_crashes_later_leaves_the_route_in_place()
    {
        Deploy(Project);

        _world.Crash(_world.Run(Make.Core0 with { Part = "db" })!, 1);
        _world.RunFor(5_000);

        Assert.Equal((true, InstanceState.Starting), (IsRouted, Recorded.State));
    }

    [Theory]
    [InlineData(2_500)]
    [InlineData(60_000)]
    public void Open_requests_delay_the_stop_briefly_and_the_database_stops_last(int requestMs)
    {
        Deploy(Project);
        var endMs = _world.Now + requestMs;
        _world.ConnectionsOf = run => run.Instance.Part == "web" && _world.Now < endMs ? ["request"] : [];

        _world.Assign(Make.Core0, (old, _) => old! with { Wanted = false });
        _world.RunFor(2_400);
        Assert.Equal(["db", "web"], _world.Alive.Select(run => run.Instance.Part).Order(StringComparer.Ordinal));
        _world.RunFor(requestMs < 3_000 ? 1_000 : 3_000);

        Assert.Empty(_world.Alive);
        Assert.EndsWith(
            "db",
            _world.Logged.Last(line => line.Contains("stopping process", StringComparison.Ordinal)).Split(':')[0],
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void A_listener_that_depends_on_the_routed_service_stops_before_it()
    {
        var after = new Dictionary<string, PartStage> { ["web"] = PartStage.Healthy };
        Deploy(Project with { Parts = [Web, Database with { After = after }] });
        Assert.True(IsRouted);

        _world.Assign(Make.Core0, (old, _) => old! with { Wanted = false });
        _world.RunFor(5_000);

        Assert.Empty(_world.Alive);
    }

    [Theory]
    [InlineData("db:3306", 2_000, 2_000, 2_600)]
    [InlineData("db:3306", DatabaseStartMs, 5_000, 5_100)]
    [InlineData("", 2_000, 0, 100)]
    public void A_service_starts_after_the_database_that_it_depends_on_has_had_a_moment_to_listen(
        string knownPorts,
        int listensAfterMs,
        int minDelayMs,
        int maxDelayMs
    )
    {
        _world.OtherPortsOf = run => run.Instance.Part == "db" && _world.Now >= run.StartedBootMs + listensAfterMs ? [3306] : [];
        var after = new Dictionary<string, PartStage> { ["db"] = PartStage.Running };

        Deploy(Project with { Parts = [Web with { After = after }, Database] }, new KnownPorts(knownPorts));

        var (web, database) = (_world.Run(Make.Core0 with { Part = "web" })!, _world.Run(Make.Core0 with { Part = "db" })!);
        Assert.InRange(web.StartedBootMs - database.StartedBootMs, minDelayMs, maxDelayMs);
        Assert.True(IsRouted);
    }

    [Theory]
    [InlineData(20_000, 20_000)]
    [InlineData(int.MaxValue, 60_000)]
    public void A_database_that_listens_during_its_recovery_holds_its_clients(int recoveryMs, int delayMs)
    {
        _world.OtherPortsOf = run => run.Instance.Part == "db" ? [5432] : [];
        _world.IsRecovering = run => run.Instance.Part == "db" && _world.Now < run.StartedBootMs + recoveryMs;
        var after = new Dictionary<string, PartStage> { ["db"] = PartStage.Running };

        Deploy(Project with { Parts = [Web with { After = after }, Database] }, new KnownPorts("db:5432"));
        _world.RunFor(65_000);

        var (web, database) = (_world.Run(Make.Core0 with { Part = "web" })!, _world.Run(Make.Core0 with { Part = "db" })!);
        Assert.InRange(web.StartedBootMs - database.StartedBootMs, delayMs, delayMs + 600);
        Assert.True(IsRouted);
    }

    private long? RunOf(string part) => _world.Run(Make.Core0 with { Part = part })?.Run;

    private void Replace(string part, bool isUpdate)
    {
        if (!isUpdate)
        {
            _world.Deliver(new AgentEvent.RestartRequested(Make.Core0 with { Part = part }));
            return;
        }

        _world.Assign(Make.Core0, (old, _) =>
            old! with
            {
                SpecVersion = old.SpecVersion + 1,
                RunVersion = old.RunVersion + 1,
                Unchanged = Project
                    .Parts.Where(other => other.Name != part)
                    .ToDictionary(other => other.Name, _ => old.RunVersion),
            }
        );
    }

    private void Restart() => _world.Assign(Make.Core0, (old, _) => old! with { Restart = old.Restart + 1 });

    private void Deploy(ComponentSpec spec, KnownPorts? known = null, int durationMs = 20_000)
    {
        var ports = new Dictionary<string, int> { ["http"] = 8000 };
        var spare = new Dictionary<string, int> { ["http/spare"] = 20_000 };
        _world.Assign(Make.Core0, (_, index) =>
            Make.Assignment(Make.Core0, index, spec) with
            {
                Ports = ports,
                SparePorts = spare,
                KnownPorts = known ?? KnownPorts.None,
            }
        );
        _world.RunFor(durationMs);
    }
}
