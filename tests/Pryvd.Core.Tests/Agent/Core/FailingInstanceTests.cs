using Pryvd.Agent.Core;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>H5: an instance that crashes, fails to start, or fails its health checks.</summary>
public sealed class FailingInstanceTests
{
    private static readonly InstanceId Core0 = Make.Core0;

    [Fact]
    public void Crashes_are_retried_with_growing_backoff_and_a_crash_loop_is_reported_once()
    {
        var world = Make.Running();
        var before = world.Reports.Count;
        for (var until = world.Now + 600_000; world.Now < until; )
        {
            if (world.Run(Core0) is { } run)
            {
                world.Crash(run, 3);
            }

            world.RunFor(100);
        }

        Assert.Equal(InstanceState.CrashLoop, world.Status(Core0)!.State);
        Assert.Contains("exited with code 3", world.Status(Core0)!.Detail, StringComparison.Ordinal);
        Assert.InRange(world.Starts.Count, 15, 30);

        // The first crashes are reported individually, and the crash loop only once.
        Assert.InRange(world.Reports.Skip(before).Sum(r => r.Statuses.Count), 2, 15);
    }

    [Fact]
    public void Each_unexpected_exit_is_counted_once_with_its_cause()
    {
        var world = Make.Running();
        world.Crash(world.Run(Core0)!, 3);
        world.RunFor(9_000);
        world.Crash(world.Run(Core0)!, 3);
        world.RunFor(9_000);
        Assert.Equal(["core/0 the process exited with code 3", "core/0 the process exited with code 3"], world.Restarts);

        world.Assign(Core0, (assignment, index) =>
            assignment! with
            {
                Restart = assignment.Restart + 1,
                Changed = new Pryv.Consensus.LogIndex(index),
            }
        );
        world.RunFor(9_000);
        Assert.Equal((4, 2), (world.Starts.Count, world.Restarts.Count));
    }

    /// <summary>
    /// An engine may take long to create a container, and that time must not count against the program's startup time.
    /// </summary>
    [Fact]
    public void Checks_begin_when_a_container_runs()
    {
        var world = new World { StartsLate = true };
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, Make.Spec("core")));
        world.RunFor(60_000);
        Assert.Equal(InstanceState.Starting, world.Status(Core0)!.State);
        Assert.Empty(world.Watched);

        world.FinishContainerStart(Core0);
        world.RunFor(100);
        Assert.Single(world.Watched);
    }

    [Fact]
    public void A_crash_loop_is_remembered_over_a_restart_of_the_daemon_and_ends_when_a_run_lasts()
    {
        var world = Make.Running();
        for (var i = 0; i < 5; i++)
        {
            world.Crash(world.Run(Core0)!, 1);
            world.RunFor(9_000);
        }

        Assert.Equal(InstanceState.CrashLoop, world.Status(Core0)!.State);
        world.RestartDaemon();
        world.RunFor(1_000);
        Assert.Equal(InstanceState.CrashLoop, world.Status(Core0)!.State);

        world.RunFor(70_000);
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);
    }

    [Fact]
    public void H5_an_unhealthy_instance_is_restarted_with_growing_backoff_until_it_is_a_crash_loop()
    {
        var world = Make.Running();

        for (var starts = 1; starts <= RestartPolicy.Default.LoopCrashes; starts++)
        {
            Assert.Equal(starts, world.Starts.Count);
            world.Deliver(new AgentEvent.HealthChanged(Core0, world.Run(Core0)!.Run, true, ""));
            world.Deliver(new AgentEvent.HealthChanged(Core0, world.Run(Core0)!.Run, false, "connection refused"));
            Assert.Equal(
                (InstanceState.Unhealthy, "connection refused"),
                (world.Status(Core0)!.State, world.Status(Core0)!.Detail)
            );
            world.RunAllEffects();
            Assert.Null(world.Run(Core0));
            Assert.Contains(
                "the project's checks failed, so it was stopped: connection refused",
                world.Status(Core0)!.Detail,
                StringComparison.Ordinal
            );
            Assert.Equal(
                starts == RestartPolicy.Default.LoopCrashes ? InstanceState.CrashLoop : InstanceState.Backoff,
                world.Status(Core0)!.State
            );
            world.RunFor(Backoff.Delay(starts, RestartPolicy.Default.FirstDelayMs, RestartPolicy.Default.LastDelayMs) + 100);
        }
    }

    /// <summary>Each such run lasts for the whole startup timeout, so the crash window never contains many of them.</summary>
    [Fact]
    public void H5_an_instance_that_never_passes_its_checks_is_a_crash_loop_from_the_second_run_until_it_passes()
    {
        var world = new World();
        var spec = Make.Spec("core") with
        {
            Checks = [new CheckSpec("alive", CheckKind.Command, "", "", ["true"], 1_000, 500, 3, 1, 30_000)],
        };
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, spec));
        foreach (var expected in (InstanceState[])[InstanceState.Backoff, InstanceState.CrashLoop])
        {
            world.RunFor(45_000);
            world.Deliver(new AgentEvent.HealthChanged(Core0, world.Run(Core0)!.Run, false, "HTTP status 404"));
            world.RunAllEffects();
            Assert.Equal(expected, world.Status(Core0)!.State);
        }

        world.RunFor(45_000);
        Assert.Equal(InstanceState.CrashLoop, world.Status(Core0)!.State);
        world.Deliver(new AgentEvent.HealthChanged(Core0, world.Run(Core0)!.Run, true, ""));
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);
    }

    [Theory]
    [InlineData(1_000, 5)]
    [InlineData(11_000, 5)]
    [InlineData(15_000, 2)]
    [InlineData(90_000, 2)]
    public void An_instance_that_always_exits_before_it_is_healthy_is_a_crash_loop_however_long_it_runs(int runMs, int runs)
    {
        var world = new World();
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, Make.Spec("core") with { Checks = [Check("alive")] }));
        for (var run = 1; run <= runs; run++)
        {
            RunUntilStarted(world);
            world.RunFor(runMs);
            world.Crash(world.Run(Core0)!, 2);
            Assert.Equal(run == runs ? InstanceState.CrashLoop : InstanceState.Backoff, world.Status(Core0)!.State);
        }
    }

    [Fact]
    public void Slow_crashes_of_an_instance_that_was_healthy_are_no_crash_loop()
    {
        var world = new World();
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, Make.Spec("core") with { Checks = [Check("alive")] }));
        for (var run = 1; run <= 6; run++)
        {
            RunUntilStarted(world);
            world.Deliver(new AgentEvent.HealthChanged(Core0, world.Run(Core0)!.Run, true, ""));
            world.RunFor(20_000);
            world.Crash(world.Run(Core0)!, 2);
            Assert.Equal(InstanceState.Backoff, world.Status(Core0)!.State);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_failure_of_the_previous_checks_does_not_count_against_corrected_ones(bool restartsUnhealthy)
    {
        var world = new World();
        var spec = Make.Spec("core") with
        {
            Checks = [Check("wrong")],
            Restart = RestartPolicy.Default with { Unhealthy = restartsUnhealthy },
        };
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, spec));
        RunUntilStarted(world);
        world.Deliver(new AgentEvent.HealthChanged(Core0, world.Run(Core0)!.Run, false, "HTTP status 404"));
        Assert.Equal(InstanceState.Unhealthy, world.Status(Core0)!.State);

        world.Assign(Core0, (old, _) => old! with { SpecVersion = 2, Spec = spec with { Checks = [Check("corrected")] } });
        world.RunAllEffects();
        world.RunFor(100);

        Assert.Equal(InstanceState.Starting, world.Status(Core0)!.State);
        Assert.NotNull(world.Run(Core0));
    }

    private static CheckSpec Check(string name) => new(name, CheckKind.Command, "", "", ["true"], 1_000, 500, 3, 1, 120_000);

    private static void RunUntilStarted(World world)
    {
        for (var deadline = world.Now + 60_000; world.Run(Core0) is null && world.Now < deadline; )
        {
            world.RunFor(100);
        }
    }

    [Fact]
    public void An_instance_that_exits_before_its_failed_checks_stop_it_is_reported_with_its_exit_code()
    {
        var world = Make.Running();
        var run = world.Run(Core0)!;
        world.Deliver(new AgentEvent.HealthChanged(Core0, run.Run, false, "connection refused"));
        world.Crash(run, 7);

        Assert.Equal(
            (InstanceState.Backoff, "the process exited with code 7"),
            (world.Status(Core0)!.State, world.Status(Core0)!.Detail)
        );
    }

    [Fact]
    public void Corrected_checks_end_the_backoff_of_an_instance_that_the_previous_checks_stopped()
    {
        var world = Make.Running();
        for (var failures = 1; failures <= 4; failures++)
        {
            world.RunFor(10_000);
            world.Deliver(new AgentEvent.HealthChanged(Core0, world.Run(Core0)!.Run, false, "HTTP status 404"));
            world.RunAllEffects();
        }

        Assert.Null(world.Run(Core0));
        world.Assign(Core0, (old, _) =>
            old! with
            {
                SpecVersion = 2,
                Spec = old.Spec with
                {
                    Checks = [new CheckSpec("alive", CheckKind.Command, "", "", ["true"], 1_000, 500, 3, 1, 0)],
                },
            }
        );
        world.RunFor(100);

        Assert.NotNull(world.Run(Core0));
    }

    [Fact]
    public void An_unhealthy_instance_is_reported_and_keeps_running_if_its_policy_forbids_a_restart()
    {
        var world = Make.Running(Make.Spec("core") with { Restart = RestartPolicy.Default with { Unhealthy = false } });
        var run = world.Run(Core0);

        world.Deliver(new AgentEvent.HealthChanged(Core0, run!.Run, false, "connection refused"));
        world.RunFor(60_000);

        Assert.Equal(run, world.Run(Core0));
        Assert.Equal(InstanceState.Unhealthy, world.Status(Core0)!.State);
    }

    [Fact]
    public void A_folder_or_a_start_that_fails_is_tried_again_within_bounds_and_says_why()
    {
        var world = new World { FolderFault = "the disk is full" };
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index));
        world.RunFor(10_000);
        Assert.Equal((InstanceState.Failed, "the disk is full"), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));

        (world.FolderFault, world.CanStart) = (null, false);
        world.RunFor(120_000);
        Assert.Equal((InstanceState.Failed, "no such program"), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));

        world.CanStart = true;
        world.RunFor(60_000);
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);
    }

    [Fact]
    public void H5_the_status_shows_the_last_failure_during_a_restart()
    {
        var world = new World { CanStart = false };
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index));
        world.RunFor(20_000);
        var failed = world.Reports.SelectMany(report => report.Statuses).SkipWhile(status => status.State != "failed").ToList();
        Assert.Contains(failed, status => status.State == "failed");
        Assert.All(failed, status => Assert.Contains("no such program", status.Detail, StringComparison.Ordinal));

        world = Make.Running();
        world.Crash(world.Run(Core0)!, 3);
        world.RunFor(5_000);
        Assert.Contains(world.Reports.SelectMany(report => report.Statuses), status =>
            status is { State: "starting", Detail: "the last run failed: the process exited with code 3" }
        );
        Assert.Equal("", world.Status(Core0)!.Detail);
        world.Assign(Core0, (old, index) => old! with { Restart = index });
        world.Reports.Clear();
        world.RunFor(5_000);
        Assert.All(world.Reports.SelectMany(report => report.Statuses), status =>
            Assert.DoesNotContain("failed", status.Detail, StringComparison.Ordinal)
        );
    }

    [Fact]
    public void H5_the_status_shows_the_last_failure_until_the_checks_of_the_new_run_pass()
    {
        var check = new CheckSpec("up", CheckKind.Tcp, "main", "", [], 1_000, 1_000, 3, 1, 30_000);
        var world = new World();
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, Make.Spec("core") with { Checks = [check] }));
        world.RunFor(5_000);
        world.Crash(world.Run(Core0)!, 3);
        world.RunFor(5_000);

        Assert.Equal(
            (InstanceState.Starting, "the last run failed: the process exited with code 3; its checks have not passed yet"),
            (world.Status(Core0)!.State, world.Status(Core0)!.Detail)
        );

        world.Deliver(new AgentEvent.HealthChanged(Core0, world.Run(Core0)!.Run, false, "connection refused"));
        world.RunFor(5_000);
        world.Deliver(new AgentEvent.CheckFailing(Core0, world.Run(Core0)!.Run, "connection refused"));
        Assert.Equal(
            "the last run failed: the project's checks failed, so it was stopped: connection refused",
            world.Status(Core0)!.Detail
        );
    }

    [Fact]
    public void The_driver_keeps_the_last_exit_so_that_a_restarted_daemon_finds_it()
    {
        var world = Make.Running(Make.Spec("core") with { Restart = new RestartPolicy(60_000, 60_000, 5, 60_000) });
        world.Crash(world.Run(Core0)!, 7);

        world.RestartDaemon();
        world.RunFor(5_000);

        Assert.Equal(InstanceState.Backoff, world.Status(Core0)!.State);
        Assert.Contains("exited with code 7", world.Status(Core0)!.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void Checks_decide_health_and_an_adopted_run_keeps_its_state_until_they_report()
    {
        var check = new CheckSpec("up", CheckKind.Tcp, "main", "", [], 1_000, 1_000, 3, 1, 10_000);
        var world = new World();
        world.Assign(Core0, (_, index) => Make.Assignment(Core0, index, Make.Spec("core") with { Checks = [check] }));
        world.RunFor(5_000);
        Assert.Equal(InstanceState.Starting, world.Status(Core0)!.State);

        world.Deliver(new AgentEvent.HealthChanged(Core0, world.Run(Core0)!.Run, true, ""));
        world.RunFor(1_000);
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);

        world.RestartDaemon();
        world.RunFor(5_000);
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);

        world.Deliver(new AgentEvent.HealthChanged(Core0, world.Run(Core0)!.Run, false, "connection refused"));
        Assert.Equal((InstanceState.Unhealthy, "connection refused"), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));
        Assert.Single(world.Starts);
    }
}
