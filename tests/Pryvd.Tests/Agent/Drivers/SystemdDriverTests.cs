using System.Diagnostics;
using System.Text;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Units;
using Pryvd.LogCollection;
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
        var request = Lab.Shell("exec sleep 100") with
        {
            Limits = new ResourceLimits(1500, 64, 12),
            Stop = new StopPolicy("SIGQUIT", 7_000),
        };
        await Lab.StartAsync(request);

        string[] names =
        [
            "Slice",
            "MemoryMax",
            "CPUQuotaPerSecUSec",
            "TasksMax",
            "KillSignal",
            "TimeoutStopUSec",
            "Description",
            "ActiveState",
            "LogExtraFields",
        ];
        string[] expected =
        [
            Units.Slice,
            "67108864",
            "1.500000s",
            "12",
            "3",
            "7s",
            $"core/0 (run {request.Run}) of pryvd",
            "active",
            "PRYVD_INSTANCE=core/0",
        ];
        Assert.Equal(expected, names.Select(name => Units.ShowProperty(request, name)));
    }

    [Fact]
    public async Task The_environment_is_passed_unchanged_and_hidden_from_systemctl()
    {
        const string secret = "a \"b\" '$HOME' `c` \\d\ne %n #;=";
        var request = Lab.Shell("printf %s \"$SECRET\" > secret; echo >> secret; exec sleep 100");
        await Lab.StartAsync(
            request with
            {
                Environment = new Dictionary<string, string>(request.Environment) { ["SECRET"] = secret },
            }
        );

        Assert.Equal(secret, await Lab.Written("secret"));
        Assert.DoesNotContain(
            "$HOME",
            SystemdLab.RunCommand("systemctl", "show", Units.UnitOf(request)),
            StringComparison.Ordinal
        );
        Assert.DoesNotContain(
            "$HOME",
            SystemdLab.RunCommand("systemctl", "cat", Units.UnitOf(request)),
            StringComparison.Ordinal
        );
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
        var request = plain with
        {
            Unit =
            [
                "Type=forking",
                $"PIDFile={Lab.Folder}/pid",
                "KillMode=process",
                "ProtectSystem=strict",
                $"ExecStartPre=+/bin/sh -c 'sleep 0.2; echo \"$SAID\" > {Lab.Folder}/before'",
                $"ExecStopPost=/bin/sh -c 'echo \"$SAID\" > {Lab.Folder}/after'",
            ],
            Environment = new Dictionary<string, string>(plain.Environment) { ["SAID"] = "a b", ["PRYVD_DATA"] = Lab.Folder },
        };
        Assert.True((await Lab.StartAsync(request)).IsStarting);
        await DriverLab.Until("it runs", async () => await Lab.FindAsync(request) is { IsStarting: false });
        var (main, session) = (await Lab.PidWritten("pid"), await Lab.PidWritten("session"));

        Assert.Equal((main, "a b"), ((await Lab.FindAsync(request))!.Pid, await Lab.Written("before")));
        await Lab.StopAsync(request);
        Assert.Equal(RunEndCause.Stopped, (await Lab.EndOf(request)).Cause);
        Assert.Equal((false, true, "a b"), (DriverLab.IsAlive(main), DriverLab.IsAlive(session), await Lab.Written("after")));
        Assert.Empty(Directory.GetFiles(Path.Combine(Lab.Folder, "guard", "units")));

        // The surviving process does not block the next run, and the next run does not kill it.
        Assert.Null((await Lab.StartAsync(Lab.Shell("exec sleep 100"))).End);
        Assert.True(DriverLab.IsAlive(session));
        Process.GetProcessById(session).Kill();
    }

    /// <summary>Like the unit of postfix, this unit forks into the background without writing a PID file.</summary>
    [Fact]
    public async Task A_unit_without_a_known_main_process_runs_until_its_last_process_exits()
    {
        var request = Lab.Shell("sleep 200 & echo $! > one; sleep 201 & echo $! > two") with
        {
            Unit = ["Type=forking", "GuessMainPID=no"],
        };
        await Lab.StartAsync(request);
        await DriverLab.Until("it runs", async () => await Lab.FindAsync(request) is { IsStarting: false });
        var (one, two) = (await Lab.PidWritten("one"), await Lab.PidWritten("two"));

        Process.GetProcessById(one).Kill();
        await DriverLab.Until("the other stands for it", async () =>
            await Lab.FindAsync(request) is { End: null } run && run.Pid == two
        );
        Process.GetProcessById(two).Kill();
        Assert.Equal(RunEndCause.Lost, (await Lab.EndOf(request)).Cause);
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
    public async Task A_unit_has_no_limits_by_default()
    {
        var request = Lab.Shell("exec sleep 100");
        await Lab.StartAsync(request);

        Assert.Equal(
            ["infinity", "infinity"],
            new[] { "MemoryMax", "CPUQuotaPerSecUSec" }.Select(name => Units.ShowProperty(request, name))
        );
    }

    [Fact]
    public async Task Arguments_reach_the_program_as_they_are()
    {
        string[] arguments = ["$HOME", "${OUT}", "%n", "a b", "\"'\\", "ü\n;", ""];
        var request = Lab.Shell("") with
        {
            Command = ["/bin/sh", "-c", "printf '%s|' \"$@\" > words; echo >> words", "sh", .. arguments],
        };
        await Lab.StartAsync(request);

        Assert.Equal(string.Join('|', arguments) + "|", await Lab.Written("words"));
    }

    [Theory]
    [InlineData("exit 0", 0, 0)]
    [InlineData("exit 3", 3, 0)]
    [InlineData("kill -USR1 $$", null, 10)]
    public async Task A_restarted_guard_knows_how_a_unit_exited_while_it_was_down(string end, int? exitCode, int signal)
    {
        var request = Lab.Shell($"while ! [ -e go ]; do sleep 0.02; done; {end}");
        var run = await Lab.StartAsync(request);
        await Units.KillGuardAsync();
        File.WriteAllText(Path.Combine(Lab.Folder, "go"), "");
        await DriverLab.Until("it has ended", () => !DriverLab.IsAlive(run.Pid));

        var known = await Lab.EndOf(request);
        Assert.Equal((RunEndCause.Exited, exitCode, signal), (known.Cause, known.ExitCode, known.Signal));
    }

    [Fact]
    public async Task When_the_guard_is_killed_a_leased_unit_stops_and_an_unleased_one_keeps_running()
    {
        var leased = Lab.Shell("setsid sleep 100 & echo $! > child; wait", leaseEnd: DriverLab.BootMs() + 60_000);
        var free = Lab.Shell("exec sleep 100", new InstanceId("other", 0));
        var run = await Lab.StartAsync(leased);
        var freeRun = await Lab.StartAsync(free);
        var child = await Lab.PidWritten("child");
        await Lab.EndDaemonAsync();
        await Units.KillGuardAsync();
        await DriverLab.Until("all of the leased one is dead without any guard", () =>
            !DriverLab.IsAlive(run.Pid) && !DriverLab.IsAlive(child)
        );

        await Lab.RestartDaemonAsync();
        Assert.Equal((RunEndCause.Exited, 9), ((await Lab.EndOf(leased)).Cause, (await Lab.EndOf(leased)).Signal));
        Assert.Equal(freeRun, await Lab.FindAsync(free));
    }

    [Fact]
    public async Task An_expired_lease_kills_all_processes_of_a_unit_while_systemd_hangs()
    {
        using var bus = new HangingBus(Path.Combine(Lab.Folder, "bus"));
        await using var driver = DriverOn(bus);
        var end = DriverLab.BootMs() + 5_000;
        var run = await driver.StartAsync(
            Lab.Shell("setsid sleep 100 & echo $! > child; wait", leaseEnd: end),
            CancellationToken.None
        );
        var child = await Lab.PidWritten("child");
        bus.Hang();
        Assert.True(DriverLab.BootMs() < end && DriverLab.IsAlive(run.Pid) && DriverLab.IsAlive(child));

        await DriverLab.Until("all of it is dead", () => !DriverLab.IsAlive(run.Pid) && !DriverLab.IsAlive(child));
        Assert.InRange(DriverLab.BootMs() - end, 0, 2_000);
        bus.Resume();
    }

    [Fact]
    public async Task A_unit_with_an_unconfirmed_start_is_killed_even_while_systemd_hangs()
    {
        using var bus = new HangingBus(Path.Combine(Lab.Folder, "bus"));
        await using var driver = DriverOn(bus);
        bus.HangAfter("StartTransientUnit");
        await Assert.ThrowsAsync<DriverException>(() =>
            driver.StartAsync(Lab.Shell("echo $$ > main; setsid sleep 100 & echo $! > child; wait"), CancellationToken.None)
        );
        var (main, child) = (await Lab.PidWritten("main"), await Lab.PidWritten("child"));

        await DriverLab.Until("all of it is dead", () => !DriverLab.IsAlive(main) && !DriverLab.IsAlive(child));
        bus.Resume();
    }

    /// <summary>Starts the lab's first guard, which talks to systemd over the given bus.</summary>
    private GuardDriver DriverOn(HangingBus bus) =>
        new(Lab.Folder, ["/usr/bin/env", $"DBUS_SYSTEM_BUS_ADDRESS=unix:path={bus.Path}", GuardLab.Executable]);

    [Fact]
    public async Task A_restarted_guard_stops_and_fences_the_units_it_adopted()
    {
        var request = Lab.Shell("trap '' TERM; echo ready > ready; while :; do sleep 0.02; done");
        await Lab.StartAsync(request);
        await Lab.Written("ready");
        await Units.KillGuardAsync();
        await Lab.StopAsync(request, graceMs: 200);

        var end = await Lab.EndOf(request);
        Assert.Equal((RunEndCause.Stopped, 9), (end.Cause, end.Signal));
    }

    [Fact]
    public async Task A_manually_stopped_unit_counts_as_ended_and_can_be_started_again()
    {
        var request = Lab.Shell("exec sleep 100");
        await Lab.StartAsync(request);
        SystemdLab.RunCommand("systemctl", "stop", Units.UnitOf(request));

        Assert.Equal(RunEndCause.Lost, (await Lab.EndOf(request)).Cause);
        Assert.Null((await Lab.StartAsync(Lab.Shell("exec sleep 100"))).End);
    }

    [Fact]
    public async Task Runs_follow_each_other_without_a_pause()
    {
        foreach (
            var script in Enumerable
                .Repeat<string[]>(["exit 0", "exit 1", "kill -9 $$", "sleep 100 & exit 0"], 3)
                .SelectMany(s => s)
        )
        {
            var request = Lab.Shell(script);
            await Lab.StartAsync(request);
            await Lab.EndOf(request);
        }
    }

    [Fact]
    public async Task A_foreign_unit_with_the_same_name_is_left_alone()
    {
        var request = Lab.Shell("exec sleep 100");
        await Lab.Driver.ListAsync(CancellationToken.None);
        SystemdLab.RunCommand("systemd-run", "-q", "--unit", Units.UnitOf(request), "sleep", "100");

        var error = await Assert.ThrowsAsync<DriverException>(() => Lab.StartAsync(request));
        Assert.Contains($"systemctl stop {Units.UnitOf(request)}", error.Message, StringComparison.Ordinal);
        Assert.Equal("active", Units.ShowProperty(request, "ActiveState"));
        SystemdLab.RunCommand("systemctl", "stop", Units.UnitOf(request));
        Assert.Null((await Lab.StartAsync(Lab.Shell("exec sleep 100"))).End);
    }

    [Fact]
    public async Task An_orphaned_unit_is_killed_before_the_next_run()
    {
        var request = Lab.Shell("exec sleep 100");
        await Lab.Driver.ListAsync(CancellationToken.None);
        SystemdLab.RunCommand(
            "systemd-run",
            "-q",
            "--unit",
            Units.UnitOf(request),
            "--slice",
            Units.Slice,
            "sh",
            "-c",
            $"trap '' TERM; echo $$$$ > {Lab.Folder}/pid; while :; do sleep 1; done"
        );
        var orphan = await Lab.PidWritten("pid");

        Assert.Null((await Lab.StartAsync(request)).End);
        Assert.False(DriverLab.IsAlive(orphan));
    }

    [Fact]
    public async Task A_unit_is_unchanged_after_a_systemd_daemon_reload()
    {
        var request = Lab.Shell("while ! [ -e go ]; do sleep 0.02; done; exit 5");
        await Lab.StartAsync(request with { Limits = new ResourceLimits(0, 64, 0) });
        SystemdLab.RunCommand("systemctl", "daemon-reload");

        Assert.Equal(
            ["loaded", Units.Slice, "67108864"],
            new[] { "LoadState", "Slice", "MemoryMax" }.Select(name => Units.ShowProperty(request, name))
        );
        File.WriteAllText(Path.Combine(Lab.Folder, "go"), "");
        Assert.Equal(5, (await Lab.EndOf(request)).ExitCode);

        var next = Lab.Shell("exec sleep 100");
        var run = await Lab.StartAsync(next);
        SystemdLab.RunCommand("systemctl", "daemon-reload");
        SystemdLab.RunCommand("systemctl", "stop", Units.Slice);
        Assert.False(DriverLab.IsAlive(run.Pid));
    }

    [Fact]
    public async Task Its_output_is_read_from_the_journal_and_followed()
    {
        var request = Lab.Shell(
            "i=0; while [ $i -lt 300 ]; do echo out $i; i=$((i+1)); done; echo err >&2; printf 'a\\377b\\n'; "
                + "echo said > said; while ! [ -e go ]; do sleep 0.02; done; echo last"
        );
        await Lab.StartAsync(request);
        await Lab.Written("said");
        await DriverLab.Until("all is there", async () => (await ReadAsync(request, 0)).Count == 302);
        var lines = await ReadAsync(request, 0);
        Assert.Equal(["out 0", "out 299", "err"], new[] { 0, 299, 300 }.Select(i => Encoding.UTF8.GetString(lines[i])));
        Assert.Equal([(byte)'a', 0xff, (byte)'b'], lines[301]);
        Assert.Equal(2, (await ReadAsync(request, 2)).Count);

        using var timeout = new CancellationTokenSource(DriverLab.WaitTimeout);
        var followed = new List<string>();
        await foreach (var batch in Units.Journal(request).ReadAsync(1, follow: true, after: "", timeout.Token))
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

    private async Task<List<byte[]>> ReadAsync(StartRequest request, int tail)
    {
        var lines = new List<byte[]>();
        await foreach (var batch in Units.Journal(request).ReadAsync(tail, follow: false, after: "", CancellationToken.None))
        {
            lines.AddRange(batch.Lines.Select(l => l.Text.ToByteArray()));
        }

        return lines;
    }

    [Fact]
    public async Task A_line_too_long_for_the_collector_does_not_block_the_next()
    {
        // journald can only determine the unit of a process that is still running.
        const string longLine =
            """perl -MSocket -e 'socket(S, PF_UNIX, SOCK_DGRAM, 0); """
            + """send(S, "MESSAGE=" . "x" x 100000 . "\n", 0, sockaddr_un("/run/systemd/journal/socket")); sleep 100'""";
        var request = Lab.Shell($"echo first; {longLine} & while ! [ -e go ]; do sleep 0.02; done; echo last; wait");
        await Lab.StartAsync(request);
        await DriverLab.Until("the long line is there", () => Lab.Output(request).Length == 2);
        File.WriteAllText(Path.Combine(Lab.Folder, "go"), "");

        var backlog = new UnitBacklog(UnitNames.For(Units.GuardFolder));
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
