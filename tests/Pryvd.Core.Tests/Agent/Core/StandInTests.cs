using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>A project with a web server, a worker, a migration and a database is updated while its route is watched.</summary>
public sealed class StandInTests
{
    private const int Port = 8000;
    private const int SparePort = 20_000;

    private static readonly InstanceId Core0 = Make.Core0;
    private static readonly InstanceId Web = Core0 with { Part = "web" };
    private static readonly InstanceId StandIn = StandIns.IdOf(Web);
    private static readonly InstanceId Worker = Core0 with { Part = "worker" };
    private static readonly InstanceId Migrate = Core0 with { Part = "migrate" };
    private static readonly InstanceId Db = Core0 with { Part = "db" };

    private readonly World _world = new();

    /// <summary>The versions that the route has led to, in order. 0 stands for no running process.</summary>
    private readonly List<long> _served = [];

    public StandInTests()
    {
        _world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, Project()) with { Ports = new Dictionary<string, int>
                {
                    ["web"] = Port,
                }, SparePorts = new Dictionary<string, int> { ["web/spare"] = SparePort } });
        _world.RunFor(3_000);
        _world.Crash(_world.Run(Migrate)!, 0);
        _world.RunFor(3_000);
    }

    private InstanceStatus Recorded => _world.State().Recorded[Web].Parent!;

    [Fact]
    [Trait("Length", "Slow")]
    public void The_route_leads_to_a_running_process_even_if_the_daemon_restarts_at_any_moment()
    {
        for (var restartAtMs = 0; restartAtMs < 16_000; restartAtMs += 700)
        {
            var test = new StandInTests();
            var db = test._world.Run(Db);
            test.Update(2);
            test.Watch(restartAtMs, migrates: true);
            test._world.RestartDaemon();
            test.Watch(25_000, migrates: true);

            Assert.Equal([1, 2], test._served);
            Assert.Equal(["db 1", "web 2", "worker 2"], test.Running());
            Assert.Equal(db!.Run, test._world.Run(Db)!.Run);
            Assert.Equal((InstanceState.Healthy, ServedPorts.None), (test.Recorded.State, test.Recorded.Served));
        }
    }

    [Fact]
    public void A_restart_has_no_gap_if_the_other_parts_keep_running()
    {
        var alone = Project() with { Parts = [Part("web") with { UpdateOrder = UpdateOrder.StartFirst }] };
        _world.Assign(Core0, (old, _) => old! with { Spec = alone });
        Watch(3_000);
        var before = _world.Run(Web)!.Run;
        _world.Assign(Core0, (old, index) => old! with { Restart = index });
        Watch(20_000);

        Assert.Equal([1], _served);
        Assert.Equal(["web 1"], Running());
        Assert.NotEqual(before, _world.Run(Web)!.Run);
    }

    [Fact]
    public void The_old_process_outlives_the_reload_time_of_proxies_while_a_node_has_not_confirmed()
    {
        var alone = Project() with { Parts = [Part("web") with { UpdateOrder = UpdateOrder.StartFirst }] };
        _world.Assign(Core0, (old, _) => old! with { Spec = alone });
        Watch(3_000);
        var before = _world.Run(Web)!.Run;
        _world.RoutingLag = new RoutingLag { Node = "n2", Index = _world.Applied };
        _world.Assign(Core0, (old, index) => old! with { Restart = index });
        Watch(alone.EffectiveUpdatePolicy.HealthyForMs + (2 * StandIns.ProxyReloadMs));
        Assert.Equal(StandIn, Target()!.Instance);
        Assert.Equal(before, _world.Run(Web)!.Run);

        _world.RoutingLag = null;
        Watch(1_500);
        Assert.NotEqual(before, _world.Run(Web)!.Run);
    }

    [Fact]
    public void A_stand_in_that_failed_because_of_a_variable_is_tried_again_when_the_variable_changes()
    {
        var value = "wrong";
        _world.ConfigurationOf = assignment => new Configuration
        {
            Generation = assignment.Generation,
            SpecVersion = assignment.SpecVersion,
            ContentHashes = Configuration.NoHashes.Add(Configuration.StartKey, value),
        };
        var web = Part("web") with { UpdateOrder = UpdateOrder.StartFirst, Command = ["/bin/web", "${var.mode}"] };
        _world.Assign(Core0, (old, _) => old! with { Spec = Project() with { Parts = [web] } });
        Watch(3_000);
        _world.CanStart = false;
        _world.Assign(Core0, (old, index) => old! with { Restart = index });
        Watch(10_000);
        Assert.Equal(StatusReason.GivenUp, Recorded.Reason);

        (value, _world.CanStart) = ("right", true);
        _world.ConfigureAll();
        Watch(20_000);
        Assert.Equal((InstanceState.Healthy, _world.Assignments[Core0].Restart), (Recorded.State, Recorded.Restart));
        Assert.Equal([1], _served);
    }

    [Fact]
    public void A_failed_migration_replaces_nothing_and_neither_does_the_rollback()
    {
        Update(2);
        Watch(3_000);
        Assert.Equal(["db 1", "migrate 2", "web 1", "worker 1"], Running());
        _world.Crash(_world.Run(Migrate)!, 1);
        Watch(3_000);
        Assert.Equal((InstanceState.Healthy, StatusReason.GivenUp), (Recorded.State, Recorded.Reason));
        Assert.Contains("migrate failed: the process exited with code 1", Recorded.Detail, StringComparison.Ordinal);

        var starts = _world.Starts.Count;
        Update(1);
        Watch(10_000);
        Assert.Equal((InstanceState.Healthy, 1, starts), (Recorded.State, Recorded.SpecVersion, _world.Starts.Count));
        Assert.Equal([1], _served);
    }

    [Fact]
    public void A_version_that_exits_soon_after_its_start_gets_no_request()
    {
        Update(2);
        for (var second = 0; second < 40; second += 2)
        {
            Watch(2_000, migrates: true);
            _world.Alive.Where(run => run.Instance == StandIn).ToList().ForEach(run => _world.Crash(run, 3));
        }

        Assert.Equal(StatusReason.GivenUp, Recorded.Reason);
        Assert.Equal(["db 1", "web 1", "worker 1"], Running());
        Assert.Equal([1], _served);
    }

    [Fact]
    public void A_process_gets_requests_only_when_it_listens()
    {
        _world.Listens = run => run.SpecVersion == 1;
        Update(2);
        Watch(20_000, migrates: true);
        Assert.Equal([1], _served);

        _world.Listens = run => run.Instance == StandIn;
        Watch(20_000);
        Assert.Equal(SparePort, Recorded.ServedPort(_world.Assignments[Core0], "web"));

        _world.Listens = _ => true;
        Watch(5_000);
        Assert.Equal(["db 1", "web 2", "worker 2"], Running());
    }

    [Fact]
    public void The_old_process_and_its_worker_stay_until_its_connections_have_closed_but_not_forever()
    {
        _world.ConnectionsOf = run => run.SpecVersion == 1 ? ["websocket"] : [];
        Update(2);
        Watch(30_000, migrates: true);
        Assert.Equal([1, 2], _served);
        Assert.Equal(["db 1", "web 1", "web.stand-in 2", "worker 1"], Running());

        Watch(20_000);
        Assert.Equal(["db 1", "web 2", "worker 2"], Running());
    }

    [Fact]
    [Trait("Length", "Slow")]
    public void A_rollback_at_any_moment_leaves_no_gap()
    {
        for (var rollbackAtMs = 0; rollbackAtMs < 16_000; rollbackAtMs += 700)
        {
            var test = new StandInTests();
            test.Update(2);
            test.Watch(rollbackAtMs, migrates: true);
            test.Update(1);
            test.Watch(25_000, migrates: true);

            Assert.DoesNotContain(0, test._served);
            Assert.Equal(["db 1", "web 1", "worker 1"], test.Running());
        }
    }

    [Fact]
    public void A_newer_version_does_not_interrupt_a_running_migration()
    {
        Update(2);
        Watch(3_000);
        Update(3);
        Watch(20_000);
        Assert.Equal(["db 1", "migrate 2", "web 1", "worker 1"], Running());
        Assert.Equal(StatusReason.Releasing, Recorded.Reason);

        // The failure of the older migration is not held against the newer version.
        _world.Crash(_world.Run(Migrate)!, 1);
        Watch(25_000, migrates: true);
        Assert.Equal([1, 3], _served);
    }

    [Fact]
    public void A_migration_that_needs_a_changed_database_runs_after_the_database_was_replaced()
    {
        _world.Assign(Core0, (old, _) => old! with { SpecVersion = 2, RunVersion = 2 });
        _world.RunFor(10_000);
        Assert.Equal(["db 2", "migrate 2"], Running());
    }

    [Fact]
    public void The_route_stays_while_another_part_is_down_and_ends_with_its_own_part()
    {
        _world.CanStart = false;
        _world.Crash(_world.Run(Worker)!, 1);
        Watch(10_000);
        Assert.NotEqual(InstanceState.Healthy, Recorded.State);
        Assert.Equal([1], _served);

        _world.Crash(_world.Run(Web)!, 1);
        _world.RunFor(1_000);
        Assert.Null(Recorded.ServedPort(_world.Assignments[Core0], "web"));
    }

    private static ComponentSpec Project() =>
        Make.Spec("core") with
        {
            Command = [],
            Ports = [new PortSpec("web", Port) { Part = "web" }],
            Routes = [new RouteSpec("shop.example", "web")],
            Parts =
            [
                Part("web", ("migrate", PartStage.Done)) with
                {
                    UpdateOrder = UpdateOrder.StartFirst,
                },
                Part("worker", ("migrate", PartStage.Done)),
                Part("migrate", ("db", PartStage.Healthy)) with
                {
                    Checks = [RunOnce.Check],
                    Restart = RestartPolicy.Default with { Retries = 0 },
                },
                Part("db"),
            ],
        };

    private static PartSpec Part(string name, params (string Part, PartStage Stage)[] after) =>
        new()
        {
            Name = name,
            Count = 1,
            Command = [$"/bin/{name}"],
            After = after.ToDictionary(item => item.Part, item => item.Stage),
        };

    private void Update(long version) =>
        _world.Assign(Core0, (old, _) => old! with { SpecVersion = old.SpecVersion + 1, RunVersion = version, Unchanged =
                    new Dictionary<string, long> { ["db"] = 1 } });

    private IEnumerable<string> Running() =>
        _world.Alive.Select(run => $"{run.Instance.Part} {run.SpecVersion}").Order(StringComparer.Ordinal);

    /// <summary>Lets time pass, and notes after every effect which version the recorded route leads to.</summary>
    private void Watch(long ms, bool migrates = false)
    {
        for (var until = _world.Now + ms; _world.Now < until; _world.AdvanceTime(100))
        {
            do
            {
                var version = Target()?.SpecVersion ?? 0;
                _served.AddRange(_served.LastOrDefault(-1) == version ? [] : [version]);
            } while (_world.RunEffect(0));

            if (migrates && _world.Run(Migrate) is { } migration && _world.Now > migration.StartedBootMs + 1_000)
            {
                _world.Crash(migration, 0);
            }
        }
    }

    private DriverInstance? Target() =>
        Recorded.ServedPort(_world.Assignments[Core0], "web") switch
        {
            Port => _world.Run(Web),
            SparePort => _world.Run(StandIn),
            _ => null,
        };
}
