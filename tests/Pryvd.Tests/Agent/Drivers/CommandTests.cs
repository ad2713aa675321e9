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
    public async Task A_helper_that_holds_its_output_open_is_not_waited_for(bool atGuard, string script, int exitCode)
    {
        var ended = await Command($"echo said; {script}", atGuard).RunAsync(CancellationToken.None);

        Assert.Equal((exitCode, "said\n"), (ended.ExitCode, ended.Output));
    }

    [Fact]
    public async Task All_that_it_wrote_is_kept_up_to_the_bound()
    {
        var whole = await (Command("head -c 300000 /dev/zero | tr '\\0' x; echo end") with { MaxOutput = 1 << 20 }).RunAsync(CancellationToken.None);
        Assert.Equal((300_004, true), (whole.Output.Length, whole.Output.EndsWith("xend\n", StringComparison.Ordinal)));

        var file = Path.Combine(_lab.Folder, "output");
        await (Command("echo out; echo err >&2; head -c 300000 /dev/zero") with { MaxOutput = 1_000, OutputFile = file }).RunAsync(CancellationToken.None);
        Assert.Equal(1_000, new FileInfo(file).Length);
        Assert.Equal(["out", "err"], File.ReadLines(file).Take(2));
    }

    /// <summary>If the guard is late, the pipe is already closed and its descriptor number belongs to another file.</summary>
    [Fact]
    public void It_writes_to_no_other_file_that_has_the_number_of_its_pipe_by_now()
    {
        var (asked, other) = (Path.Combine(_lab.Folder, "asked"), Path.Combine(_lab.Folder, "other"));
        File.WriteAllText(other, "precious");
        GuardCommand order;
        using (var pipe = File.Create(asked))
        {
            order = GuardMessages.CommandOf(new CommandOrder(["/bin/echo", "said"], new Dictionary<string, string>(), "/", null, 1_000, $"/proc/{Environment.ProcessId}/fd/{pipe.SafeFileHandle.DangerousGetHandle()}", "/dev/null"));
        }

        Assert.NotEqual(0UL, order.OutputInode);
        using var held = File.OpenHandle(other, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        order.Output = $"/proc/{Environment.ProcessId}/fd/{held.DangerousGetHandle()}";
        Assert.Contains("the caller is gone", Assert.Throws<GuardException>(() => Spawner.Spawn(order, [])).Message, StringComparison.Ordinal);
        Assert.Equal("precious", File.ReadAllText(other));
    }

    [Fact]
    public async Task At_its_timeout_it_ends_with_all_that_it_started_wherever_that_went()
    {
        var command = Command("sleep 100 & echo $! > child; setsid sleep 100 & echo $! > stray; exec sleep 100") with { Timeout = TimeSpan.FromSeconds(1) };

        Assert.Null((await command.RunAsync(CancellationToken.None)).ExitCode);
        var (child, stray) = (await _lab.PidWritten("child"), await _lab.PidWritten("stray"));
        await DriverLab.Until("all are dead", () => !DriverLab.IsAlive(child) && !DriverLab.IsAlive(stray));
    }

    [RootFact]
    public async Task It_runs_as_its_user_with_all_of_that_users_rights()
    {
        var ended = await (Command("id -un; grep NoNewPrivs /proc/self/status; echo again > /dev/stdout", folder: "/") with { User = "nobody" }).RunAsync(CancellationToken.None);

        Assert.Equal(["nobody", "NoNewPrivs:\t0", "again"], ended.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task It_ends_when_nobody_waits_for_it_any_more(bool cancelled)
    {
        using var cancel = new CancellationTokenSource();
        var running = Command("echo $$ > pid; exec sleep 100").RunAsync(cancel.Token);
        var pid = await _lab.PidWritten("pid");
        await (cancelled ? cancel.CancelAsync() : _lab.EndDaemonAsync());

        await Assert.ThrowsAnyAsync<Exception>(() => running);
        await DriverLab.Until("it is dead", () => !DriverLab.IsAlive(pid));
    }

    [Fact]
    public async Task What_a_dead_guard_had_begun_ends_with_the_next_one()
    {
        var running = Command("echo $$ > pid; exec sleep 100").RunAsync(CancellationToken.None);
        var pid = await _lab.PidWritten("pid");
        await _lab.KillGuardAsync();

        await Assert.ThrowsAsync<DriverException>(() => running);
        await _lab.Driver.ListAsync(CancellationToken.None);
        await DriverLab.Until("it is dead", () => !DriverLab.IsAlive(pid));
    }

    [Fact]
    public async Task Many_that_hang_hold_up_neither_one_another_nor_other_calls()
    {
        var hanging = Enumerable.Range(0, 50).Select(_ => (Command("exec sleep 100") with { Timeout = TimeSpan.FromSeconds(2) }).RunAsync(CancellationToken.None)).ToList();
        var order = _lab.Shell("exec sleep 100");
        await _lab.StartAsync(order);
        Assert.Equal(0, (await Command("exit 0").RunAsync(CancellationToken.None)).ExitCode);

        Assert.All(await Task.WhenAll(hanging), ended => Assert.Null(ended.ExitCode));
        Assert.Null((await _lab.FindAsync(order))!.End);
    }

    private BoundedCommand Command(string script, bool atGuard = true, string? folder = null) =>
        new(["/bin/sh", "-c", script], new Dictionary<string, string> { ["PATH"] = "/usr/bin:/bin" }, folder ?? _lab.Folder)
        {
            Driver = atGuard ? _lab.Driver : null, Timeout = TimeSpan.FromSeconds(30), MaxOutput = 4_096,
        };
}
