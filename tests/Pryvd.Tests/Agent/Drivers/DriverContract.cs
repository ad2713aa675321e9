using Pryvd.Agent.Drivers;

namespace Pryvd.Tests.Agent.Drivers;

/// <summary>Additional requirements for drivers that run programs of the host instead of images.</summary>
public abstract class DriverContract : RunContract
{
    private const string Saves = "trap 'sleep 0.5; echo saved >> saved; exit 0' TERM; echo ready > ready; while :; do sleep 0.02; done";

    /// <summary>
    /// As with 'npm start': the server process also gets the signal, but the start script does not wait for it.
    /// </summary>
    [Theory]
    [InlineData("(" + Saves + "); echo the server has ended")]
    [InlineData("setsid sh -c \"" + Saves + "\" & wait")]
    public async Task A_stop_leaves_all_processes_their_grace_though_the_start_script_ends_first(string script)
    {
        var order = Lab.Shell(script);
        var started = await Lab.StartAsync(order);
        await Lab.Written("ready");
        await Lab.StopAsync(order);
        await DriverLab.Until("the start script has ended", () => !DriverLab.IsAlive(started.Pid));
        Assert.Null((await Lab.FindAsync(order))!.End);

        Assert.Equal(RunEndCause.Stopped, (await Lab.EndOf(order)).Cause);
        Assert.Equal("saved", await Lab.Written("saved"));
    }

    [Fact]
    public async Task What_a_program_leaves_that_ends_by_itself_may_save_its_data()
    {
        var order = Lab.Shell("(" + Saves + ") & while ! [ -e ready ]; do sleep 0.02; done; exit 4");
        await Lab.StartAsync(order);
        var end = await Lab.EndOf(order);

        Assert.Equal((RunEndCause.Exited, 4), (end.Cause, end.ExitCode));
        Assert.Equal("saved", await Lab.Written("saved"));
    }

    [Fact]
    public async Task What_outlives_the_start_script_and_its_grace_is_killed()
    {
        var order = Lab.Shell("(trap '' TERM; echo up > up; while :; do sleep 0.1; done) & echo $! > child; setsid sh -c \"trap '' TERM; echo up > out; while :; do sleep 0.1; done\" & echo $! > stray; wait");
        await Lab.StartAsync(order);
        await Lab.Written("up");
        await Lab.Written("out");
        var asked = DriverLab.BootMs();
        await Lab.StopAsync(order, graceMs: 400);

        Assert.True((await Lab.EndOf(order)).EndedBootMs >= asked + 400);
        var (child, stray) = (await Lab.PidWritten("child"), await Lab.PidWritten("stray"));
        await DriverLab.Until("both are dead", () => !DriverLab.IsAlive(child) && !DriverLab.IsAlive(stray));
    }

    [Fact]
    public async Task A_program_gets_its_folder_and_nothing_but_its_environment()
    {
        var order = Lab.Shell("pwd > folder; env | sort > env; cat <&0 > input; echo done > done");
        await Lab.StartAsync(order with { Environment = new Dictionary<string, string> { ["OWN"] = "a b=c\nd", ["PATH"] = "/usr/bin:/bin" } });
        await Lab.Written("done");

        Assert.Equal(Lab.Folder, await Lab.Written("folder"));
        var environment = await Lab.Written("env");
        Assert.Contains("OWN=a b=c\n", environment, StringComparison.Ordinal);
        Assert.DoesNotContain("DOTNET", environment, StringComparison.Ordinal);
        Assert.DoesNotContain("HOME=", environment, StringComparison.Ordinal);
        Assert.Empty(File.ReadAllText(Path.Combine(Lab.Folder, "input")));
    }

    [Fact]
    public async Task A_program_starts_with_clean_signals_and_no_files_of_others()
    {
        await Lab.StartAsync(Lab.Shell("grep -E '^Sig(Blk|Ign)' /proc/self/status > signals; ls /proc/self/fd > files; umask > mask; ps -o sid= -p $$ > session; echo $$ > pid"));
        var pid = await Lab.PidWritten("pid");

        Assert.All((await Lab.Written("signals")).Split('\n'), line => Assert.Equal(0UL, Convert.ToUInt64(line.Split('\t')[1], 16) & 0x7fffffff));
        Assert.Equal(["0", "1", "2", "3"], (await Lab.Written("files")).Split('\n'));
        Assert.Equal("0022", await Lab.Written("mask"));
        Assert.Equal(pid, await Lab.PidWritten("session"));
    }

    [Fact]
    public async Task A_program_has_the_soft_limit_of_open_files_that_a_login_has_and_may_raise_it()
    {
        await Lab.StartAsync(Lab.Shell("ulimit -Sn > soft; ulimit -Sn 4096; ulimit -Sn > raised; ulimit -Sn 1024; cat /proc/self/oom_score_adj > score"));

        Assert.Equal(("1024", "4096", "0"), (await Lab.Written("soft"), await Lab.Written("raised"), await Lab.Written("score")));
    }

    [Theory]
    [InlineData("kill -USR1 $$", 10)]
    [InlineData("kill -KILL $$", 9)]
    public async Task The_signal_that_ended_it_is_known(string script, int signal)
    {
        var order = Lab.Shell(script);
        await Lab.StartAsync(order);
        var end = await Lab.EndOf(order);

        Assert.Equal((RunEndCause.Exited, null, signal), (end.Cause, end.ExitCode, end.Signal));
    }

    [Theory]
    [InlineData("/nowhere/program", "no such file")]
    [InlineData("/etc/passwd", "permission denied")]
    [InlineData("/etc", "folder")]
    [InlineData("relative", "absolute")]
    public async Task A_program_that_cannot_run_is_a_clear_error(string program, string reason)
    {
        var order = Lab.Shell("") with { Command = [program] };

        var refusal = await Assert.ThrowsAsync<DriverException>(() => Lab.StartAsync(order));
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
        Assert.Contains(program, refusal.Message, StringComparison.Ordinal);
        Assert.Null(await Lab.FindAsync(order));
    }

    [RootFact]
    public async Task What_cannot_run_as_its_user_is_a_clear_error()
    {
        var secret = Path.Combine(Lab.Folder, "secret");
        File.Copy("/bin/sleep", secret);
        File.SetUnixFileMode(secret, UnixFileMode.UserRead);

        var forbidden = await Assert.ThrowsAsync<DriverException>(() => Lab.StartAsync(Lab.Shell("") with { Command = [secret, "1"], User = "nobody", WorkingDirectory = "/" }));
        Assert.Contains("permission denied", forbidden.Message, StringComparison.OrdinalIgnoreCase);
        var missing = await Assert.ThrowsAsync<DriverException>(() => Lab.StartAsync(Lab.Shell("") with { User = "no-such-user" }));
        Assert.Contains("no-such-user", missing.Message, StringComparison.Ordinal);
    }

    [RootFact]
    public async Task A_program_that_is_not_root_has_the_capabilities_of_its_order_alone()
    {
        var order = Lab.Shell("grep CapEff /proc/self/status | cut -f 2 > /tmp/$OUT; sleep 100") with { User = "nobody", WorkingDirectory = "/", Capabilities = ["NET_BIND_SERVICE", "SYS_NICE"] };
        var file = Path.Combine("/tmp", Path.GetRandomFileName());
        try
        {
            await Lab.StartAsync(order with { Environment = new Dictionary<string, string>(order.Environment) { ["OUT"] = Path.GetFileName(file) } });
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
        var refusal = await Assert.ThrowsAsync<DriverException>(() => Lab.StartAsync(Lab.Shell("") with { WorkingDirectory = "/nowhere" }));
        Assert.Contains("/nowhere", refusal.Message, StringComparison.Ordinal);
    }
}
