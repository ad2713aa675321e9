using Pryvd.Agent.Drivers;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Drivers;

/// <summary>Behavior that every driver must have, tested with real processes (R1, R8, H4).</summary>
public abstract class RunContract : IAsyncLifetime
{
    private static readonly InstanceId _other = new("other", 3);

    private DriverLab? _lab;

    protected DriverLab Lab => _lab!;

    protected abstract DriverLab NewLab();

    public Task InitializeAsync()
    {
        _lab = NewLab();
        return Task.CompletedTask;
    }

    public async Task DisposeAsync() => await Lab.DisposeAsync();

    [Fact]
    public async Task Starts_the_requested_run_and_lists_it()
    {
        var request = Lab.Shell("echo $$ > pid; exec sleep 100");
        var started = await Lab.StartAsync(request);

        Assert.Equal(started, await Lab.FindAsync(request));
        Assert.Equal(
            (request.Generation, request.SpecVersion, request.Restart),
            (started.Generation, started.SpecVersion, started.Restart)
        );
        Assert.Null(started.End);
        Assert.Equal(await Lab.PidWritten("pid"), started.Pid);
        Assert.InRange(started.StartedBootMs, DriverLab.BootMs() - 30_000, DriverLab.BootMs());
    }

    [Fact]
    public async Task A_repeated_start_request_starts_nothing()
    {
        var request = Lab.Shell("echo started >> starts; exec sleep 100");
        var first = await Lab.StartAsync(request);
        var again = await Lab.StartAsync(request);

        Assert.Equal(first, again);
        Assert.Equal("started", await Lab.Written("starts"));
    }

    [Fact]
    public async Task A_second_run_of_a_running_instance_is_rejected()
    {
        var first = Lab.Shell("exec sleep 100");
        var second = Lab.Shell("exec sleep 100");
        await Lab.StartAsync(first);

        await Assert.ThrowsAsync<DriverException>(() => Lab.StartAsync(second));
        Assert.Null(await Lab.FindAsync(second));
        Assert.Null((await Lab.FindAsync(first))!.End);
    }

    [Fact]
    public async Task A_run_older_than_a_known_run_is_rejected()
    {
        var older = Lab.Shell("exec sleep 100");
        var newer = Lab.Shell("exit 0");
        await Lab.StartAsync(newer);
        await Lab.EndOf(newer);

        await Assert.ThrowsAsync<DriverException>(() => Lab.StartAsync(older));
    }

    [Fact]
    public async Task Two_instances_run_side_by_side()
    {
        var one = Lab.Shell("exec sleep 100");
        var two = Lab.Shell("exec sleep 100", _other);
        await Lab.StartAsync(one);
        await Lab.StartAsync(two);

        Assert.Equal(2, (await Lab.Driver.ListAsync(CancellationToken.None)).Count(i => i.End is null));
    }

    [RootFact]
    public async Task Runs_as_the_requested_user()
    {
        var request = Lab.Shell("id -un; id -gn; test -w /etc/passwd || echo may not");
        await Lab.StartAsync(request with { User = "nobody", WorkingDirectory = "/" });
        var end = await Lab.EndOf(request);

        Assert.Equal(0, end.ExitCode);
        await DriverLab.Until("the output is there", () => Lab.Output(request).Length == 3);
        Assert.Equal(["nobody", "nogroup", "may not"], Lab.Output(request));
    }

    [Theory]
    [InlineData("exit 0", 0)]
    [InlineData("exit 42", 42)]
    [InlineData("exit 127", 127)]
    public async Task The_exit_code_is_reported(string script, int exitCode)
    {
        var request = Lab.Shell(script);
        await Lab.StartAsync(request);
        var end = await Lab.EndOf(request);

        Assert.Equal((RunEndCause.Exited, exitCode, 0), (end.Cause, end.ExitCode, end.Signal));
    }

    [Fact]
    public async Task The_output_shows_where_the_next_run_begins()
    {
        string[] output = [];
        foreach (
            var (script, written) in ((string, string)[])
                [("echo one; exit 1", "one"), ("exit 1", "one"), ("echo two; exit 1", "two")]
        )
        {
            var request = Lab.Shell(script);
            await Lab.StartAsync(request);
            await Lab.EndOf(request);

            // journald assigns a line to a run only when it processes the line, so wait for that before starting the next run.
            await DriverLab.Until($"'{written}' is in the output", () => (output = Lab.Output(request)).Contains(written));
        }

        Assert.Equal(["one", LogNotices.StartsAgain, "two"], output.Distinct());
    }

    [Fact]
    public async Task The_exit_status_is_kept_until_the_run_is_forgotten()
    {
        var request = Lab.Shell("exit 3");
        await Lab.StartAsync(request);
        await Lab.EndOf(request);
        await Lab.RestartDaemonAsync();
        Assert.Equal(3, (await Lab.EndOf(request)).ExitCode);

        await Lab.Driver.ForgetAsync(request.Instance, request.Run, CancellationToken.None);
        await Lab.Driver.ForgetAsync(request.Instance, request.Run, CancellationToken.None);
        Assert.Null(await Lab.FindAsync(request));
    }

    [Fact]
    public async Task An_active_run_cannot_be_forgotten()
    {
        var request = Lab.Shell("exec sleep 100");
        await Lab.StartAsync(request);

        await Assert.ThrowsAsync<DriverException>(() =>
            Lab.Driver.ForgetAsync(request.Instance, request.Run, CancellationToken.None)
        );
        Assert.NotNull(await Lab.FindAsync(request));
    }

    [Fact]
    public async Task A_watch_reports_exits_from_before_and_after_it_started()
    {
        var before = Lab.Shell("exit 5");
        var after = Lab.Shell("while ! [ -e go ]; do sleep 0.02; done; exit 6", _other);
        await Lab.StartAsync(before);
        await Lab.StartAsync(after);
        await Lab.EndOf(before);

        using var timeout = new CancellationTokenSource(DriverLab.WaitTimeout);
        var codes = new List<int?>();
        await foreach (var ended in Lab.Driver.WatchAsync(timeout.Token))
        {
            if (ended.End is null)
            {
                continue;
            }

            codes.Add(ended.End.ExitCode);
            File.WriteAllText(Path.Combine(Lab.Folder, "go"), "");
            if (codes.Count == 2)
            {
                break;
            }
        }

        Assert.Equal([5, 6], codes);
    }

    [Fact]
    public async Task A_stop_sends_the_requested_signal()
    {
        var request = Lab.Shell("trap 'echo asked; exit 9' INT; echo ready > ready; while :; do sleep 0.02; done");
        await Lab.StartAsync(request);
        await Lab.Written("ready");
        await Lab.StopAsync(request, signal: "SIGINT");
        await Lab.StopAsync(request, signal: "SIGINT");
        var end = await Lab.EndOf(request);

        Assert.Equal((RunEndCause.Stopped, 9), (end.Cause, end.ExitCode));
        await Lab.StopAsync(request);
    }

    [Fact]
    public async Task A_repeated_stop_sends_its_signal_once()
    {
        var request = Lab.Shell(
            "trap 'echo asked >> asked' INT; trap 'exit 3' TERM; echo ready > ready; while :; do sleep 0.02; done"
        );
        await Lab.StartAsync(request);
        await Lab.Written("ready");
        await Lab.StopAsync(request, signal: "SIGINT");
        await Lab.Written("asked");
        await Lab.StopAsync(request, signal: "SIGINT");
        await Lab.StopAsync(request, signal: "SIGTERM");

        Assert.Equal(3, (await Lab.EndOf(request)).ExitCode);
        Assert.Equal("asked", await Lab.Written("asked"));
    }

    [Fact]
    public async Task After_the_grace_period_the_whole_process_group_is_killed()
    {
        var request = Lab.Shell(
            "trap '' TERM; (trap '' TERM; while :; do sleep 1; done) & echo $! > child; echo $$ > pid; while :; do sleep 1; done"
        );
        await Lab.StartAsync(request);
        var child = await Lab.PidWritten("child");
        await Lab.PidWritten("pid");
        var stopRequestedMs = DriverLab.BootMs();
        await Lab.StopAsync(request, graceMs: 300);
        var end = await Lab.EndOf(request);

        Assert.Equal((RunEndCause.Stopped, 9), (end.Cause, end.Signal));
        Assert.True(
            end.EndedBootMs >= stopRequestedMs + 300,
            $"it was killed after {end.EndedBootMs - stopRequestedMs} ms of 300"
        );
        await DriverLab.Until("the child is dead", () => !DriverLab.IsAlive(child));
    }

    [Fact]
    public async Task When_the_main_process_exits_its_descendants_are_killed()
    {
        var request = Lab.Shell(
            "sleep 100 & echo $! > child; setsid sleep 100 & echo $! > stray; while ! [ -e seen ]; do sleep 0.02; done; exit 0"
        );
        await Lab.StartAsync(request);
        var child = await Lab.PidWritten("child");
        var stray = await Lab.PidWritten("stray");
        await File.WriteAllTextAsync(Path.Combine(Lab.Folder, "seen"), "");
        await Lab.EndOf(request);

        await DriverLab.Until("the child is dead", () => !DriverLab.IsAlive(child));
        await DriverLab.Until("what left the group is dead", () => !DriverLab.IsAlive(stray));
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task An_expired_lease_fences_the_run_without_a_daemon()
    {
        await StartGuardAsync();
        var request = Lab.Shell(
            "trap '' TERM; sleep 100 & echo $! > child; echo $$ > pid; wait",
            leaseEnd: DriverLab.BootMs() + Lab.ShortLeaseMs
        );
        var started = await Lab.StartAsync(request);
        var child = await Lab.PidWritten("child");

        // A thread of its own takes the time, because other tests can delay a continuation for seconds.
        var fenced = Task.Factory.StartNew(
            () =>
            {
                Assert.True(
                    SpinWait.SpinUntil(() => !DriverLab.IsAlive(started.Pid) && !DriverLab.IsAlive(child), DriverLab.WaitTimeout)
                );
                return DriverLab.BootMs();
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        await Lab.EndDaemonAsync();

        Assert.InRange(await fenced - request.LeaseEndBootMs!.Value, 0, 500);
        await Lab.RestartDaemonAsync();
        Assert.Equal((RunEndCause.Fenced, 9), ((await Lab.EndOf(request)).Cause, (await Lab.EndOf(request)).Signal));
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task Setting_a_lease_extends_it_but_never_shortens_it()
    {
        await StartGuardAsync();
        var first = DriverLab.BootMs() + Lab.ShortLeaseMs + 1000;
        var request = Lab.Shell("exec sleep 100", leaseEnd: first);
        await Lab.StartAsync(request);
        var longer = first + 500;
        await Lab.Driver.SetLeaseAsync(request.Instance, request.Run, longer, CancellationToken.None);
        await Lab.Driver.SetLeaseAsync(request.Instance, request.Run, longer - 1000, CancellationToken.None);
        Assert.Equal(longer, (await Lab.FindAsync(request))!.LeaseEndBootMs);
        var end = await Lab.EndOf(request);

        Assert.Equal(RunEndCause.Fenced, end.Cause);
        Assert.InRange(end.EndedBootMs - longer, 0, 500);
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_lease_can_be_shortened_explicitly_and_expires_at_the_new_time()
    {
        var request = Lab.Shell(
            "trap '' TERM; sleep 100 & echo $! > child; echo $$ > pid; wait",
            leaseEnd: DriverLab.BootMs() + 60_000
        );
        await Lab.StartAsync(request);
        var child = await Lab.PidWritten("child");
        await Lab.RestartDaemonAsync();
        var nearer = DriverLab.BootMs() + 3_000;
        await Lab.Driver.ShortenLeaseAsync(request.Instance, request.Run, nearer, CancellationToken.None);
        Assert.Equal(nearer, (await Lab.FindAsync(request))!.LeaseEndBootMs);
        var end = await Lab.EndOf(request);

        Assert.Equal(RunEndCause.Fenced, end.Cause);
        Assert.InRange(end.EndedBootMs - nearer, 0, 500);
        await DriverLab.Until("the child is dead", () => !DriverLab.IsAlive(child));
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_long_lease_ends_with_the_stop_signal()
    {
        await StartGuardAsync();
        var request = Lab.Shell("trap 'exit 7' TERM; sleep 100 & wait", leaseEnd: DriverLab.BootMs() + 15_000);
        await Lab.StartAsync(request);
        var end = await Lab.EndOf(request);

        Assert.Equal((RunEndCause.Fenced, 7), (end.Cause, end.ExitCode));
        Assert.InRange(request.LeaseEndBootMs!.Value - end.EndedBootMs, 0, 15_000 / 4);
    }

    [Fact]
    public async Task A_start_with_an_expired_lease_is_rejected() =>
        await Assert.ThrowsAsync<DriverException>(() =>
            Lab.StartAsync(Lab.Shell("exec sleep 100", leaseEnd: DriverLab.BootMs() - 1))
        );

    [Fact]
    public async Task All_processes_of_an_instance_stay_frozen_until_they_are_thawed()
    {
        // The stray writer outlives the test. It must end with its file, and not create it again while the folder is deleted.
        const string write = "while [ -e $1 ]; do echo x; sleep 0.005; done >> $1";
        var request = Lab.Shell($"sh -c '{write}' sh child & env -i PATH=$PATH setsid sh -c '{write}' sh stray & wait");
        await Lab.StartAsync(request);
        await Lab.StartAsync(Lab.Shell($"set -- other; {write}", _other));
        await GrowsAsync("child", "stray", "other");

        var frozen = (await Lab.Driver.FreezeAsync(request.Instance, DriverLab.WaitTimeout, CancellationToken.None))!;
        var before = (SizeOf("child"), SizeOf("stray"));
        await GrowsAsync("other");
        Assert.Equal(before, (SizeOf("child"), SizeOf("stray")));
        var time = await frozen.ThawAsync();

        Assert.Null(time.Error);
        Assert.True(time.Time > TimeSpan.Zero);
        await GrowsAsync("child", "stray");
    }

    [Fact]
    public async Task A_daemon_that_restarts_loses_nothing()
    {
        const string script = "i=0; while [ $i -lt 200 ]; do echo line $i; i=$((i+1)); sleep 0.005; done; exit 7";
        var request = Lab.Shell(script);
        var started = await Lab.StartAsync(request);
        for (var restart = 0; restart < 5; restart++)
        {
            await Lab.RestartDaemonAsync();
            Assert.Equal(started.Pid, (await Lab.FindAsync(request))!.Pid);
        }

        Assert.Equal(7, (await Lab.EndOf(request)).ExitCode);
        await DriverLab.Until("all output is there", () => Lab.Output(request).Length == 200);
        Assert.Equal(Enumerable.Range(0, 200).Select(i => $"line {i}"), Lab.Output(request));
    }

    /// <summary>Starts the guard process in advance, so that its start does not use up a short lease.</summary>
    private async Task StartGuardAsync() => await Lab.Driver.ListAsync(CancellationToken.None);

    private async Task GrowsAsync(params string[] files)
    {
        foreach (var file in files)
        {
            var before = SizeOf(file);
            await DriverLab.Until($"{file} grows", () => SizeOf(file) > before + 20);
        }
    }

    private long SizeOf(string file) =>
        new FileInfo(Path.Combine(Lab.Folder, file)) is { Exists: true, Length: var length } ? length : 0;
}
