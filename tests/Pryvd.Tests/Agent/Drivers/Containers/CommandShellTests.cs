using System.Globalization;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Containers.Shells;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Drivers.Containers;

/// <summary>
/// Checks and hooks that a long-lived shell runs in a real container. A command that finishes while the engine is stopped proves
/// that the engine took no part in it.
/// </summary>
[Trait("Category", "Containers")]
public sealed class CommandShellTests(EngineFixture fixture) : IClassFixture<EngineFixture>, IAsyncLifetime
{
    private const int StopSignal = 19;
    private const int ContinueSignal = 18;
    private const int ShortTimeoutMs = 500;

    private ContainerLab _lab = null!;
    private StartRequest _container = null!;
    private int _mainPid;
    private int _commandCount;

    public Task InitializeAsync()
    {
        _lab = new ContainerLab(fixture.Engine, fixture.Image);
        return Task.CompletedTask;
    }

    public async Task DisposeAsync() => await _lab.DisposeAsync();

    [Theory]
    [InlineData("busybox")]
    [InlineData("dash")]
    [InlineData("bash")]
    public async Task A_command_gets_exactly_what_the_engine_would_give_it(string shell)
    {
        var request = shell == "busybox" ? Sleeper() : WithPrograms(Sleeper(), $"/usr/bin/{shell}");
        var environment = new Dictionary<string, string>(request.Environment)
        {
            ["OWN"] = "a b='c'\n$d ü",
            ["OLDPWD"] = "/etc",
            ["IFS"] = "x",
        };
        await StartAsync(request with { User = "core", Environment = environment, Limits = new ResourceLimits(1500, 64, 50) });
        CommandRequest[] commands =
        [
            Command("env") with
            {
                Environment = new Dictionary<string, string> { ["ADDED"] = "\"'\\`x`", ["FROM_IMAGE"] = "" },
            },
            Command("env"),
            Command("printf", "%s|", "$HOME", "*", "a b", "\"'\\", "ü\n;", "", new string('x', 100_000)),
            Command("cat", "/proc/self/limits", "/proc/self/cgroup", "/proc/self/oom_score_adj", "-"),
            Script(
                "id; umask; pwd; ls /proc/$$/fd; for name in cgroup ipc mnt net pid user uts; do readlink /proc/$$/ns/$name; done"
            ),
            Script("exec grep -E '^(Uid|Gid|Groups|Cap|NoNewPrivs|Seccomp|SigBlk|SigIgn)' /proc/self/status"),
            Script("echo out > /dev/stdout; echo err >&2; exit 7"),
            Script("kill -9 $$"),
        ];

        foreach (var command in commands)
        {
            var expected = await RunAsync(command with { PrefersShell = false });
            var actual = await WithoutEngineAsync(command);

            Assert.NotEqual(new Outcome(0), expected);
            Assert.Equal(Comparable(expected), Comparable(actual));
        }

        // The marker differs for each command, and bash sets its nesting level in any case.
        static Outcome Comparable(Outcome outcome) =>
            outcome with
            {
                Output = string.Join(
                    '\n',
                    outcome.Output.Split('\n').Where(line => line.Split('=')[0] is not ("PRYVD_COMMAND" or "SHLVL")).Order()
                ),
            };
    }

    [Fact]
    public async Task Output_is_complete_and_belongs_to_its_own_command()
    {
        await StartAsync(Sleeper());
        var large = await WithoutEngineAsync(Command("printf", "%300000s", ""));
        Assert.Equal(new Outcome(0, new string(' ', 300_000)), large);

        const string late = "trap '' PIPE; until [ -e $OUT/go ]; do sleep 0.01; done; echo late; touch $OUT/written";
        const string next = "touch $OUT/go; until [ -e $OUT/written ]; do sleep 0.01; done; echo 2";
        Assert.Equal(new Outcome(0, "1\n"), await WithoutEngineAsync(Script($"({late}) & echo 1")));
        Assert.Equal(new Outcome(0, "2\n"), await WithoutEngineAsync(Script(next)));
    }

    /// <summary>The main process of this container collects no children, so an orphan would stay visible as a zombie.</summary>
    [Fact]
    public async Task A_command_that_times_out_is_killed_without_an_orphan_and_its_shell_stays()
    {
        await StartAsync(Sleeper());
        var shell = await ShellPidAsync();
        string[] scripts =
        [
            "echo begun; /bin/sleep 100 | /bin/sleep 100; touch $OUT/next",
            "echo begun; while :; do /bin/sleep 100; done",
            "echo begun; exec env -i /bin/sleep 100",
        ];
        foreach (var script in scripts)
        {
            Assert.Equal(new Outcome(null, "begun\n"), await RunAsync(Script(script) with { TimeoutMs = 2_000 }));
            Assert.Equal(("", ""), (ChildrenOf(_mainPid), ChildrenOf(shell)));
        }

        Assert.False(File.Exists(Path.Combine(_lab.Folder, "next")));
        Assert.Equal(shell, await ShellPidAsync());
    }

    [Fact]
    public async Task A_long_command_delays_no_other_and_ends_when_it_is_cancelled()
    {
        await StartAsync(Sleeper());
        using var cancel = new CancellationTokenSource();
        var running = RunAsync(Script("echo $$ > $OUT/pid; exec sleep 100"), cancel.Token);
        var pid = await _lab.PidWritten("pid");

        Assert.Equal(new Outcome(3), await RunAsync(Script("exit 3")));
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
        await DriverLab.Until("the command has ended", () => !DriverLab.IsAlive(pid));
    }

    [Fact]
    public async Task A_slow_engine_gives_no_verdict_and_its_late_shell_serves_the_next_command()
    {
        await StartAsync(Sleeper());
        DriverLab.Signal(fixture.Engine.ServicePid, StopSignal);
        try
        {
            var failure = await Assert.ThrowsAsync<DriverException>(() =>
                RunAsync(Script("touch $OUT/late") with { TimeoutMs = ShortTimeoutMs })
            );
            Assert.True(failure.IsEngineUnresponsive);
        }
        finally
        {
            DriverLab.Signal(fixture.Engine.ServicePid, ContinueSignal);
        }

        await DriverLab.Until("the shell has started", () => Shells().Count == 1);
        var shell = Shells()[0];
        Assert.Equal(shell, await ShellPidAsync());
        Assert.False(File.Exists(Path.Combine(_lab.Folder, "late")));
    }

    [Fact]
    public async Task Nothing_runs_during_a_pause_and_a_command_that_timed_out_does_not_run_after_it()
    {
        await StartAsync(Sleeper());
        var shell = await ShellPidAsync();
        var frozen = await _lab.Driver.FreezeAsync(_container.Instance, DriverLab.WaitTimeout, CancellationToken.None);
        var waiting = RunAsync(Script("exit 3"));
        Assert.True(ProcessTable.IsStopped(shell));
        Assert.Null((await frozen!.ThawAsync()).Error);
        Assert.Equal(new Outcome(3), await waiting);

        frozen = await _lab.Driver.FreezeAsync(_container.Instance, DriverLab.WaitTimeout, CancellationToken.None);
        Assert.Equal(new Outcome(null), await RunAsync(Script("touch $OUT/late") with { TimeoutMs = ShortTimeoutMs }));
        Assert.Null((await frozen!.ThawAsync()).Error);

        Assert.Equal(new Outcome(4), await WithoutEngineAsync(Script("exit 4")));
        Assert.False(File.Exists(Path.Combine(_lab.Folder, "late")));
    }

    [Fact]
    public async Task The_shell_outlives_the_daemon_and_ends_with_the_guard()
    {
        await StartAsync(Sleeper());
        var shell = await ShellPidAsync();
        await _lab.RestartDaemonAsync();
        Assert.Equal(shell, await ShellPidAsync());

        await _lab.EndDaemonAsync();
        await _lab.KillGuardAsync();
        await DriverLab.Until("the shell has ended without a guard", () => !DriverLab.IsAlive(shell));
        await _lab.RestartDaemonAsync();
        Assert.Equal(new Outcome(3), await WithoutEngineAsync(Script("exit 3")));
    }

    [Fact]
    public async Task A_container_with_a_shell_stops_with_its_exit_code_and_is_removed()
    {
        await StartAsync(_lab.Shell("trap 'exit 9' TERM; echo ready > ready; while :; do sleep 0.02; done"));
        await _lab.Written("ready");
        await ShellPidAsync();
        await _lab.StopAsync(_container);

        Assert.Equal(9, (await _lab.EndOf(_container)).ExitCode);
        await DriverLab.Until("it is removed", () => fixture.Engine.Run("ps", "--all", "--quiet").Length == 0);
    }

    [Fact]
    public async Task A_command_that_kills_its_shell_still_has_its_own_result()
    {
        await StartAsync(Sleeper());
        Assert.Equal(3, (await RunAsync(Script("trap '' TERM; kill 0; exit 3"))).ExitCode);
    }

    [Fact]
    public async Task The_engine_runs_the_commands_of_an_image_without_a_shell()
    {
        await StartAsync(WithPrograms(Sleeper(), shell: null));
        for (var round = 0; round < 2; round++)
        {
            Assert.Equal(new Outcome(0, "yes"), await RunAsync(Command("printf", "yes")));
        }
    }

    /// <summary>Dash drops variables whose names it cannot use.</summary>
    [Fact]
    public async Task The_engine_runs_a_command_whose_environment_the_shell_would_change()
    {
        var request = WithPrograms(Sleeper(), "/usr/bin/dash");
        await StartAsync(request with { Environment = new Dictionary<string, string> { ["discovery.type"] = "single-node" } });

        Assert.Contains("discovery.type=single-node", (await RunAsync(Command("env"))).Output.Split('\n'));
    }

    [Fact]
    public void The_guard_opens_nothing_but_pipes_for_a_container()
    {
        using var file = File.OpenHandle(Path.Combine(_lab.Folder, "file"), FileMode.Create, FileAccess.Write);
        using var pipe = new System.IO.Pipes.AnonymousPipeServerStream();
        using var opened = ShellPipe.Open(Environment.ProcessId, (int)pipe.SafePipeHandle.DangerousGetHandle(), Sys.ReadWrite);

        Assert.NotNull(opened);
        Assert.Null(ShellPipe.Open(Environment.ProcessId, (int)file.DangerousGetHandle(), Sys.ReadWrite));
    }

    private static string ChildrenOf(int pid) => File.ReadAllText($"/proc/{pid}/task/{pid}/children");

    private StartRequest Sleeper() => _lab.Shell("") with { Command = ["sleep", "1000"] };

    /// <summary>Replaces the programs of the image with those of this machine.</summary>
    private StartRequest WithPrograms(StartRequest request, string? shell)
    {
        var bin = Directory.CreateDirectory(Path.Combine(_lab.Folder, "bin")).FullName;
        foreach (var name in (string[])["cat", "env", "grep", "id", "ls", "printf", "readlink", "sleep"])
        {
            File.CreateSymbolicLink(Path.Combine(bin, name), $"/usr/bin/{name}");
        }

        if (shell is not null)
        {
            File.CreateSymbolicLink(Path.Combine(bin, "sh"), shell);
        }

        var system = ((string[])["/usr", "/lib", "/lib64"]).Where(Directory.Exists);
        ContainerMount[] mounts = [new(bin, "/bin", true), .. system.Select(folder => new ContainerMount(folder, folder, true))];
        return request with { Container = request.Container! with { Mounts = [.. request.Container.Mounts, .. mounts] } };
    }

    private async Task StartAsync(StartRequest request) =>
        (_container, _mainPid) = (request, (await _lab.StartAsync(request)).Pid);

    /// <summary>Returns the pids of the container's long-lived shells.</summary>
    private List<int> Shells() =>
        [
            .. ProcessTable
                .WithVariable("OUT", line => line == $"OUT={_lab.Folder}")
                .Select(process => process.Pid)
                .Where(pid =>
                    ProcessTable.VariableOf(pid, "PRYVD_COMMAND")?.EndsWith(".shell", StringComparison.Ordinal) == true
                ),
        ];

    /// <summary>Runs a command, and returns the pid of the only shell.</summary>
    private async Task<int> ShellPidAsync()
    {
        Assert.Equal(new Outcome(0), await RunAsync(Script("")));
        return Assert.Single(Shells());
    }

    private async Task<Outcome> WithoutEngineAsync(CommandRequest command)
    {
        await ShellPidAsync();
        DriverLab.Signal(fixture.Engine.ServicePid, StopSignal);
        try
        {
            return await RunAsync(command);
        }
        finally
        {
            DriverLab.Signal(fixture.Engine.ServicePid, ContinueSignal);
        }
    }

    private CommandRequest Script(string script) => Command("sh", "-c", script);

    private CommandRequest Command(params string[] arguments) =>
        new(arguments, new Dictionary<string, string>(), "/", null, 20_000, NullDevice.Path, NullDevice.Path)
        {
            Inside = (_container.Instance, _container.Run),
            PrefersShell = true,
        };

    private async Task<Outcome> RunAsync(CommandRequest command, CancellationToken cancel = default)
    {
        var name = Path.Combine(_lab.Folder, (++_commandCount).ToString(CultureInfo.InvariantCulture));
        var (output, error) = ($"{name}.out", $"{name}.err");
        await File.WriteAllTextAsync(output, "", cancel);
        await File.WriteAllTextAsync(error, "", cancel);
        var end = await _lab.Driver.RunAsync(command with { Output = output, Error = error }, cancel);
        return new Outcome(
            end!.ExitCode,
            await File.ReadAllTextAsync(output, cancel),
            await File.ReadAllTextAsync(error, cancel)
        );
    }

    private sealed record Outcome(int? ExitCode, string Output = "", string Error = "");
}
