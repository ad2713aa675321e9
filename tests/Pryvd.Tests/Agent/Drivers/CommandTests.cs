using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Guard;

namespace Pryvd.Tests.Agent.Drivers;

/// <summary>
/// Short commands that the guard or the daemon runs. A command ends when its process exits, or is killed with all its descendants
/// at its timeout.
/// </summary>
public sealed class CommandTests : IAsyncLifetime
{
    private readonly GuardLab _lab = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _lab.DisposeAsync();

    [Theory]
    [InlineData(true, "sleep 100 & exit 0", 0)]
    [InlineData(true, "setsid sleep 100 & exit 0", 0)]
    [InlineData(true, "sleep 100 & exit 7", 7)]
    [InlineData(false, "sleep 100 & exit 0", 0)]
    [InlineData(false, "sleep 100 & exit 7", 7)]
    public async Task A_helper_that_holds_its_output_open_is_not_waited_for(bool viaGuard, string script, int exitCode)
    {
        var result = await Command($"echo said; {script}", viaGuard).RunAsync(CancellationToken.None);

        Assert.Equal((exitCode, "said\n"), (result.ExitCode, result.Output));
    }

    [Fact]
    public async Task Output_is_kept_up_to_the_limit()
    {
        var complete = await (Command("head -c 300000 /dev/zero | tr '\\0' x; echo end") with { MaxOutput = 1 << 20 }).RunAsync(
            CancellationToken.None
        );
        Assert.Equal((300_004, true), (complete.Output.Length, complete.Output.EndsWith("xend\n", StringComparison.Ordinal)));

        var file = Path.Combine(_lab.Folder, "output");
        await (
            Command("echo out; echo err >&2; head -c 300000 /dev/zero") with
            {
                MaxOutput = 1_000,
                OutputFile = file,
            }
        ).RunAsync(CancellationToken.None);
        Assert.Equal(1_000, new FileInfo(file).Length);
        Assert.Equal(["out", "err"], File.ReadLines(file).Take(2));
    }

    /// <summary>If the guard is late, the pipe is already closed and its descriptor number belongs to another file.</summary>
    [Fact]
    public void A_command_does_not_write_to_another_file_that_reuses_the_descriptor_of_its_pipe()
    {
        var (pipePath, other) = (Path.Combine(_lab.Folder, "asked"), Path.Combine(_lab.Folder, "other"));
        File.WriteAllText(other, "precious");
        GuardCommand request;
        using (var pipe = File.Create(pipePath))
        {
            request = GuardMessages.CommandOf(
                new CommandRequest(
                    ["/bin/echo", "said"],
                    new Dictionary<string, string>(),
                    "/",
                    null,
                    1_000,
                    $"/proc/{Environment.ProcessId}/fd/{pipe.SafeFileHandle.DangerousGetHandle()}",
                    "/dev/null"
                )
            );
        }

        Assert.NotEqual(0UL, request.OutputInode);
        using var handle = File.OpenHandle(other, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        request.Output = $"/proc/{Environment.ProcessId}/fd/{handle.DangerousGetHandle()}";
        Assert.Contains(
            "the client disconnected",
            Assert.Throws<GuardException>(() => Spawner.Spawn(request, [])).Message,
            StringComparison.Ordinal
        );
        Assert.Equal("precious", File.ReadAllText(other));
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task At_its_timeout_a_command_is_killed_with_all_its_descendants()
    {
        var command = Command("sleep 100 & echo $! > child; setsid sleep 100 & echo $! > stray; exec sleep 100") with
        {
            Timeout = TimeSpan.FromSeconds(3),
        };

        Assert.Null((await command.RunAsync(CancellationToken.None)).ExitCode);
        var (child, stray) = (await _lab.PidWritten("child"), await _lab.PidWritten("stray"));
        await DriverLab.Until("all are dead", () => !DriverLab.IsAlive(child) && !DriverLab.IsAlive(stray));
    }

    [RootFact]
    public async Task A_command_runs_as_its_user_with_all_rights_of_that_user()
    {
        var result = await (
            Command("id -un; grep NoNewPrivs /proc/self/status; echo again > /dev/stdout", folder: "/") with
            {
                User = "nobody",
            }
        ).RunAsync(CancellationToken.None);

        Assert.Equal(["nobody", "NoNewPrivs:\t0", "again"], result.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_command_is_killed_when_its_caller_cancels_or_dies(bool cancelled)
    {
        using var cancel = new CancellationTokenSource();
        var running = Command("echo $$ > pid; exec sleep 100").RunAsync(cancel.Token);
        var pid = await _lab.PidWritten("pid");
        await (cancelled ? cancel.CancelAsync() : _lab.EndDaemonAsync());

        await Assert.ThrowsAnyAsync<Exception>(() => running);
        await DriverLab.Until("it is dead", () => !DriverLab.IsAlive(pid));
    }

    [Fact]
    public async Task The_next_guard_kills_the_commands_of_a_dead_guard()
    {
        var running = Command("echo $$ > pid; exec sleep 100").RunAsync(CancellationToken.None);
        var pid = await _lab.PidWritten("pid");
        await _lab.KillGuardAsync();

        await Assert.ThrowsAsync<DriverException>(() => running);
        await _lab.Driver.ListAsync(CancellationToken.None);
        await DriverLab.Until("it is dead", () => !DriverLab.IsAlive(pid));
    }

    [Fact]
    public async Task Many_hanging_commands_block_neither_each_other_nor_other_calls()
    {
        var hanging = Enumerable
            .Range(0, 50)
            .Select(_ => (Command("exec sleep 100") with { Timeout = TimeSpan.FromSeconds(2) }).RunAsync(CancellationToken.None))
            .ToList();
        var request = _lab.Shell("exec sleep 100");
        await _lab.StartAsync(request);
        Assert.Equal(0, (await Command("exit 0").RunAsync(CancellationToken.None)).ExitCode);

        Assert.All(await Task.WhenAll(hanging), result => Assert.Null(result.ExitCode));
        Assert.Null((await _lab.FindAsync(request))!.End);
    }

    /// <summary>The commands overlap, so that a busy processor sometimes delays the guard just after a start.</summary>
    [Fact]
    public Task A_command_begins_with_the_limit_of_open_files_of_a_login_and_keeps_a_raised_one() =>
        Parallel.ForAsync(0, 300, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (_, cancel) =>
        {
            var result = await Command("ulimit -Sn; ulimit -Sn 4096; sh -c 'ulimit -Sn'; exit").RunAsync(cancel);
            Assert.Equal("1024\n4096\n", result.Output);
        });

    private BoundedCommand Command(string script, bool viaGuard = true, string? folder = null) =>
        new(["/bin/sh", "-c", script], new Dictionary<string, string> { ["PATH"] = "/usr/bin:/bin" }, folder ?? _lab.Folder)
        {
            Driver = viaGuard ? _lab.Driver : null,
            Timeout = TimeSpan.FromSeconds(30),
            MaxOutput = 4_096,
        };
}
