using System.Collections.Immutable;
using Pryv.Consensus;
using Pryvd.Agent.Core;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>
/// An instance that consists of several parts. The parts wait for each other and are reported to the cluster as one instance.
/// </summary>
public sealed class PartsTests
{
    private static readonly InstanceId Core0 = Make.Core0;

    [Fact]
    public void Each_part_waits_for_its_dependencies_and_the_instance_is_healthy_when_all_parts_are()
    {
        var world = new World();
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, App()));
        world.RunFor(10_000);

        Assert.Equal(["core/0/db", "core/0/setup"], world.Starts.Select(start => start.Instance.ToString()));
        Assert.Contains("web: waits until setup is done", Recorded(world).Detail, StringComparison.Ordinal);

        world.Crash(world.Run(Part("setup"))!, 0);
        world.RunFor(10_000);
        Assert.Equal("core/0/web", world.Starts[^1].Instance.ToString());
        Assert.Equal((InstanceState.Healthy, ""), Recorded(world));
        Assert.Equal(3, world.Starts.Count);
    }

    [Fact]
    public void An_instance_is_done_when_all_its_parts_have_run_once()
    {
        var app = App() with
        {
            Parts = [.. App().Parts.Where(part => part.Name != "web").Select(part => part with { Checks = [RunOnce.Check] })],
        };
        var world = new World();
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, app));
        world.RunFor(5_000);
        world.Crash(world.Run(Part("setup"))!, 0);
        world.RunFor(5_000);
        Assert.Equal(InstanceState.Healthy, Recorded(world).State);

        world.Crash(world.Run(Part("db"))!, 0);
        world.RunFor(60_000);
        Assert.Equal((InstanceState.Stopped, StatusReason.Done.Sentence()), Recorded(world));
        Assert.Equal(2, world.Starts.Count);
        Assert.True(RunOnce.AppliesTo(app));
        Assert.False(RunOnce.AppliesTo(App()));
    }

    /// <summary>
    /// Invariant 7: without a report, the leader would consider the instance stopped and could assign it to another node.
    /// </summary>
    [Fact]
    public void A_run_of_a_previous_assignment_is_reported_although_the_new_assignment_never_ran()
    {
        var world = Make.Running(Make.Spec("core"));
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, Make.Spec("core")) with { Wanted = false });
        var before = world.Reports.Count;
        for (var position = 1; world.Reports.Count == before; position++)
        {
            Assert.InRange(position, 1, 10);
            Assert.True(world.Alive.Any());
            world.RunEffect(position);
        }

        Assert.Single(world.Alive);
        Assert.Equal("pending", Assert.Single(world.Reports[^1].Statuses).State);
    }

    [Fact]
    public void Parts_stop_in_reverse_order_and_the_instance_is_stopped_when_all_parts_are()
    {
        var world = Running();
        world.Assign(Core0, (current, _) => current! with { Wanted = false });
        while (world.Run(Part("web")) is not null)
        {
            Assert.NotNull(world.Run(Part("db")));
            Assert.NotEqual(InstanceState.Stopped, Recorded(world).State);
            Assert.True(world.RunEffect(0) || Pass(world));
        }

        world.RunFor(5_000);
        Assert.Empty(world.Alive);
        Assert.Equal(InstanceState.Stopped, Recorded(world).State);
    }

    [Fact]
    public void Parts_stop_in_reverse_order_when_the_machine_shuts_down()
    {
        var world = Running();
        world.Deliver(new AgentEvent.MachineShutdown());
        Assert.True(world.Core.MaxShutdownMs > 2 * StopPolicy.Default.GraceMs);
        while (world.Run(Part("web")) is not null)
        {
            Assert.NotNull(world.Run(Part("db")));
            Assert.True(world.RunEffect(0) || Pass(world));
        }

        world.RunFor(5_000);
        Assert.Empty(world.Alive);
        Assert.True(world.Core.IsShutdownComplete);
    }

    /// <summary>Otherwise the leader never considers the instance stopped, and it can never be deleted or moved.</summary>
    [Fact]
    public void The_stop_of_an_instance_is_fully_reported_after_an_update_of_one_part()
    {
        var world = Running();
        world.Assign(Core0, (current, _) =>
            current! with
            {
                Spec = App("/bin/other"),
                SpecVersion = 2,
                RunVersion = 2,
                Unchanged = RuntimeSpec.UnchangedParts(current, App("/bin/other"), 2),
            }
        );
        world.RunFor(20_000);
        world.Assign(Core0, (current, _) => current! with { Wanted = false });
        world.RunFor(10_000);
        Assert.Equal(InstanceState.Stopped, Recorded(world).State);
        Assert.Empty(world.Reports[^1].Statuses);
    }

    /// <summary>Container engines take about a second to report a container's exit status.</summary>
    [Fact]
    public void The_next_part_is_stopped_without_waiting_for_the_engine_to_report_an_exit()
    {
        var core = Running().Core;
        var (web, db) = (
            core.Instances.First(instance => instance.Instance == Part("web")).Current!,
            core.Instances.First(instance => instance.Instance == Part("db")).Current!
        );
        var current = core.Instances.First().Assignment!.Parent! with { Wanted = false, Changed = new LogIndex(1_000) };
        var assignments = NodeAssignments.None with
        {
            Epoch = Epoch.First,
            Applied = new LogIndex(1_000),
            IsNodeKnown = true,
            Mine = PartAssignments.For(current).ToImmutableSortedDictionary(part => part.Instance, part => part),
        };
        Assert.DoesNotContain(core.Step(new AgentEvent.AssignmentsChanged(assignments), 1_000_000), effect =>
            effect is AgentEffect.Stop stop && stop.Run == db.Run
        );
        Assert.Contains(core.Step(new AgentEvent.RunChanged(web with { HasProcessExited = true }), 1_000_000), effect =>
            effect is AgentEffect.Stop stop && stop.Run == db.Run
        );
    }

    /// <summary>A busy engine can take longer than 'healthy_for', and the update to a version that exits would then succeed.</summary>
    [Theory]
    [InlineData("web")]
    [InlineData("db")]
    public void A_container_is_not_healthy_while_the_engine_has_yet_to_report_its_exit(string part)
    {
        var core = Running().Core;
        InstanceRuntime Runtime() => core.Instances.First(instance => instance.Instance == Part(part));
        Assert.Equal(InstanceState.Healthy, Runtime().Status!.State);

        core.Step(new AgentEvent.RunChanged(Runtime().Current! with { HasProcessExited = true }), 1_000_000);
        Assert.Equal(InstanceState.Starting, Runtime().Status!.State);
        Assert.False(Runtime().Serves);
    }

    [Fact]
    public void Only_the_part_that_crashes_is_restarted()
    {
        var world = Running();
        world.Crash(world.Run(Part("db"))!, 1);
        world.RunFor(100);
        Assert.Contains("db: the process exited with code 1", Recorded(world).Detail, StringComparison.Ordinal);

        world.RunFor(10_000);
        Assert.Equal("core/0/db", world.Starts[^1].Instance.ToString());
        Assert.Equal(4, world.Starts.Count);
        Assert.Equal(InstanceState.Healthy, Recorded(world).State);
    }

    /// <summary>
    /// The cluster stores one status for all parts. After a daemon restart, each part recovers its own state from that status.
    /// </summary>
    [Fact]
    public void A_part_that_waits_for_a_failed_part_has_not_failed_and_the_status_names_each_part_once()
    {
        var once = new PartSpec
        {
            Name = "migration",
            Count = 1,
            Command = ["/bin/once"],
            Checks = [RunOnce.Check],
            Restart = RestartPolicy.Default with { Retries = 0 },
        };
        var seed = once with
        {
            Name = "seed",
            After = new Dictionary<string, PartStage> { ["migration"] = PartStage.Done },
        };
        var world = new World();
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, App() with { Parts = [once, seed, App().Parts[1]] }));
        world.RunFor(5_000);
        world.Crash(world.Run(Part("migration"))!, 4);
        world.RunFor(5_000);
        var expected = (InstanceState.GaveUp, "migration: the process exited with code 4; seed: waits until migration is done");
        Assert.Equal(expected, Recorded(world));

        world.Crash(world.Run(Part("db"))!, 1);
        world.RunFor(20_000);
        Assert.Equal(expected, Recorded(world));

        world.RestartDaemon();
        world.RunFor(20_000);
        Assert.Equal(expected, Recorded(world));
        Assert.Single(world.Starts, start => start.Instance.Part != "db");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(8)]
    public void A_migration_that_has_succeeded_before_is_retried_until_its_database_is_back(int failures)
    {
        var setup = App().Parts[2] with { Restart = RestartPolicy.Default with { Retries = 0 } };
        var world = new World { SucceededSteps = [Part("setup")] };
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, App() with { Parts = [.. App().Parts.Take(2), setup] }));
        world.RunFor(5_000);
        for (var failure = 0; failure < failures; failure++)
        {
            world.Crash(world.Run(Part("setup"))!, 1);
            world.RunFor(1_000 + Math.Min(30_000, 500 << failure));
            Assert.NotEqual(InstanceState.GaveUp, Recorded(world).State);
        }

        world.Crash(world.Run(Part("setup"))!, 0);
        world.RunFor(5_000);
        Assert.Equal((InstanceState.Healthy, ""), Recorded(world));
    }

    [Theory]
    [InlineData("db", "db: waits forever; web: not started", InstanceState.GaveUp)]
    [InlineData("web", "db: not started; web: waits forever", InstanceState.Starting)]
    [InlineData("", "db: waits until web is healthy; web: exited", InstanceState.Starting)]
    [InlineData("", "db: exited; web: waits until db is healthy", InstanceState.GaveUp)]
    public void The_text_decides_whether_a_part_has_failed_only_if_no_failed_parts_are_recorded(
        string failedParts,
        string detail,
        InstanceState expected
    )
    {
        var instance = Make.Assignment(Core0, 1, App());
        var db = PartAssignments.For(instance).Single(part => part.Instance.Part == "db");
        var status = new InstanceStatus(Core0, instance.Node, 1, 1, 0, InstanceState.GaveUp, detail, 0, instance.Changed)
        {
            FailedParts = failedParts,
        };

        Assert.Equal(expected, PartAggregator.StatusOfPart(status, db).State);
    }

    [Fact]
    public void A_requested_restart_of_a_part_restarts_only_that_part_once()
    {
        var world = Running();
        world.Deliver(new AgentEvent.RestartRequested(Part("db")));
        world.RunFor(20_000);

        Assert.Equal(["core/0/db"], world.Starts.Skip(3).Select(start => start.Instance.ToString()));
        Assert.Equal(InstanceState.Healthy, Recorded(world).State);
        Assert.Empty(world.Restarts);
    }

    /// <summary>Adding workers neither adds a database nor restarts it.</summary>
    [Fact]
    public void Scaling_a_part_does_not_restart_the_other_parts()
    {
        var world = Running();
        Scale(3);
        Assert.Equal(
            ["core/0/web-2", "core/0/web-3"],
            world.Starts.Skip(3).Select(start => start.Instance.ToString()).Order(StringComparer.Ordinal)
        );
        Assert.Equal((4, InstanceState.Healthy), (world.Alive.Count(), Recorded(world).State));

        world.Crash(world.Run(Part("web-2"))!, 1);
        world.RunFor(10_000);
        Assert.Equal("core/0/web-2", world.Starts[^1].Instance.ToString());

        Scale(1);
        Assert.Equal(
            ["core/0/db", "core/0/web"],
            world.Alive.Select(run => run.Instance.ToString()).Order(StringComparer.Ordinal)
        );
        Assert.Equal((6, InstanceState.Healthy), (world.Starts.Count, Recorded(world).State));

        void Scale(int count)
        {
            var app = App() with
            {
                Parts = [.. App().Parts.Select(part => part.Name == "web" ? part with { Count = count } : part)],
            };
            Assert.Equal(RuntimeSpec.Fingerprint(App()), RuntimeSpec.Fingerprint(app));
            world.Assign(Core0, (current, _) => current! with { Spec = app, SpecVersion = current!.SpecVersion + 1 });
            world.RunFor(10_000);
        }
    }

    [Fact]
    public void A_part_that_uses_the_network_of_another_part_restarts_with_it()
    {
        var world = new World();
        PartSpec vpn = new()
        {
            Name = "vpn",
            Count = 1,
            Command = ["vpn"],
            Image = new ImageSpec("vpn:1", "sha256:1", [ImageSpec.DefaultData]),
        };
        world.Assign(Core0, (_, index) =>
            Make.Assignment(
                Core0,
                index,
                App() with
                {
                    Parts = [vpn with { Name = "client", Network = "vpn" }, vpn, vpn with { Name = "other" }],
                }
            )
        );
        world.RunFor(10_000);
        Assert.Equal(["core/0/other", "core/0/vpn", "core/0/client"], world.Starts.Select(start => start.Instance.ToString()));

        world.RestartDaemon();
        world.RunFor(5_000);
        Assert.Equal(3, world.Starts.Count);

        world.Crash(world.Run(Part("vpn"))!, 1);
        world.RunFor(10_000);
        Assert.Equal(["core/0/vpn", "core/0/client"], world.Starts.Skip(3).Select(start => start.Instance.ToString()));
        Assert.Equal(3, world.Alive.Count());
        Assert.Equal(InstanceState.Healthy, Recorded(world).State);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void No_part_of_a_new_version_starts_before_all_parts_of_the_previous_one_have_exited(bool toSingleProgram)
    {
        var world = Running();
        var before = world.Starts.Count;
        var next = toSingleProgram
            ? Make.Spec("core")
            : App() with
            {
                Parts =
                [
                    .. App().Parts.Skip(1),
                    new PartSpec
                    {
                        Name = "new",
                        Count = 1,
                        Command = ["/bin/new"],
                    },
                ],
            };
        world.Assign(Core0, (current, _) => current! with { Spec = next, SpecVersion = 2, RunVersion = 2 });
        for (var i = 0; i < 10_000 && world.Starts.Count == before; i++)
        {
            _ = world.RunEffect(i) || Pass(world);
        }

        Assert.All(world.Alive, run => Assert.Equal(2, run.SpecVersion));
        world.RunFor(10_000);
        Assert.All(world.Alive, run => Assert.Equal(2, run.SpecVersion));
        Assert.NotEmpty(world.Alive);
    }

    /// <summary>R14: a database part does not stop because another part has a new version.</summary>
    [Fact]
    public void Parts_that_a_new_version_does_not_change_keep_running()
    {
        var world = Running();
        var db = world.Run(Part("db"))!.Run;
        world.Assign(Core0, (current, _) =>
            current! with
            {
                Spec = App("/bin/other"),
                SpecVersion = 2,
                RunVersion = 2,
                Unchanged = RuntimeSpec.UnchangedParts(current, App("/bin/other"), 2),
            }
        );
        world.RunFor(10_000);
        Assert.Equal(["core/0/web"], world.Starts.Skip(3).Select(start => start.Instance.ToString()));
        Assert.Equal((db, InstanceState.Healthy), (world.Run(Part("db"))!.Run, Recorded(world).State));
        Assert.Equal(2, world.State().Recorded[Part("web")].SpecVersion);

        // Roll back right after a daemon restart.
        world.RestartDaemon();
        world.Assign(Core0, (current, _) =>
            current! with
            {
                Spec = App(),
                SpecVersion = 3,
                RunVersion = 1,
                Unchanged = RuntimeSpec.UnchangedParts(current, App(), 1),
            }
        );
        world.RunFor(10_000);
        Assert.Equal(["core/0/web"], world.Starts.Skip(4).Select(start => start.Instance.ToString()));
        Assert.Equal((db, InstanceState.Healthy), (world.Run(Part("db"))!.Run, Recorded(world).State));
    }

    [Fact]
    public void Only_parts_that_read_a_changed_variable_are_restarted()
    {
        var value = "1";
        var world = new World
        {
            ConfigurationOf = assignment => new Configuration
            {
                Generation = assignment.Generation,
                SpecVersion = assignment.SpecVersion,
                ContentHashes = Configuration.NoHashes.SetItem(
                    Configuration.StartKey,
                    assignment.Instance.Part == "web" ? value : ""
                ),
            },
        };
        var app = App() with
        {
            Parts =
            [
                .. App()
                    .Parts.Take(2)
                    .Select(part =>
                        part with
                        {
                            After = new Dictionary<string, PartStage>(),
                            Environment = new Dictionary<string, string> { ["WORD"] = $"${{var.{part.Name}.word}}" },
                        }
                    ),
            ],
        };
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, app));
        world.RunFor(5_000);
        value = "2";
        world.ConfigureAll();
        world.RunFor(5_000);
        Assert.Equal((InstanceState.Healthy, StatusReason.RestartAwaited.Sentence()), Recorded(world));

        world.Assign(Core0, (current, index) => current! with { Restart = index, RestartsChanged = true });
        world.RunFor(5_000);
        world.RestartDaemon();
        world.RunFor(5_000);
        Assert.Equal(["core/0/web"], world.Starts.Skip(2).Select(start => start.Instance.ToString()));
        Assert.Equal((InstanceState.Healthy, ""), Recorded(world));

        // A restart that a user requests applies to all parts.
        world.Assign(Core0, (current, index) => current! with { Restart = index, RestartsChanged = false });
        world.RunFor(5_000);
        Assert.Equal(5, world.Starts.Count);
    }

    /// <summary>Invariant 7: a node that takes over the instance or its data waits until the instance has stopped.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_instance_is_not_stopped_while_a_part_of_its_previous_version_still_runs(bool toSingleProgram)
    {
        for (var seed = 0; seed < 20; seed++)
        {
            AssertStopsCompletely(Running(leased: true), toSingleProgram, new Random(seed));
        }
    }

    private static void AssertStopsCompletely(World world, bool toSingleProgram, Random random)
    {
        world.Assign(Core0, (current, _) =>
            current! with
            {
                Spec = (toSingleProgram ? Make.Spec("core") : App() with { Parts = [.. App().Parts.Skip(2)] }) with
                {
                    Home = HomePolicy.Anywhere,
                },
                SpecVersion = 2,
                RunVersion = 2,
            }
        );
        world.Assign(Core0, (current, _) => current! with { Wanted = false });
        while (world.Alive.Any())
        {
            world.AdvanceTime(random.Next(50));
            world.RunEffect(random.Next(100));
            Assert.True(!world.Alive.Any() || Recorded(world).State != InstanceState.Stopped);
            Assert.True(!world.Alive.Any() || world.Reports[^1].Claims.Count == 1);
        }

        world.RunFor(5_000);
        Assert.Equal(InstanceState.Stopped, Recorded(world).State);
        Assert.Empty(world.Reports[^1].Claims);
    }

    [Fact]
    public void All_parts_keep_running_while_the_new_version_of_one_cannot_be_fetched()
    {
        var world = Running();
        world.VersionFault = "no node has it";
        world.Assign(Core0, (current, _) => current! with { Spec = App("/bin/other"), SpecVersion = 2, RunVersion = 2 });
        world.RunFor(20_000);
        Assert.Equal(2, world.Alive.Count(run => run.SpecVersion == 1));
        Assert.Equal(3, world.Starts.Count);

        world.VersionFault = null;
        world.RunFor(90_000);
        Assert.Equal(2, world.Alive.Count(run => run.SpecVersion == 2));
    }

    [Fact]
    public void A_leased_instance_has_one_lease_for_all_parts()
    {
        var world = Running(leased: true);
        Assert.All(world.Reports[^1].Claims, claim => Assert.Equal(("core", 0), (claim.Component, claim.Ordinal)));
        Assert.Single(world.Reports[^1].Claims);
        Assert.All(world.Alive, run => Assert.True(run.LeaseEndBootMs > world.Now));

        world.HasLeader = false;
        world.RunFor(10_000);
        Assert.Empty(world.Alive);
    }

    [Fact]
    public void Parts_are_found_again_after_a_restart_of_the_daemon()
    {
        var world = Running();
        world.RestartDaemon();
        world.RunFor(10_000);
        Assert.Equal(3, world.Starts.Count);
        Assert.Equal(InstanceState.Healthy, Recorded(world).State);
    }

    [Fact]
    public void A_stopped_part_is_no_outage_and_holds_up_no_other_part()
    {
        var world = Running();
        world.Assign(Core0, (current, _) => current! with { StoppedParts = ["db"] });
        world.RunFor(10_000);
        world.Crash(world.Run(Part("web"))!, 1);
        world.RunFor(10_000);
        Assert.Equal([Part("web")], world.Alive.Select(run => run.Instance));
        Assert.Equal((InstanceState.Healthy, ""), Recorded(world));

        world.Assign(Core0, (current, _) => current! with { StoppedParts = [] });
        world.RunFor(10_000);
        Assert.NotNull(world.Run(Part("db")));
    }

    [Fact]
    public void A_part_that_is_done_runs_once_more_on_request()
    {
        var world = Running();
        world.Deliver(new AgentEvent.RestartRequested(Part("setup")));
        world.RunFor(5_000);
        world.Crash(world.Run(Part("setup"))!, 0);
        world.RunFor(60_000);

        Assert.Equal(2, world.Starts.Count(start => start.Instance == Part("setup")));
        Assert.Equal((InstanceState.Healthy, ""), Recorded(world));
    }

    private static InstanceId Part(string name) => Core0 with { Part = name };

    private static bool Pass(World world)
    {
        world.AdvanceTime(1_000);
        return true;
    }

    private static (InstanceState State, string Detail) Recorded(World world) =>
        world
            .State()
            .Recorded.Values.Select(status => status.Parent ?? status)
            .Select(status => (status.State, status.Detail))
            .First();

    private static World Running(bool leased = false)
    {
        var world = new World();
        world.Assign(Core0, (_, index) =>
            Make.Assignment(Core0, index, App() with { Home = leased ? HomePolicy.Anywhere : HomePolicy.Wait })
        );
        world.RunFor(5_000);
        world.Crash(world.Run(Part("setup"))!, 0);
        world.RunFor(5_000);
        Assert.Equal(InstanceState.Healthy, Recorded(world).State);
        return world;
    }

    private static ComponentSpec App(string web = "/bin/web") =>
        Make.Spec("core") with
        {
            Command = [],
            Parts =
            [
                new PartSpec
                {
                    Name = "web",
                    Count = 1,
                    Command = [web],
                    After = new Dictionary<string, PartStage> { ["db"] = PartStage.Healthy, ["setup"] = PartStage.Done },
                },
                new PartSpec
                {
                    Name = "db",
                    Count = 1,
                    Command = ["/bin/db"],
                },
                new PartSpec
                {
                    Name = "setup",
                    Count = 1,
                    Command = ["/bin/setup"],
                    Checks = [RunOnce.Check],
                    After = new Dictionary<string, PartStage> { ["db"] = PartStage.Running },
                },
            ],
        };
}
