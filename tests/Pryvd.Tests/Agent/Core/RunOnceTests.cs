using Pryvd.Agent.Core;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>A run-once instance is done when it exits with code 0, and only a changed assignment starts it again.</summary>
public sealed class RunOnceTests
{
    private static readonly InstanceId Core0 = Make.Core0;
    private static readonly ComponentSpec Job = Make.Spec("core") with { Checks = [RunOnce.Check] };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void It_stays_done_over_restarts_of_the_daemon_and_the_machine_and_a_lost_driver(bool leased)
    {
        var world = Make.Running(Make.Spec("core", leased) with { Checks = [RunOnce.Check] });
        world.Crash(world.Run(Core0)!, 0);
        world.Live(60_000);
        Assert.Equal((InstanceState.Stopped, StatusNote.Done.Sentence()), (world.Status(Core0)!.State, world.Status(Core0)!.Detail));

        world.RestartDaemon();
        world.Live(60_000);
        world.Hear(new AgentEvent.MachineEnds());
        world.Live(5_000);
        Assert.Equal(StatusNote.Done.Sentence(), world.Status(Core0)!.Detail);
        world.Reboot();
        world.Live(60_000);

        Assert.Single(world.Starts);
        Assert.Equal(StatusNote.Done.Sentence(), world.Status(Core0)!.Detail);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public void What_is_for_each_boot_runs_again_after_a_start_of_the_machine_and_of_nothing_else(int exitCode)
    {
        var world = Make.Running(Job with { EachBoot = true, Restart = Job.Restart with { Retries = 0 } });
        world.Crash(world.Run(Core0)!, exitCode);
        world.Live(60_000);
        world.RestartDaemon();
        world.Live(60_000);
        Assert.Single(world.Starts);

        world.Reboot();
        world.Live(5_000);
        Assert.Equal((2, InstanceState.Healthy), (world.Starts.Count, world.Status(Core0)!.State));
        world.Crash(world.Run(Core0)!, 0);
        world.Live(5_000);
        world.RestartDaemon();
        world.Live(60_000);
        Assert.Equal((2, StatusNote.Done.Sentence()), (world.Starts.Count, world.Status(Core0)!.Detail));
    }

    [Fact]
    public void It_is_started_again_after_a_failure_for_a_restart_and_for_a_new_version()
    {
        var world = Make.Running(Job);
        world.Crash(world.Run(Core0)!, 1);
        world.Live(5_000);
        Assert.Equal(2, world.Starts.Count);

        world.Crash(world.Run(Core0)!, 0);
        world.Live(5_000);
        world.Order(Core0, (held, _) => held! with { Restart = 1 });
        world.Live(5_000);
        Assert.Equal(3, world.Starts.Count);

        world.Crash(world.Run(Core0)!, 0);
        world.Live(5_000);
        world.Order(Core0, (held, _) => held! with { SpecVersion = 2, RunVersion = 2 });
        world.Live(5_000);
        Assert.Equal(4, world.Starts.Count);
        Assert.NotNull(world.Run(Core0));
    }

    [Fact]
    public void It_is_given_up_after_as_many_failures_as_its_file_says_until_somebody_asks_for_another_run()
    {
        var world = Make.Running(Job with { Restart = Job.Restart with { Retries = 1 } });
        world.Crash(world.Run(Core0)!, 3);
        world.Live(5_000);
        Assert.Equal(2, world.Starts.Count);
        world.Crash(world.Run(Core0)!, 3);
        world.Live(60_000);
        Assert.Equal((2, InstanceState.GaveUp, "it exited with code 3"), (world.Starts.Count, world.Status(Core0)!.State, world.Status(Core0)!.Detail));

        world.RestartDaemon();
        world.Live(60_000);
        world.Reboot();
        world.Live(60_000);
        Assert.Equal((2, InstanceState.GaveUp), (world.Starts.Count, world.Status(Core0)!.State));

        world.Order(Core0, (held, _) => held! with { Restart = 1 });
        world.Live(5_000);
        Assert.Equal((3, InstanceState.Healthy), (world.Starts.Count, world.Status(Core0)!.State));
    }

    [Fact]
    public void A_restart_right_after_the_daemon_came_back_is_not_taken_for_done_before_its_folder_was_looked_at()
    {
        var world = Make.Running(Job);
        world.Crash(world.Run(Core0)!, 0);
        world.Live(5_000);
        world.RestartDaemon();
        world.Live(5_000);

        world.Order(Core0, (held, _) => held! with { Restart = 1 });
        while (world.Do(1))
        {
            // Run the later of two pending effects first, so that the report is sent before the folder is created.
        }

        world.Live(5_000);
        Assert.Equal(2, world.Starts.Count);
    }

    [Fact]
    public void One_that_the_machines_end_cut_off_runs_again_afterwards()
    {
        var world = Make.Running(Job);
        world.Hear(new AgentEvent.MachineEnds());
        world.Live(5_000);
        Assert.Equal(MachineEnd.Reason, world.Status(Core0)!.Detail);

        world.Reboot();
        world.Live(5_000);
        Assert.Equal(2, world.Starts.Count);
    }

    [Fact]
    public void What_is_to_run_always_is_started_again_whatever_its_exit_code()
    {
        var world = Make.Running();
        world.Crash(world.Run(Core0)!, 0);
        world.Live(5_000);

        Assert.Equal(2, world.Starts.Count);
        Assert.Contains(world.Said, said => said.Contains("exit code 0", StringComparison.Ordinal));
    }
}
