using Pryvd.Agent.Core;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>H5: an instance that crashes, fails to start, or fails its health checks.</summary>
public sealed class UnwellInstanceTests
{
    private static readonly InstanceId Core0 = Make.Core0;

    [Fact]
    public void A_crash_is_answered_after_a_pause_that_grows_and_a_loop_is_said_calmly()
    {
        var world = Make.Running();
        var before = world.Reports.Count;
        for (var until = world.Now + 600_000; world.Now < until;)
        {
            if (world.Run(Core0) is { } run)
            {
                world.Crash(run, 3);
            }

            world.Live(100);
        }

        Assert.Equal(InstanceState.CrashLoop, world.Status(Core0)!.State);
        Assert.Contains("exited with code 3", world.Status(Core0)!.Detail, StringComparison.Ordinal);
        Assert.InRange(world.Starts.Count, 15, 30);

        // The first crashes are reported individually, and the crash loop only once.
        Assert.InRange(world.Reports.Skip(before).Sum(r => r.Statuses.Count), 2, 15);
    }

    [Fact]
    public void Each_end_that_nobody_asked_for_is_counted_once_with_how_it_came()
    {
        var world = Make.Running();
        world.Crash(world.Run(Core0)!, 3);
        world.Live(9_000);
        world.Crash(world.Run(Core0)!, 3);
        world.Live(9_000);
        Assert.Equal(["core/0 it exited with code 3", "core/0 it exited with code 3"], world.Restarts);

        world.Order(Core0, (order, index) => order! with { Restart = order.Restart + 1, Changed = new Pryv.Consensus.LogIndex(index) });
        world.Live(9_000);
        Assert.Equal((4, 2), (world.Starts.Count, world.Restarts.Count));
    }

    /// <summary>
    /// An engine may take long to create a container, and that time must not count against the program's startup time.
    /// </summary>
    [Fact]
    public void Checks_begin_when_a_container_runs()
    {
        var world = new World { StartsLate = true };
        world.Order(Core0, (_, index) => Make.Assignment(Core0, index, Make.Spec("core")));
        world.Live(60_000);
        Assert.Equal(InstanceState.Starting, world.Status(Core0)!.State);
        Assert.Empty(world.Watched);

        world.Begin(Core0);
        world.Live(100);
        Assert.Single(world.Watched);
    }

    [Fact]
    public void A_crash_loop_is_remembered_over_a_restart_of_the_daemon_and_ends_when_a_run_lasts()
    {
        var world = Make.Running();
        for (var i = 0; i < 5; i++)
        {
            world.Crash(world.Run(Core0)!, 1);
            world.Live(9_000);
        }

        Assert.Equal(InstanceState.CrashLoop, world.Status(Core0)!.State);
        world.RestartDaemon();
        world.Live(1_000);
        Assert.Equal(InstanceState.CrashLoop, world.Status(Core0)!.State);

        world.Live(70_000);
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);
    }

    [Fact]
    public void H5_what_its_checks_call_unhealthy_is_started_again_with_growing_pauses_until_it_is_a_crash_loop()
    {
        var world = Make.Running();

        for (var starts = 1; starts <= RestartPolicy.Default.LoopCrashes; starts++)
        {
            Assert.Equal(starts, world.Starts.Count);
            world.Hear(new AgentEvent.CheckTurned(Core0, world.Run(Core0)!.Run, true, ""));
            world.Hear(new AgentEvent.CheckTurned(Core0, world.Run(Core0)!.Run, false, "connection refused"));
            Assert.Equal((InstanceState.Unhealthy, "connection refused"), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));
            world.DoAll();
            Assert.Null(world.Run(Core0));
            Assert.Contains("its checks failed, so it was stopped: connection refused", world.Status(Core0)!.Detail, StringComparison.Ordinal);
            Assert.Equal(starts == RestartPolicy.Default.LoopCrashes ? InstanceState.CrashLoop : InstanceState.Backoff, world.Status(Core0)!.State);
            world.Live(Backoff.Delay(starts, RestartPolicy.Default.FirstDelayMs, RestartPolicy.Default.LastDelayMs) + 100);
        }
    }

    /// <summary>Each such run lasts for the whole startup timeout, so the crash window never contains many of them.</summary>
    [Fact]
    public void H5_what_never_passes_its_checks_is_a_crash_loop_after_the_second_run_and_until_it_passes()
    {
        var world = new World();
        var spec = Make.Spec("core") with { Checks = [new CheckSpec("alive", CheckKind.Command, "", "", ["true"], 1_000, 500, 3, 1, 30_000)] };
        world.Order(Core0, (_, index) => Make.Assignment(Core0, index, spec));
        foreach (var expected in (InstanceState[])[InstanceState.Backoff, InstanceState.CrashLoop])
        {
            world.Live(45_000);
            world.Hear(new AgentEvent.CheckTurned(Core0, world.Run(Core0)!.Run, false, "HTTP status 404"));
            world.DoAll();
            Assert.Equal(expected, world.Status(Core0)!.State);
        }

        world.Live(45_000);
        Assert.Equal(InstanceState.CrashLoop, world.Status(Core0)!.State);
        world.Hear(new AgentEvent.CheckTurned(Core0, world.Run(Core0)!.Run, true, ""));
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);
    }

    [Fact]
    public void What_ended_by_itself_before_its_failed_checks_could_stop_it_is_told_with_its_exit_code()
    {
        var world = Make.Running();
        var run = world.Run(Core0)!;
        world.Hear(new AgentEvent.CheckTurned(Core0, run.Run, false, "connection refused"));
        world.Crash(run, 7);

        Assert.Equal((InstanceState.Backoff, "it exited with code 7"), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));
    }

    [Fact]
    public void Corrected_checks_end_the_pause_of_an_instance_that_the_former_ones_stopped()
    {
        var world = Make.Running();
        for (var failures = 1; failures <= 4; failures++)
        {
            world.Live(10_000);
            world.Hear(new AgentEvent.CheckTurned(Core0, world.Run(Core0)!.Run, false, "HTTP status 404"));
            world.DoAll();
        }

        Assert.Null(world.Run(Core0));
        world.Order(Core0, (old, _) => old! with { SpecVersion = 2, Spec = old.Spec with { Checks = [new CheckSpec("alive", CheckKind.Command, "", "", ["true"], 1_000, 500, 3, 1, 0)] } });
        world.Live(100);

        Assert.NotNull(world.Run(Core0));
    }

    [Fact]
    public void What_is_to_be_left_alone_when_it_is_unhealthy_is_said_and_goes_on()
    {
        var world = Make.Running(Make.Spec("core") with { Restart = RestartPolicy.Default with { Unhealthy = false } });
        var run = world.Run(Core0);

        world.Hear(new AgentEvent.CheckTurned(Core0, run!.Run, false, "connection refused"));
        world.Live(60_000);

        Assert.Equal(run, world.Run(Core0));
        Assert.Equal(InstanceState.Unhealthy, world.Status(Core0)!.State);
    }

    [Fact]
    public void A_folder_or_a_start_that_fails_is_tried_again_within_bounds_and_says_why()
    {
        var world = new World { FolderFault = "the disk is full" };
        world.Order(Core0, (_, index) => Make.Assignment(Core0, index));
        world.Live(10_000);
        Assert.Equal((InstanceState.Failed, "the disk is full"), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));

        (world.FolderFault, world.CanStart) = (null, false);
        world.Live(120_000);
        Assert.Equal((InstanceState.Failed, "no such program"), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));

        world.CanStart = true;
        world.Live(60_000);
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);
    }

    [Fact]
    public void H5_whoever_looks_while_it_is_started_again_reads_what_the_last_try_came_to()
    {
        var world = new World { CanStart = false };
        world.Order(Core0, (_, index) => Make.Assignment(Core0, index));
        world.Live(20_000);
        var failed = world.Reports.SelectMany(report => report.Statuses).SkipWhile(status => status.State != "failed").ToList();
        Assert.Contains(failed, status => status.State == "failed");
        Assert.All(failed, status => Assert.Contains("no such program", status.Detail, StringComparison.Ordinal));

        world = Make.Running();
        world.Crash(world.Run(Core0)!, 3);
        world.Live(5_000);
        Assert.Contains(world.Reports.SelectMany(report => report.Statuses), status => status is { State: "starting", Detail: "the last run failed: it exited with code 3" });
        Assert.Equal("", world.Status(Core0)!.Detail);
        world.Order(Core0, (old, index) => old! with { Restart = index });
        world.Reports.Clear();
        world.Live(5_000);
        Assert.All(world.Reports.SelectMany(report => report.Statuses), status => Assert.DoesNotContain("failed", status.Detail, StringComparison.Ordinal));
    }

    [Fact]
    public void H5_while_the_checks_of_a_new_run_have_not_passed_the_failure_of_the_last_one_is_still_told()
    {
        var check = new CheckSpec("up", CheckKind.Tcp, "main", "", [], 1_000, 1_000, 3, 1, 30_000);
        var world = new World();
        world.Order(Core0, (_, index) => Make.Assignment(Core0, index, Make.Spec("core") with { Checks = [check] }));
        world.Live(5_000);
        world.Crash(world.Run(Core0)!, 3);
        world.Live(5_000);

        Assert.Equal(
            (InstanceState.Starting, "the last run failed: it exited with code 3; its checks have not passed yet"), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));

        world.Hear(new AgentEvent.CheckTurned(Core0, world.Run(Core0)!.Run, false, "connection refused"));
        world.Live(5_000);
        world.Hear(new AgentEvent.CheckFails(Core0, world.Run(Core0)!.Run, "connection refused"));
        Assert.Equal("the last run failed: its checks failed, so it was stopped: connection refused", world.Status(Core0)!.Detail);
    }

    [Fact]
    public void The_last_end_is_kept_by_the_driver_so_that_a_daemon_that_comes_back_finds_it()
    {
        var world = Make.Running(Make.Spec("core") with { Restart = new RestartPolicy(60_000, 60_000, 5, 60_000) });
        world.Crash(world.Run(Core0)!, 7);

        world.RestartDaemon();
        world.Live(5_000);

        Assert.Equal(InstanceState.Backoff, world.Status(Core0)!.State);
        Assert.Contains("exited with code 7", world.Status(Core0)!.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void Checks_decide_what_is_healthy_and_a_run_found_again_is_as_it_was_until_they_speak()
    {
        var check = new CheckSpec("up", CheckKind.Tcp, "main", "", [], 1_000, 1_000, 3, 1, 10_000);
        var world = new World();
        world.Order(Core0, (_, index) => Make.Assignment(Core0, index, Make.Spec("core") with { Checks = [check] }));
        world.Live(5_000);
        Assert.Equal(InstanceState.Starting, world.Status(Core0)!.State);

        world.Hear(new AgentEvent.CheckTurned(Core0, world.Run(Core0)!.Run, true, ""));
        world.Live(1_000);
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);

        world.RestartDaemon();
        world.Live(5_000);
        Assert.Equal(InstanceState.Healthy, world.Status(Core0)!.State);

        world.Hear(new AgentEvent.CheckTurned(Core0, world.Run(Core0)!.Run, false, "connection refused"));
        Assert.Equal((InstanceState.Unhealthy, "connection refused"), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));
        Assert.Single(world.Starts);
    }
}
