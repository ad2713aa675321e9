using Pryvd.Agent.Drivers;

namespace Pryvd.Tests.Agent.Drivers;

/// <summary>Additional requirements for drivers that run programs of the host instead of images.</summary>
public abstract class DriverContract : RunContract
{
    // Saving takes half a second, and then waits for as long as the file 'hold' exists.
    private const string SavesOnTerm =
        "trap 'sleep 0.5; while [ -e hold ]; do sleep 0.02; done; echo saved >> saved; exit 0' TERM; echo ready > ready; while :; do sleep 0.02; done";

    /// <summary>
    /// As with 'npm start': the server process also gets the signal, but the start script does not wait for it.
    /// </summary>
    [Theory]
    [InlineData("(" + SavesOnTerm + "); echo the server has ended")]
    [InlineData("setsid sh -c \"" + SavesOnTerm + "\" & wait")]
    public async Task A_stop_leaves_all_processes_their_grace_though_the_start_script_ends_first(string script)
    {
        var hold = Path.Combine(Lab.Folder, "hold");
        await File.WriteAllTextAsync(hold, "");
        var request = Lab.Shell(script);
        var started = await Lab.StartAsync(request);
        await Lab.Written("ready");
        await Lab.StopAsync(request, graceMs: 20_000);
        await DriverLab.Until("the start script has ended", () => !DriverLab.IsAlive(started.Pid));
        Assert.Null((await Lab.FindAsync(request))!.End);
        File.Delete(hold);

        Assert.Equal(RunEndCause.Stopped, (await Lab.EndOf(request)).Cause);
        Assert.Equal("saved", await Lab.Written("saved"));
    }

    [Fact]
    public async Task Children_of_a_program_that_exits_get_time_to_save_their_data()
    {
        var request = Lab.Shell("(" + SavesOnTerm + ") & while ! [ -e ready ]; do sleep 0.02; done; exit 4");
        await Lab.StartAsync(request);
        var end = await Lab.EndOf(request);

        Assert.Equal((RunEndCause.Exited, 4), (end.Cause, end.ExitCode));
        Assert.Equal("saved", await Lab.Written("saved"));
    }

    [Fact]
    public async Task Processes_that_outlive_the_start_script_and_the_grace_period_are_killed()
    {
        var request = Lab.Shell(
            "(trap '' TERM; echo up > up; while :; do sleep 0.1; done) & echo $! > child; setsid sh -c \"trap '' TERM; "
                + "echo up > out; while :; do sleep 0.1; done\" & echo $! > stray; wait"
        );
        await Lab.StartAsync(request);
        await Lab.Written("up");
        await Lab.Written("out");
        var stopRequestedAt = DriverLab.BootMs();
        await Lab.StopAsync(request, graceMs: 400);

        Assert.True((await Lab.EndOf(request)).EndedBootMs >= stopRequestedAt + 400);
        var (child, stray) = (await Lab.PidWritten("child"), await Lab.PidWritten("stray"));
        await DriverLab.Until("both are dead", () => !DriverLab.IsAlive(child) && !DriverLab.IsAlive(stray));
    }

    [Fact]
    public async Task A_program_gets_its_folder_and_nothing_but_its_environment()
    {
        var request = Lab.Shell("pwd > folder; env | sort > env; cat <&0 > input; echo done > done");
        await Lab.StartAsync(
            request with
            {
                Environment = new Dictionary<string, string> { ["OWN"] = "a b=c\nd", ["PATH"] = "/usr/bin:/bin" },
            }
        );
        await Lab.Written("done");

        Assert.Equal(Lab.Folder, await Lab.Written("folder"));
        var environment = await Lab.Written("env");
        Assert.Contains("OWN=a b=c\n", environment, StringComparison.Ordinal);
        Assert.DoesNotContain("DOTNET", environment, StringComparison.Ordinal);
        Assert.DoesNotContain("HOME=", environment, StringComparison.Ordinal);
        Assert.Empty(File.ReadAllText(Path.Combine(Lab.Folder, "input")));
    }

    [Fact]
    public async Task A_program_starts_with_default_signals_and_no_inherited_files()
    {
        await Lab.StartAsync(
            Lab.Shell(
                "grep -E '^Sig(Blk|Ign)' /proc/self/status > signals; ls /proc/self/fd > files; umask > mask; ps -o sid= -p $$ > session; echo $$ > pid"
            )
        );
        var pid = await Lab.PidWritten("pid");

        Assert.All((await Lab.Written("signals")).Split('\n'), line =>
            Assert.Equal(0UL, Convert.ToUInt64(line.Split('\t')[1], 16) & 0x7fffffff)
        );
        Assert.Equal(["0", "1", "2", "3"], (await Lab.Written("files")).Split('\n'));
        Assert.Equal("0022", await Lab.Written("mask"));
        Assert.Equal(pid, await Lab.PidWritten("session"));
    }

    [Fact]
    public async Task A_program_has_the_soft_limit_of_open_files_that_a_login_has_and_may_raise_it()
    {
        await Lab.StartAsync(
            Lab.Shell(
                "ulimit -Sn > soft; ulimit -Sn 4096; ulimit -Sn > raised; ulimit -Sn 1024; cat /proc/self/oom_score_adj > score"
            )
        );

        Assert.Equal(("1024", "4096", "0"), (await Lab.Written("soft"), await Lab.Written("raised"), await Lab.Written("score")));
    }

    [Theory]
    [InlineData("kill -USR1 $$", 10)]
    [InlineData("kill -KILL $$", 9)]
    public async Task The_signal_that_killed_a_program_is_reported(string script, int signal)
    {
        var request = Lab.Shell(script);
        await Lab.StartAsync(request);
        var end = await Lab.EndOf(request);

        Assert.Equal((RunEndCause.Exited, null, signal), (end.Cause, end.ExitCode, end.Signal));
    }

    [Theory]
    [InlineData("/nowhere/program", "no such file")]
    [InlineData("/etc/passwd", "permission denied")]
    [InlineData("/etc", "folder")]
    [InlineData("relative", "absolute")]
    public async Task A_program_that_cannot_run_is_a_clear_error(string program, string reason)
    {
        var request = Lab.Shell("") with { Command = [program] };

        var error = await Assert.ThrowsAsync<DriverException>(() => Lab.StartAsync(request));
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
        Assert.Contains(program, error.Message, StringComparison.Ordinal);
        Assert.Null(await Lab.FindAsync(request));
    }

    [RootFact]
    public async Task A_program_that_cannot_run_as_its_user_is_a_clear_error()
    {
        var secret = Path.Combine(Lab.Folder, "secret");
        File.Copy("/bin/sleep", secret);
        File.SetUnixFileMode(secret, UnixFileMode.UserRead);

        var forbidden = await Assert.ThrowsAsync<DriverException>(() =>
            Lab.StartAsync(Lab.Shell("") with { Command = [secret, "1"], User = "nobody", WorkingDirectory = "/" })
        );
        Assert.Contains("permission denied", forbidden.Message, StringComparison.OrdinalIgnoreCase);
        var missing = await Assert.ThrowsAsync<DriverException>(() =>
            Lab.StartAsync(Lab.Shell("") with { User = "no-such-user" })
        );
        Assert.Contains("no-such-user", missing.Message, StringComparison.Ordinal);
    }

    [RootFact]
    public async Task A_program_that_is_not_root_has_only_the_requested_capabilities()
    {
        var request = Lab.Shell("grep CapEff /proc/self/status | cut -f 2 > /tmp/$OUT; sleep 100") with
        {
            User = "nobody",
            WorkingDirectory = "/",
            Capabilities = ["NET_BIND_SERVICE", "SYS_NICE"],
        };
        var file = Path.Combine("/tmp", Path.GetRandomFileName());
        try
        {
            await Lab.StartAsync(
                request with
                {
                    Environment = new Dictionary<string, string>(request.Environment) { ["OUT"] = Path.GetFileName(file) },
                }
            );
            await DriverLab.Until("it has written", () => File.Exists(file) && File.ReadAllText(file).EndsWith('\n'));
            Assert.Equal($"{(1 << 10) | (1 << 23):x16}\n", await File.ReadAllTextAsync(file));
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public async Task A_missing_folder_is_a_clear_error()
    {
        var error = await Assert.ThrowsAsync<DriverException>(() =>
            Lab.StartAsync(Lab.Shell("") with { WorkingDirectory = "/nowhere" })
        );
        Assert.Contains("/nowhere", error.Message, StringComparison.Ordinal);
    }
}
