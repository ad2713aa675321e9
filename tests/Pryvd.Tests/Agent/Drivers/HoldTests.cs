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
public sealed class HoldTests : IAsyncLifetime
{
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(200);

    private readonly GuardLab _lab = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _lab.DisposeAsync();

    [Fact]
    public async Task It_goes_on_when_its_time_is_over_and_the_holder_learns_that()
    {
        var run = await StartAsync();
        var held = await HoldAsync(run, Short);
        await DriverLab.Until("the process resumes", () => !ProcessTable.StandsStill(run.Pid));

        Assert.Contains("its limit of 200 ms", (await held.LetGoAsync()).Broken, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_second_hold_waits_until_the_first_has_ended()
    {
        var run = await StartAsync();
        await HoldAsync(run, Short);

        var second = await HoldAsync(run, DriverLab.Patience);

        Assert.Null((await second.LetGoAsync()).Broken);
    }

    [Fact]
    public async Task It_goes_on_when_the_holder_dies()
    {
        var run = await StartAsync();
        await HoldAsync(run, DriverLab.Patience);
        await _lab.EndDaemonAsync();

        await DriverLab.Until("the process resumes", () => !ProcessTable.StandsStill(run.Pid));
    }

    [Fact]
    public async Task It_goes_on_when_the_guard_is_killed_and_no_other_comes()
    {
        var run = await StartAsync();
        var held = await HoldAsync(run, DriverLab.Patience);
        await _lab.KillGuardAsync();

        await DriverLab.Until("the process resumes", () => !ProcessTable.StandsStill(run.Pid));
        Assert.Contains("it is unknown whether", (await held.LetGoAsync()).Broken, StringComparison.Ordinal);
    }

    [Fact]
    public async Task It_goes_on_with_the_next_guard_when_all_were_killed_that_could_let_it_go()
    {
        var run = await StartAsync();
        await HoldAsync(run, DriverLab.Patience);
        var will = ProcessTable.All().Single(process => process.Facts.Parent == _lab.GuardPid && File.ReadAllText($"/proc/{process.Pid}/cmdline").Contains("pryvd-guard-hold", StringComparison.Ordinal)).Pid;
        DriverLab.Signal(will, PosixSignals.Kill);
        await _lab.KillGuardAsync();
        Assert.True(ProcessTable.StandsStill(run.Pid));

        await _lab.RestartDaemonAsync();
        await _lab.Driver.ListAsync(CancellationToken.None);
        await DriverLab.Until("the process resumes", () => !ProcessTable.StandsStill(run.Pid));
        Assert.Empty(_lab.GuardFolder.HeldFiles());
    }

    [Fact]
    public async Task A_stop_lets_it_go_so_that_it_hears_of_it()
    {
        var order = _lab.Shell("trap 'exit 3' TERM; echo ready > ready; while :; do sleep 0.02; done");
        var run = await _lab.StartAsync(order);
        await _lab.Written("ready");
        var held = await HoldAsync(run, DriverLab.Patience);
        await _lab.StopAsync(order);

        Assert.Equal(3, (await _lab.EndOf(order)).ExitCode);
        Assert.Contains("told to stop", (await held.LetGoAsync()).Broken, StringComparison.Ordinal);
    }

    [Fact]
    public async Task All_parts_of_an_instance_stand_still_together_and_others_go_on()
    {
        var runs = new List<DriverInstance>();
        foreach (var part in (string[])["db", "web"])
        {
            runs.Add(await _lab.StartAsync(_lab.Shell("exec sleep 100", new InstanceId("shop", 0) { Part = part })));
        }

        var other = await _lab.StartAsync(_lab.Shell("exec sleep 100", new InstanceId("shop", 1)));
        var held = await HoldAsync(runs[0], DriverLab.Patience);

        Assert.All(runs, run => Assert.True(ProcessTable.StandsStill(run.Pid)));
        Assert.False(ProcessTable.StandsStill(other.Pid));
        await held.LetGoAsync();
    }

    /// <summary>
    /// A parent waits indefinitely for a child that it started with vfork if the child is stopped before its exec.
    /// </summary>
    [Fact]
    public async Task One_that_starts_programs_all_the_time_stands_still_soon()
    {
        var run = await _lab.StartAsync(_lab.Shell("exec python3 -c 'import subprocess\nwhile True: subprocess.run([\"/bin/true\"], close_fds=False)'"));
        for (var round = 0; round < 50; round++)
        {
            Assert.Null((await (await HoldAsync(run, DriverLab.Patience)).LetGoAsync()).Broken);
        }
    }

    [Fact]
    public async Task A_check_that_it_could_not_answer_does_not_count()
    {
        var turns = new System.Collections.Concurrent.ConcurrentQueue<AgentEvent.CheckTurned>();
        await using var runner = new CheckRunner(
            turned =>
            {
                turns.Enqueue(turned);
                return ValueTask.CompletedTask;
            },
            BootClock.NowMs);
        var order = _lab.Shell("while :; do touch alive; sleep 0.01; done");
        var run = await _lab.StartAsync(order);
        string[] looks = ["/bin/sh", "-c", "echo >> looks; rm alive; for i in 1 2 3 4 5 6 7 8 9 10; do [ -e alive ] && exit 0; sleep 0.02; done; exit 1"];
        var check = new CheckSpec("up", CheckKind.Command, "", "", looks, IntervalMs: 1, TimeoutMs: 20_000, Failures: 1, Successes: 1, StartupMs: 0);
        var target = new ProbeTarget(() => "127.0.0.1", new Dictionary<string, int>(), order.Environment, _lab.Folder, "/nowhere", null) { Driver = _lab.Driver };
        runner.Watch(run, Make.Assignment(run.Instance, run.Generation, Make.Spec("core") with { Checks = [check] }), target);
        await DriverLab.Until("it is healthy", () => !turns.IsEmpty);

        var held = await HoldAsync(run, DriverLab.Patience);
        var before = Looks();
        await DriverLab.Until("checks fail", () => Looks() > before + 3);
        await held.LetGoAsync();
        before = Looks();
        await DriverLab.Until("checks pass again", () => Looks() > before + 3);

        Assert.Equal([true], turns.Select(turned => turned.Healthy));
    }

    private int Looks() => File.ReadAllBytes(Path.Combine(_lab.Folder, "looks")).Length;

    private Task<DriverInstance> StartAsync() => _lab.StartAsync(_lab.Shell("exec sleep 100"));

    private async Task<HeldInstance> HoldAsync(DriverInstance run, TimeSpan longest)
    {
        var held = await _lab.Driver.HoldAsync(run.Instance.Whole, longest, CancellationToken.None);
        Assert.True(ProcessTable.StandsStill(run.Pid));
        return held!;
    }
}
