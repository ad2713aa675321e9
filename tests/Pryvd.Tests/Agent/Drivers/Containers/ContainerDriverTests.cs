using Pryvd.Agent.Drivers;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Drivers.Containers;

/// <summary>
/// Runs the driver contract against a real container engine, and tests behavior specific to containers (R1, R8, R11, H4).
/// </summary>
[Trait("Category", "Containers")]
public sealed class ContainerDriverTests(EngineFixture fixture) : RunContract, IClassFixture<EngineFixture>
{
    private const int StopSignal = 19;
    private const int ContinueSignal = 18;

    /// <summary>The timeout of a command that hangs. The engine must start the command within it, also on a busy machine.</summary>
    private const int HangTimeoutMs = 5_000;

    private static readonly InstanceId Other = new("other", 0);

    private ContainerLab Containers => (ContainerLab)Lab;

    private ContainerEngine Engine => fixture.Engine;

    protected override DriverLab NewLab() => new ContainerLab(fixture.Engine, fixture.Image);

    [Fact]
    public async Task Arguments_and_environment_reach_the_program_as_they_are()
    {
        string[] arguments = ["$HOME", "${OUT}", "%n", "a b", "\"'\\", "ü\n;", ""];
        var request = Lab.Shell("");
        await Lab.StartAsync(
            request with
            {
                Command =
                [
                    "sh",
                    "-c",
                    "cd $OUT; printf '%s|' \"$@\" \"$OWN\" $FROM_IMAGE > words; echo >> words",
                    "sh",
                    .. arguments,
                ],
                Environment = new Dictionary<string, string>(request.Environment) { ["OWN"] = "a b=c\nd" },
            }
        );

        Assert.Equal($"{string.Join('|', arguments)}|a b=c\nd|yes|", await Lab.Written("words"));
    }

    [Fact]
    public async Task Without_a_command_the_image_runs_its_own()
    {
        var request = Lab.Shell("") with { Command = [] };
        Assert.Null((await Lab.StartAsync(request)).End);
        Assert.Equal("sleep 1000", Engine.Run("inspect", "--format", "{{join .Config.Cmd \" \"}}", Containers.NameOf(request)));
    }

    [Fact]
    public async Task Its_limits_are_given_to_the_engine()
    {
        var request = Lab.Shell("exec sleep 100") with { Limits = new ResourceLimits(1500, 64, 50) };
        await Lab.StartAsync(request);
        Assert.Equal(
            "67108864 1500000000 50",
            Engine.Run(
                "inspect",
                "--format",
                "{{.HostConfig.Memory}} {{.HostConfig.NanoCpus}} {{.HostConfig.PidsLimit}}",
                Containers.NameOf(request)
            )
        );
    }

    [Fact]
    public async Task A_container_of_a_namespace_has_a_process_limit_in_every_engine()
    {
        var request = Lab.Shell("exec sleep 100", new InstanceId("_staging_shop", 0));
        await Lab.StartAsync(request);
        Assert.Equal("2048", Engine.Run("inspect", "--format", "{{.HostConfig.PidsLimit}}", Containers.NameOf(request)));
    }

    /// <summary>The volume must be removed because its mount options may contain passwords.</summary>
    [Fact]
    public async Task Volumes_that_the_engine_mounts_are_removed_with_the_container()
    {
        var request = Lab.Shell("grep ' /films ' /proc/mounts > mounted; exec sleep 100");
        request = request with
        {
            Container = request.Container! with
            {
                Settings = new Dictionary<string, IReadOnlyList<string>>
                {
                    [ContainerSettings.Shares] = ["tmpfs /films tmpfs mode=0710"],
                },
            },
        };
        await Lab.StartAsync(request);

        Assert.Contains("/films tmpfs", await Lab.Written("mounted"), StringComparison.Ordinal);
        Assert.Contains(
            "mode=0710",
            Engine.Run("volume", "inspect", $"{Containers.NameOf(request)}-share-0"),
            StringComparison.Ordinal
        );
        await Lab.StopAsync(request, signal: "SIGKILL");
        await DriverLab.Until("no volume is left", () => Engine.Run("volume", "ls", "--quiet").Length == 0);
    }

    [Theory]
    [InlineData("/nowhere/program", "no such file")]
    [InlineData("/etc/passwd", "permission denied")]
    [InlineData("missing", "not found")]
    public async Task A_program_that_the_image_cannot_run_is_a_clear_error(string program, string reason)
    {
        var request = Lab.Shell("") with { Command = [program] };

        var error = await Assert.ThrowsAsync<DriverException>(() => Lab.StartAsync(request));
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
        Assert.Contains(program, error.Message, StringComparison.Ordinal);
        Assert.Equal("", Engine.Run("ps", "--all", "--quiet"));
    }

    [Fact]
    public async Task A_restarted_guard_recovers_the_exit_code_and_output_of_a_container()
    {
        const string script = "i=0; while [ $i -lt 300 ]; do echo line $i; i=$((i+1)); sleep 0.005; done; echo err >&2; exit 5";
        var request = Lab.Shell(script);
        var run = await Lab.StartAsync(request);
        await DriverLab.Until("it has begun to speak", () => Lab.Output(request).Length > 20);

        // The guard saves its position after each batch of lines, so a kill can repeat the last batch, but no earlier one.
        var saved = Math.Min(Lab.Output(request).Length, 300);
        await DriverLab.Until("another batch is written", () => Lab.Output(request).Length > saved);
        await Containers.KillGuardAsync();
        await DriverLab.Until("it has ended", () => !DriverLab.IsAlive(run.Pid));

        var end = await Lab.EndOf(request);
        Assert.Equal((RunEndCause.Exited, 5), (end.Cause, end.ExitCode));
        Assert.Equal([.. Enumerable.Range(0, 300).Select(i => $"line {i}"), "err"], Lab.Output(request).Distinct());
        Assert.Single(Lab.Output(request), "line 0");
    }

    [Fact]
    public async Task When_the_guard_is_killed_a_leased_container_stops_and_an_unleased_one_keeps_running()
    {
        var leased = Lab.Shell("exec sleep 100", leaseEnd: DriverLab.BootMs() + 60_000);
        var free = Lab.Shell("exec sleep 100", Other);
        var run = await Lab.StartAsync(leased);
        var freeRun = await Lab.StartAsync(free);
        await Lab.EndDaemonAsync();
        await Containers.KillGuardAsync();
        await DriverLab.Until("the leased one is dead without any guard", () => !DriverLab.IsAlive(run.Pid));

        await Lab.RestartDaemonAsync();
        Assert.Equal(9, (await Lab.EndOf(leased)).Signal);
        Assert.Equal(freeRun, await Lab.FindAsync(free));
    }

    [Theory]
    [InlineData("stop --time 0")]
    [InlineData("restart --time 0")]
    [InlineData("")]
    public async Task A_manually_stopped_restarted_or_removed_container_counts_as_ended_and_can_be_started_again(string how)
    {
        var request = Lab.Shell("exec sleep 100");
        await Lab.StartAsync(request);
        if (how.Length == 0)
        {
            Engine.Remove(Containers.NameOf(request));
        }
        else
        {
            Engine.Run([.. how.Split(' '), Containers.NameOf(request)]);
        }

        await Lab.EndOf(request);

        Assert.Null((await Lab.StartAsync(Lab.Shell("exec sleep 100"))).End);
        Assert.Single(Engine.Run("ps", "--quiet").Split('\n'));
    }

    [Fact]
    public async Task A_manually_paused_container_stops_gracefully()
    {
        var request = Lab.Shell("trap 'exit 9' TERM; echo ready > ready; while :; do sleep 0.02; done");
        await Lab.StartAsync(request);
        await Lab.Written("ready");
        Engine.Run("pause", Containers.NameOf(request));
        await Lab.StopAsync(request);
        var end = await Lab.EndOf(request);

        Assert.Equal((RunEndCause.Stopped, 9), (end.Cause, end.ExitCode));
    }

    [Fact]
    public async Task A_foreign_container_with_the_same_name_is_left_alone()
    {
        var request = Lab.Shell("exec sleep 100");
        await Lab.Driver.ListAsync(CancellationToken.None);
        Engine.Run("run", "--detach", "--network", "host", "--name", Containers.NameOf(request), "localhost/tiny:1");

        var error = await Assert.ThrowsAsync<DriverException>(() => Lab.StartAsync(request));
        Assert.Contains("not started by this guard", error.Message, StringComparison.Ordinal);
        Assert.Equal("running", Engine.Run("inspect", "--format", "{{.State.Status}}", Containers.NameOf(request)));
    }

    [Fact]
    public async Task A_missing_engine_is_a_clear_error()
    {
        var request = Lab.Shell("exec sleep 100");
        var error = await Assert.ThrowsAsync<DriverException>(() =>
            Lab.StartAsync(request with { Container = request.Container! with { Engine = "/nowhere/engine" } })
        );
        Assert.Contains("No container engine listens at /nowhere/engine", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_hanging_engine_blocks_nothing_else_and_a_stopped_container_does_not_start_later()
    {
        var running = Lab.Shell("while ! [ -e go ]; do sleep 0.02; done; exit 3");
        var run = await Lab.StartAsync(running);
        DriverLab.Signal(Engine.ServicePid, StopSignal);
        try
        {
            var late = Lab.Shell("echo ran > ran; exec sleep 100", Other);
            Assert.True((await Lab.Driver.StartAsync(late, CancellationToken.None)).IsStarting);
            await Lab.StopAsync(late);
            var other = Lab.Shell("exit 0", new InstanceId("machine", 0)) with
            {
                Driver = Driver.Process,
                Command = ["/bin/true"],
            };
            await Lab.Driver.StartAsync(other, CancellationToken.None);
            await Lab.EndOf(other);
            File.WriteAllText(Path.Combine(Lab.Folder, "go"), "");
            await DriverLab.Until("it has ended", () => !DriverLab.IsAlive(run.Pid));
            Assert.Null((await Lab.FindAsync(running))!.End);

            // The agent would also stop the run now, because its health checks fail.
            await Lab.StopAsync(running);
        }
        finally
        {
            DriverLab.Signal(Engine.ServicePid, ContinueSignal);
        }

        var end = await Lab.EndOf(running);
        Assert.Equal((RunEndCause.Exited, 3), (end.Cause, end.ExitCode));
        await DriverLab.Until("the late one has ended", async () =>
            (await Lab.Driver.ListAsync(CancellationToken.None)).Single(i => i.Instance == Other).End is not null
        );
        Assert.False(File.Exists(Path.Combine(Lab.Folder, "ran")));
        Assert.Equal("", Engine.Run("ps", "--quiet"));
    }

    [Fact]
    public async Task A_guard_that_is_killed_while_a_container_is_created_leaves_nothing_that_stops_the_next()
    {
        var request = Lab.Shell("exec sleep 100");
        await Lab.Driver.ListAsync(CancellationToken.None);
        DriverLab.Signal(Engine.ServicePid, StopSignal);
        try
        {
            Assert.True((await Lab.Driver.StartAsync(request, CancellationToken.None)).IsStarting);
            await Containers.KillGuardAsync();
            await Lab.RestartDaemonAsync();
            Assert.True((await Lab.FindAsync(request))!.IsStarting);
        }
        finally
        {
            DriverLab.Signal(Engine.ServicePid, ContinueSignal);
        }

        Assert.Equal(RunEndCause.Lost, (await Lab.EndOf(request)).Cause);
        Assert.Null((await Lab.StartAsync(Lab.Shell("exec sleep 100"))).End);
        Assert.Single(Engine.Run("ps", "--quiet").Split('\n'));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_engine_that_restarts_loses_no_output_and_no_exit_code(bool exitsMeanwhile)
    {
        var request = Lab.Shell(
            "cd $OUT; after() { until [ -e $1 ]; do sleep 0.02; done; }; "
                + "echo first; after stopped; echo second; : >written; after exit; echo third; exit 4"
        );
        var run = await Lab.StartAsync(request);
        await DriverLab.Until("the first line is copied", () => Lab.Output(request).Length > 0);
        Engine.Stop();
        await File.WriteAllTextAsync($"{Lab.Folder}/stopped", "");
        await DriverLab.Until("the second line is written", () => File.Exists($"{Lab.Folder}/written"));
        if (exitsMeanwhile)
        {
            await File.WriteAllTextAsync($"{Lab.Folder}/exit", "");
            await DriverLab.Until("it has ended", () => !DriverLab.IsAlive(run.Pid));
        }

        Engine.Start();
        Engine.Run("ps");
        await File.WriteAllTextAsync($"{Lab.Folder}/exit", "");

        Assert.Equal(4, (await Lab.EndOf(request)).ExitCode);

        // Docker itself may discard the unread output of a container that exits while dockerd is down.
        string[] lines = ["first", "second", "third"];
        var output = Lab.Output(request);
        Assert.Equal(exitsMeanwhile && Engine is Docker ? lines.Take(output.Length) : lines, output);
    }

    [Fact]
    public async Task A_container_that_its_engine_does_not_remember_has_ended_and_can_be_started_again()
    {
        var request = Lab.Shell("exec sleep 100");
        var run = await Lab.StartAsync(request);
        Engine.Stop();
        DriverLab.Signal(Parent(run.Pid), 9);
        DriverLab.Signal(run.Pid, 9);
        await DriverLab.Until("it is dead", () => !DriverLab.IsAlive(run.Pid));
        Engine.ClearRuntimeState();
        Engine.Start();

        Assert.NotNull(await Lab.EndOf(request));
        Assert.Null((await Lab.StartAsync(Lab.Shell("exec sleep 100"))).End);
    }

    [Fact]
    public async Task A_command_has_the_environment_and_privileges_of_its_container()
    {
        var request = Lab.Shell("exec sleep 100") with { User = "core" };
        await Lab.StartAsync(request);
        Assert.Equal(
            0,
            await RunAsync(request, "[ $(id -u) = 1234 ] && [ ! -e /usr ] && [ \"$HOME\" = / ] && [ \"$FROM_IMAGE\" = yes ]")
        );
        Assert.Equal(7, await RunAsync(request, "exit 7"));
        foreach (var confined in (string[])["Seccomp:", "CapBnd:", "NoNewPrivs:"])
        {
            Assert.Equal(
                0,
                await RunAsync(
                    request,
                    $"while read -r name value; do case $name in {confined}) own=$value; esac; done </proc/self/status; "
                        + $"while read -r name value; do case $name in {confined}) [ \"$own\" = \"$value\" ] && exit 0; esac; "
                        + "done </proc/1/status; exit 1"
                )
            );
        }

        await Lab.StopAsync(request, signal: "SIGKILL");
        await Lab.EndOf(request);
        await Assert.ThrowsAsync<DriverException>(() => RunAsync(request, "exit 0"));
    }

    [Fact]
    public async Task A_command_that_hangs_is_killed_and_leaves_its_container_alone()
    {
        var request = Lab.Shell("exec sleep 100");
        var run = await Lab.StartAsync(request);
        Assert.Null(await RunAsync(request, "sleep 4711 & exec sleep 4711", HangTimeoutMs));
        Assert.Equal(
            0,
            await RunAsync(
                request,
                "for process in /proc/[0-9]*; do read -r line <$process/cmdline; case $line in *47[1]1*) exit 1; esac; done 2>/dev/null; exit 0"
            )
        );
        Assert.True(DriverLab.IsAlive(run.Pid));
    }

    /// <summary>The main process of this container collects no children, so an orphan would stay visible as a zombie.</summary>
    [Fact]
    public async Task A_killed_command_leaves_no_orphan_and_runs_no_further_step()
    {
        var request = Lab.Shell("exec sleep 100");
        var run = await Lab.StartAsync(request);
        string[] scripts =
        [
            "/bin/sleep 100 | /bin/sleep 100; echo > $OUT/next",
            "while :; do /bin/sleep 100; done",
            "sh -c '/bin/sleep 100 || exit 1'; echo > $OUT/next",
        ];
        foreach (var script in scripts)
        {
            Assert.Null(await RunAsync(request, script, HangTimeoutMs));
            Assert.Equal("", await File.ReadAllTextAsync($"/proc/{run.Pid}/task/{run.Pid}/children"));
        }

        Assert.False(File.Exists(Path.Combine(Lab.Folder, "next")));
    }

    [Fact]
    public async Task A_command_reads_its_input_and_writes_its_output_through_the_engine()
    {
        var request = Lab.Shell("exec sleep 100");
        await Lab.StartAsync(request);
        var (input, output) = (Path.Combine(Lab.Folder, "in"), Path.Combine(Lab.Folder, "read"));
        await File.WriteAllTextAsync(input, new string('x', 300_000) + "\nend\n");
        await File.WriteAllTextAsync(output, "");
        var end = await Lab.Driver.RunAsync(
            new CommandRequest(["cat"], new Dictionary<string, string>(), "/", null, 20_000, output, NullDevice.Path)
            {
                Inside = (request.Instance, request.Run),
                Input = input,
            },
            CancellationToken.None
        );

        Assert.Equal(0, end!.ExitCode);
        Assert.Equal(await File.ReadAllTextAsync(input), await File.ReadAllTextAsync(output));
    }

    [Fact]
    public async Task While_the_engine_hangs_commands_fail_and_blame_the_engine()
    {
        var request = Lab.Shell("exec sleep 100");
        await Lab.StartAsync(request);
        DriverLab.Signal(Engine.ServicePid, StopSignal);
        try
        {
            // Later commands no longer wait for the engine, and fail with the same error.
            for (var attempt = 0; attempt < 5; attempt++)
            {
                Assert.True(
                    (
                        await Assert.ThrowsAsync<DriverException>(() => RunAsync(request, "echo >> $OUT/late", 500))
                    ).IsEngineUnresponsive
                );
            }
        }
        finally
        {
            DriverLab.Signal(Engine.ServicePid, ContinueSignal);
        }

        await DriverLab.Until("commands run again", async () =>
        {
            try
            {
                return await RunAsync(request, "exit 0") == 0;
            }
            catch (DriverException unresponsive) when (unresponsive.IsEngineUnresponsive)
            {
                return false;
            }
        });
    }

    /// <summary>Returns the parent pid. For a container, that is the engine's monitor process.</summary>
    private static int Parent(int pid) =>
        int.Parse(
            File.ReadLines($"/proc/{pid}/status").Single(line => line.StartsWith("PPid:", StringComparison.Ordinal)).Split('\t')[
                1
            ],
            System.Globalization.CultureInfo.InvariantCulture
        );

    private async Task<int?> RunAsync(StartRequest request, string script, int timeoutMs = 10_000) =>
        (await Lab.Driver.RunAsync(Command(request, script, timeoutMs), CancellationToken.None))!.ExitCode;

    private static CommandRequest Command(StartRequest request, string script, int timeoutMs) =>
        new(["sh", "-c", script], new Dictionary<string, string>(), "/", null, timeoutMs, NullDevice.Path, NullDevice.Path)
        {
            Inside = (request.Instance, request.Run),
        };
}
