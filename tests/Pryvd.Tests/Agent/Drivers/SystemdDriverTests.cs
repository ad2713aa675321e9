using System.Diagnostics;
using System.Text;
using Pryvd.Agent.Drivers;
using Pryvd.Collecting;
using Pryvd.Guard.Units;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Drivers;

/// <summary>
/// Runs the driver contract against real systemd units, and tests behavior specific to units (R1, R8, R11, H4). tests/machines
/// runs these tests in a machine with systemd as PID 1.
/// </summary>
[Trait("Category", "Systemd")]
public sealed class SystemdDriverTests : DriverContract
{
    private SystemdLab Units => (SystemdLab)Lab;

    protected override DriverLab NewLab() => new SystemdLab();

    [Fact]
    public async Task A_unit_has_its_slice_its_limits_and_its_name()
    {
        var order = Lab.Shell("exec sleep 100") with { Limits = new ResourceLimits(1500, 64, 12), Stop = new StopPolicy("SIGQUIT", 7_000) };
        await Lab.StartAsync(order);

        string[] names = ["Slice", "MemoryMax", "CPUQuotaPerSecUSec", "TasksMax", "KillSignal", "TimeoutStopUSec", "Description", "ActiveState", "LogExtraFields"];
        string[] expected = [Units.Slice, "67108864", "1.500000s", "12", "3", "7s", $"core/0 (run {order.Run}) of pryvd", "active", "PRYVD_INSTANCE=core/0"];
        Assert.Equal(expected, names.Select(name => Units.Shown(order, name)));
    }

    [Fact]
    public async Task Its_environment_is_given_as_it_is_and_shown_to_nobody()
    {
        const string secret = "a \"b\" '$HOME' `c` \\d\ne %n #;=";
        var order = Lab.Shell("printf %s \"$SECRET\" > secret; echo >> secret; exec sleep 100");
        await Lab.StartAsync(order with { Environment = new Dictionary<string, string>(order.Environment) { ["SECRET"] = secret } });

        Assert.Equal(secret, await Lab.Written("secret"));
        Assert.DoesNotContain("$HOME", SystemdLab.Said("systemctl", "show", Units.UnitOf(order)), StringComparison.Ordinal);
        Assert.DoesNotContain("$HOME", SystemdLab.Said("systemctl", "cat", Units.UnitOf(order)), StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(Path.Combine(Lab.Folder, "guard", "units")));
    }

    /// <summary>
    /// The program detaches from its parent and is not a process group leader. Its children outlive it, as those of sshd or
    /// dockerd do.
    /// </summary>
    [Fact]
    public async Task A_unit_starts_and_stops_as_its_own_settings_say()
    {
        const string program = "setsid sleep 300 & echo $! > session; sh -c 'echo $$ > pid; exec sleep 200' & sleep 0.3";
        await File.WriteAllTextAsync(Path.Combine(Lab.Folder, "program"), program);
        var plain = Lab.Shell("setsid sh program &");
        var order = plain with
        {
            Unit =
            [
                "Type=forking", $"PIDFile={Lab.Folder}/pid", "KillMode=process", "ProtectSystem=strict",
                $"ExecStartPre=+/bin/sh -c 'sleep 0.2; echo \"$SAID\" > {Lab.Folder}/before'", $"ExecStopPost=/bin/sh -c 'echo \"$SAID\" > {Lab.Folder}/after'",
            ],
            Environment = new Dictionary<string, string>(plain.Environment) { ["SAID"] = "a b", ["PRYVD_DATA"] = Lab.Folder },
        };
        Assert.True((await Lab.StartAsync(order)).IsStarting);
        await DriverLab.Until("it runs", async () => await Lab.FindAsync(order) is { IsStarting: false });
        var (main, session) = (await Lab.PidWritten("pid"), await Lab.PidWritten("session"));

        Assert.Equal((main, "a b"), ((await Lab.FindAsync(order))!.Pid, await Lab.Written("before")));
        await Lab.StopAsync(order);
        Assert.Equal(RunEndCause.Stopped, (await Lab.EndOf(order)).Cause);
        Assert.Equal((false, true, "a b"), (DriverLab.IsAlive(main), DriverLab.IsAlive(session), await Lab.Written("after")));
        Assert.Empty(Directory.GetFiles(Path.Combine(Lab.Folder, "guard", "units")));

        // The surviving process does not block the next run, and the next run does not kill it.
        Assert.Null((await Lab.StartAsync(Lab.Shell("exec sleep 100"))).End);
        Assert.True(DriverLab.IsAlive(session));
        Process.GetProcessById(session).Kill();
    }

    /// <summary>Like the unit of postfix, this unit forks into the background without writing a PID file.</summary>
    [Fact]
    public async Task A_unit_without_a_known_main_process_runs_until_its_last_one_has_ended()
    {
        var order = Lab.Shell("sleep 200 & echo $! > one; sleep 201 & echo $! > two") with { Unit = ["Type=forking", "GuessMainPID=no"] };
        await Lab.StartAsync(order);
        await DriverLab.Until("it runs", async () => await Lab.FindAsync(order) is { IsStarting: false });
        var (one, two) = (await Lab.PidWritten("one"), await Lab.PidWritten("two"));

        Process.GetProcessById(one).Kill();
        await DriverLab.Until("the other stands for it", async () => await Lab.FindAsync(order) is { End: null } run && run.Pid == two);
        Process.GetProcessById(two).Kill();
        Assert.Equal(RunEndCause.Lost, (await Lab.EndOf(order)).Cause);
    }

    [Fact]
    public async Task A_unit_whose_first_command_fails_was_not_started_and_can_be_started_again()
    {
        var broken = Lab.Shell("exec sleep 100") with { Unit = ["ExecStartPre=/bin/false"] };
        await Lab.StartAsync(broken);
        Assert.Equal(RunEndCause.NotStarted, (await Lab.EndOf(broken)).Cause);
        Assert.Null((await Lab.StartAsync(Lab.Shell("exec sleep 100"))).End);
    }

    [Fact]
    public async Task What_is_not_limited_has_no_limit()
    {
        var order = Lab.Shell("exec sleep 100");
        await Lab.StartAsync(order);

        Assert.Equal(["infinity", "infinity"], new[] { "MemoryMax", "CPUQuotaPerSecUSec" }.Select(name => Units.Shown(order, name)));
    }

    [Fact]
    public async Task Arguments_reach_the_program_as_they_are()
    {
        string[] words = ["$HOME", "${OUT}", "%n", "a b", "\"'\\", "ü\n;", ""];
        var order = Lab.Shell("") with { Command = ["/bin/sh", "-c", "printf '%s|' \"$@\" > words; echo >> words", "sh", .. words] };
        await Lab.StartAsync(order);

        Assert.Equal(string.Join('|', words) + "|", await Lab.Written("words"));
    }

    [Theory]
    [InlineData("exit 0", 0, 0)]
    [InlineData("exit 3", 3, 0)]
    [InlineData("kill -USR1 $$", null, 10)]
    public async Task How_it_ended_is_known_to_a_guard_that_was_not_there(string end, int? exitCode, int signal)
    {
        var order = Lab.Shell($"while ! [ -e go ]; do sleep 0.02; done; {end}");
        var run = await Lab.StartAsync(order);
        await Units.KillGuardAsync();
        File.WriteAllText(Path.Combine(Lab.Folder, "go"), "");
        await DriverLab.Until("it has ended", () => !DriverLab.IsAlive(run.Pid));

        var known = await Lab.EndOf(order);
        Assert.Equal((RunEndCause.Exited, exitCode, signal), (known.Cause, known.ExitCode, known.Signal));
    }

    [Fact]
    public async Task When_the_guard_is_killed_a_leased_unit_ends_and_another_goes_on()
    {
        var leased = Lab.Shell("setsid sleep 100 & echo $! > child; wait", leaseEnd: DriverLab.BootMs() + 60_000);
        var free = Lab.Shell("exec sleep 100", new InstanceId("other", 0));
        var run = await Lab.StartAsync(leased);
        var freeRun = await Lab.StartAsync(free);
        var child = await Lab.PidWritten("child");
        await Lab.EndDaemonAsync();
        await Units.KillGuardAsync();
        await DriverLab.Until("all of the leased one is dead without any guard", () => !DriverLab.IsAlive(run.Pid) && !DriverLab.IsAlive(child));

        await Lab.RestartDaemonAsync();
        Assert.Equal((RunEndCause.Exited, 9), ((await Lab.EndOf(leased)).Cause, (await Lab.EndOf(leased)).Signal));
        Assert.Equal(freeRun, await Lab.FindAsync(free));
    }

    [Fact]
    public async Task A_lease_ends_all_processes_of_a_unit_while_systemd_does_not_answer()
    {
        using var bus = new HangingBus(Path.Combine(Lab.Folder, "bus"));
        await using var driver = DriverOn(bus);
        var end = DriverLab.BootMs() + 5_000;
        var run = await driver.StartAsync(Lab.Shell("setsid sleep 100 & echo $! > child; wait", leaseEnd: end), CancellationToken.None);
        var child = await Lab.PidWritten("child");
        bus.Hang();
        Assert.True(DriverLab.BootMs() < end && DriverLab.IsAlive(run.Pid) && DriverLab.IsAlive(child));

        await DriverLab.Until("all of it is dead", () => !DriverLab.IsAlive(run.Pid) && !DriverLab.IsAlive(child));
        Assert.InRange(DriverLab.BootMs() - end, 0, 2_000);
        bus.GoOn();
    }

    [Fact]
    public async Task A_unit_whose_start_systemd_does_not_confirm_is_ended_also_while_systemd_does_not_answer()
    {
        using var bus = new HangingBus(Path.Combine(Lab.Folder, "bus"));
        await using var driver = DriverOn(bus);
        bus.HangAfter("StartTransientUnit");
        await Assert.ThrowsAsync<DriverException>(() => driver.StartAsync(Lab.Shell("echo $$ > main; setsid sleep 100 & echo $! > child; wait"), CancellationToken.None));
        var (main, child) = (await Lab.PidWritten("main"), await Lab.PidWritten("child"));

        await DriverLab.Until("all of it is dead", () => !DriverLab.IsAlive(main) && !DriverLab.IsAlive(child));
        bus.GoOn();
    }

    /// <summary>Starts the lab's first guard, which talks to systemd over the given bus.</summary>
    private GuardDriver DriverOn(HangingBus bus) => new(Lab.Folder, ["/usr/bin/env", $"DBUS_SYSTEM_BUS_ADDRESS=unix:path={bus.Path}", GuardLab.Program]);

    [Fact]
    public async Task A_guard_that_comes_back_stops_and_fences_what_it_found()
    {
        var order = Lab.Shell("trap '' TERM; echo ready > ready; while :; do sleep 0.02; done");
        await Lab.StartAsync(order);
        await Lab.Written("ready");
        await Units.KillGuardAsync();
        await Lab.StopAsync(order, graceMs: 200);

        var end = await Lab.EndOf(order);
        Assert.Equal((RunEndCause.Stopped, 9), (end.Cause, end.Signal));
    }

    [Fact]
    public async Task A_unit_that_somebody_stops_by_hand_has_ended_and_can_be_started_again()
    {
        var order = Lab.Shell("exec sleep 100");
        await Lab.StartAsync(order);
        SystemdLab.Said("systemctl", "stop", Units.UnitOf(order));

        Assert.Equal(RunEndCause.Lost, (await Lab.EndOf(order)).Cause);
        Assert.Null((await Lab.StartAsync(Lab.Shell("exec sleep 100"))).End);
    }

    [Fact]
    public async Task Runs_follow_each_other_without_a_pause()
    {
        foreach (var script in Enumerable.Repeat<string[]>(["exit 0", "exit 1", "kill -9 $$", "sleep 100 & exit 0"], 3).SelectMany(s => s))
        {
            var order = Lab.Shell(script);
            await Lab.StartAsync(order);
            await Lab.EndOf(order);
        }
    }

    [Fact]
    public async Task A_unit_of_somebody_else_under_its_name_is_left_alone()
    {
        var order = Lab.Shell("exec sleep 100");
        await Lab.Driver.ListAsync(CancellationToken.None);
        SystemdLab.Said("systemd-run", "-q", "--unit", Units.UnitOf(order), "sleep", "100");

        var refusal = await Assert.ThrowsAsync<DriverException>(() => Lab.StartAsync(order));
        Assert.Contains($"systemctl stop {Units.UnitOf(order)}", refusal.Message, StringComparison.Ordinal);
        Assert.Equal("active", Units.Shown(order, "ActiveState"));
        SystemdLab.Said("systemctl", "stop", Units.UnitOf(order));
        Assert.Null((await Lab.StartAsync(Lab.Shell("exec sleep 100"))).End);
    }

    [Fact]
    public async Task A_unit_of_its_own_that_it_does_not_know_is_ended_before_the_next_run()
    {
        var order = Lab.Shell("exec sleep 100");
        await Lab.Driver.ListAsync(CancellationToken.None);
        SystemdLab.Said("systemd-run", "-q", "--unit", Units.UnitOf(order), "--slice", Units.Slice, "sh", "-c", $"trap '' TERM; echo $$$$ > {Lab.Folder}/pid; while :; do sleep 1; done");
        var orphan = await Lab.PidWritten("pid");

        Assert.Null((await Lab.StartAsync(order)).End);
        Assert.False(DriverLab.IsAlive(orphan));
    }

    [Fact]
    public async Task A_unit_is_what_it_was_when_systemd_has_read_all_units_again()
    {
        var order = Lab.Shell("while ! [ -e go ]; do sleep 0.02; done; exit 5");
        await Lab.StartAsync(order with { Limits = new ResourceLimits(0, 64, 0) });
        SystemdLab.Said("systemctl", "daemon-reload");

        Assert.Equal(["loaded", Units.Slice, "67108864"], new[] { "LoadState", "Slice", "MemoryMax" }.Select(name => Units.Shown(order, name)));
        File.WriteAllText(Path.Combine(Lab.Folder, "go"), "");
        Assert.Equal(5, (await Lab.EndOf(order)).ExitCode);

        var next = Lab.Shell("exec sleep 100");
        var run = await Lab.StartAsync(next);
        SystemdLab.Said("systemctl", "daemon-reload");
        SystemdLab.Said("systemctl", "stop", Units.Slice);
        Assert.False(DriverLab.IsAlive(run.Pid));
    }

    [Fact]
    public async Task Its_output_is_read_from_the_journal_and_followed()
    {
        var order = Lab.Shell("i=0; while [ $i -lt 300 ]; do echo out $i; i=$((i+1)); done; echo err >&2; printf 'a\\377b\\n'; echo said > said; while ! [ -e go ]; do sleep 0.02; done; echo last");
        await Lab.StartAsync(order);
        await Lab.Written("said");
        await DriverLab.Until("all is there", async () => (await ReadAsync(order, 0)).Count == 302);
        var lines = await ReadAsync(order, 0);
        Assert.Equal(["out 0", "out 299", "err"], new[] { 0, 299, 300 }.Select(i => Encoding.UTF8.GetString(lines[i])));
        Assert.Equal([(byte)'a', 0xff, (byte)'b'], lines[301]);
        Assert.Equal(2, (await ReadAsync(order, 2)).Count);

        using var patience = new CancellationTokenSource(DriverLab.Patience);
        var followed = new List<string>();
        await foreach (var batch in Units.Journal(order).ReadAsync(1, follow: true, after: "", patience.Token))
        {
            followed.AddRange(batch.Lines.Select(l => l.Text.ToString(Encoding.Latin1)));
            File.WriteAllText(Path.Combine(Lab.Folder, "go"), "");
            if (followed.Count == 2)
            {
                break;
            }
        }

        Assert.Equal("last", followed[1]);
    }

    private async Task<List<byte[]>> ReadAsync(StartOrder order, int tail)
    {
        var lines = new List<byte[]>();
        await foreach (var batch in Units.Journal(order).ReadAsync(tail, follow: false, after: "", CancellationToken.None))
        {
            lines.AddRange(batch.Lines.Select(l => l.Text.ToByteArray()));
        }

        return lines;
    }

    [Fact]
    public async Task A_line_that_no_collector_takes_does_not_hold_up_the_next()
    {
        // journald can only determine the unit of a process that is still running.
        const string longLine = """perl -MSocket -e 'socket(S, PF_UNIX, SOCK_DGRAM, 0); send(S, "MESSAGE=" . "x" x 100000 . "\n", 0, sockaddr_un("/run/systemd/journal/socket")); sleep 100'""";
        var order = Lab.Shell($"echo first; {longLine} & while ! [ -e go ]; do sleep 0.02; done; echo last; wait");
        await Lab.StartAsync(order);
        await DriverLab.Until("the long line is there", () => Lab.Output(order).Length == 2);
        File.WriteAllText(Path.Combine(Lab.Folder, "go"), "");

        var backlog = new UnitBacklog(UnitNames.Of(Units.GuardFolder));
        var sent = new List<string>();
        await DriverLab.Until("all is sent", () =>
        {
            if (backlog.Next(new byte[64 << 10]) is { } batch)
            {
                backlog.Position = batch.After;
                sent.AddRange(batch.Lines.Select(line => line.Text.ToStringUtf8()));
            }

            return sent.Contains("last");
        });
        Assert.Equal(["first", "(line too", "last"], sent.Select(text => text[..Math.Min(text.Length, 9)]));
    }
}
