using Pryvd.Agent.Checks;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;
using Pryvd.Tests.Agent.Core;

namespace Pryvd.Tests.Agent.Drivers;

/// <summary>
/// Invariant 13: a frozen instance resumes when the process responsible for the freeze dies, whichever process that is. The
/// instance counts as healthy while it is frozen.
/// </summary>
public sealed class ProcessFreezerTests : IAsyncLifetime
{
    private static readonly TimeSpan Short = TimeSpan.FromSeconds(1);

    private readonly GuardLab _lab = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _lab.DisposeAsync();

    [Fact]
    public async Task An_instance_resumes_at_the_time_limit_and_the_caller_is_told()
    {
        var run = await StartAsync();
        var frozen = await FreezeAsync(run, Short);
        await DriverLab.Until("the process resumes", () => !ProcessTable.IsStopped(run.Pid));

        Assert.Contains("the maximum of 1000 ms", (await frozen.ThawAsync()).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_second_hold_waits_until_the_first_has_ended()
    {
        var run = await StartAsync();
        await FreezeAsync(run, Short);

        var second = await FreezeAsync(run, DriverLab.WaitTimeout);

        Assert.Null((await second.ThawAsync()).Error);
    }

    [Fact]
    public async Task An_instance_resumes_when_the_caller_dies()
    {
        var run = await StartAsync();
        await FreezeAsync(run, DriverLab.WaitTimeout);
        await _lab.EndDaemonAsync();

        await DriverLab.Until("the process resumes", () => !ProcessTable.IsStopped(run.Pid));
    }

    [Fact]
    public async Task An_instance_resumes_when_the_guard_is_killed_and_not_restarted()
    {
        var run = await StartAsync();
        var frozen = await FreezeAsync(run, DriverLab.WaitTimeout);
        await _lab.KillGuardAsync();

        await DriverLab.Until("the process resumes", () => !ProcessTable.IsStopped(run.Pid));
        Assert.Contains("may have resumed", (await frozen.ThawAsync()).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_next_guard_resumes_an_instance_when_every_process_that_could_resume_it_was_killed()
    {
        var run = await StartAsync();
        await FreezeAsync(run, DriverLab.WaitTimeout);
        var cleanupShell = ProcessTable
            .All()
            .Single(process =>
                process.Stat.Parent == _lab.GuardPid
                && File.ReadAllText($"/proc/{process.Pid}/cmdline").Contains("pryvd-guard-hold", StringComparison.Ordinal)
            )
            .Pid;
        DriverLab.Signal(cleanupShell, PosixSignals.Kill);
        await _lab.KillGuardAsync();
        Assert.True(ProcessTable.IsStopped(run.Pid));

        await _lab.RestartDaemonAsync();
        await _lab.Driver.ListAsync(CancellationToken.None);
        await DriverLab.Until("the process resumes", () => !ProcessTable.IsStopped(run.Pid));
        Assert.Empty(_lab.GuardFolder.FrozenFiles());
    }

    [Fact]
    public async Task A_stop_resumes_the_instance_so_that_it_gets_the_signal()
    {
        var request = _lab.Shell("trap 'exit 3' TERM; echo ready > ready; while :; do sleep 0.02; done");
        var run = await _lab.StartAsync(request);
        await _lab.Written("ready");
        var frozen = await FreezeAsync(run, DriverLab.WaitTimeout);
        await _lab.StopAsync(request);

        Assert.Equal(3, (await _lab.EndOf(request)).ExitCode);
        Assert.Contains("being stopped", (await frozen.ThawAsync()).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task All_parts_of_an_instance_are_frozen_together_and_other_instances_keep_running()
    {
        var runs = new List<DriverInstance>();
        foreach (var part in (string[])["db", "web"])
        {
            runs.Add(await _lab.StartAsync(_lab.Shell("exec sleep 100", new InstanceId("shop", 0) { Part = part })));
        }

        var other = await _lab.StartAsync(_lab.Shell("exec sleep 100", new InstanceId("shop", 1)));
        var frozen = await FreezeAsync(runs[0], DriverLab.WaitTimeout);

        Assert.All(runs, run => Assert.True(ProcessTable.IsStopped(run.Pid)));
        Assert.False(ProcessTable.IsStopped(other.Pid));
        await frozen.ThawAsync();
    }

    /// <summary>
    /// A parent waits indefinitely for a child that it started with vfork if the child is stopped before its exec.
    /// </summary>
    [Fact]
    public async Task An_instance_that_constantly_starts_programs_is_frozen_quickly()
    {
        var run = await _lab.StartAsync(
            _lab.Shell("exec python3 -c 'import subprocess\nwhile True: subprocess.run([\"/bin/true\"], close_fds=False)'")
        );
        for (var round = 0; round < 50; round++)
        {
            Assert.Null((await (await FreezeAsync(run, DriverLab.WaitTimeout)).ThawAsync()).Error);
        }
    }

    [Fact]
    public async Task A_check_that_fails_while_the_instance_is_frozen_does_not_count()
    {
        var transitions = new System.Collections.Concurrent.ConcurrentQueue<AgentEvent.HealthChanged>();
        await using var runner = new CheckRunner(
            transition =>
            {
                transitions.Enqueue(transition);
                return ValueTask.CompletedTask;
            },
            BootClock.NowMs
        );
        var request = _lab.Shell("while :; do : > alive; sleep 0.01; done");
        var run = await _lab.StartAsync(request);
        string[] command =
        [
            "/bin/sh",
            "-c",
            $"echo >> looks; rm alive; until [ -e alive ]; do sleep 0.02; grep -q ') [^T] ' /proc/{run.Pid}/stat || exit 1; done",
        ];
        var check = new CheckSpec(
            "up",
            CheckKind.Command,
            "",
            "",
            command,
            IntervalMs: 1,
            TimeoutMs: 20_000,
            Failures: 1,
            Successes: 1,
            StartupMs: 0
        );
        var target = new ProbeTarget(
            () => "127.0.0.1",
            new Dictionary<string, int>(),
            request.Environment,
            _lab.Folder,
            "/nowhere",
            null
        )
        {
            Driver = _lab.Driver,
        };
        runner.Watch(run, Make.Assignment(run.Instance, run.Generation, Make.Spec("core") with { Checks = [check] }), target);
        await DriverLab.Until("it is healthy", () => !transitions.IsEmpty);

        var frozen = await FreezeAsync(run, DriverLab.WaitTimeout);
        var before = CheckCount();
        await DriverLab.Until("checks fail", () => CheckCount() > before + 3);
        await frozen.ThawAsync();
        before = CheckCount();
        await DriverLab.Until("checks pass again", () => CheckCount() > before + 3);

        Assert.Equal([true], transitions.Select(transition => transition.Healthy));
    }

    private int CheckCount() => File.ReadAllBytes(Path.Combine(_lab.Folder, "looks")).Length;

    private Task<DriverInstance> StartAsync() => _lab.StartAsync(_lab.Shell("exec sleep 100"));

    private async Task<FrozenInstance> FreezeAsync(DriverInstance run, TimeSpan maxDuration)
    {
        var earliestEndMs = DriverLab.BootMs() + (long)maxDuration.TotalMilliseconds;
        var frozen = await _lab.Driver.FreezeAsync(run.Instance.Parent, maxDuration, CancellationToken.None);

        // On a busy machine, a short pause may be over before this thread continues.
        Assert.True(ProcessTable.IsStopped(run.Pid) || DriverLab.BootMs() >= earliestEndMs);
        return frozen!;
    }
}
