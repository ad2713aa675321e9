using Pryvd.Backup;
using Pryvd.Operations.Work;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Operations;

/// <summary>S5: the process that saves an instance freezes its writes and always thaws them, even after a failure.</summary>
public sealed class SaveHooksTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public SaveHooksTests() => File.WriteAllText(_folder.In("note"), "");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Writes_are_frozen_only_during_the_save()
    {
        Assert.Equal("saved", await CreateHooks("true").DuringAsync(null, _ => SaveAsync(), default));
        Assert.Equal(["freeze", "save", "thaw"], await LogAsync());
        Assert.False(File.Exists(_folder.In("note")));
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task Writes_resume_when_the_freeze_fails_or_the_repository_hangs()
    {
        var refused = await Assert.ThrowsAsync<ResticException>(() =>
            CreateHooks("echo busy; false").DuringAsync(null, _ => SaveAsync(), default)
        );
        Assert.Equal("hook freeze exited with code 1: busy", refused.Message);

        // The limit includes the time for writing the marker file and running the freeze hook.
        var hangs = CreateHooks("true") with { MaxFreezeTime = TimeSpan.FromSeconds(4) };
        var late = await Assert.ThrowsAsync<ResticException>(() =>
            hangs.DuringAsync(null, async stop => $"{await Task.Delay(-1, stop).ContinueWith(_ => 0, stop)}", default)
        );
        Assert.Contains(
            "backup of core/0 was stopped because its writes were frozen for the maximum of 4 s",
            late.Message,
            StringComparison.Ordinal
        );
        Assert.Equal(["freeze", "thaw", "freeze", "thaw"], await LogAsync());
    }

    /// <summary>The daemon finds the marker file later and retries the thaw.</summary>
    [Fact]
    public async Task The_marker_file_remains_when_the_thaw_fails()
    {
        await (CreateHooks("true") with { After = Hook("thaw", "false") }).DuringAsync(null, _ => SaveAsync(), default);
        Assert.True(File.Exists(_folder.In("note")));
    }

    /// <summary>A component with these hooks freezes its own writes, for snapshots as well.</summary>
    [Fact]
    public async Task A_snapshot_runs_between_the_hooks_and_is_cancelled_on_timeout()
    {
        var hooks = CreateHooks("true") with { PauseLimit = TimeSpan.FromMilliseconds(300) };
        Assert.Null(await hooks.HoldAsync(null!, hooks.PauseLimit, _ => SaveAsync(), default));
        var tooSlow = await hooks.HoldAsync(null!, hooks.PauseLimit, stop => Task.Delay(-1, stop), default);
        Assert.Contains("0.3 s (pryvd.hold_ms)", tooSlow, StringComparison.Ordinal);
        Assert.Contains("'pryvd node use-btrfs'", tooSlow, StringComparison.Ordinal);
        Assert.Equal(
            "hook freeze exited with code 1: busy",
            await CreateHooks("echo busy; false").HoldAsync(null!, hooks.PauseLimit, _ => SaveAsync(), default)
        );

        Assert.Equal(["freeze", "save", "thaw", "freeze", "thaw", "freeze", "thaw"], await LogAsync());
        Assert.False(File.Exists(_folder.In("note")));
    }

    private SaveHooks CreateHooks(string freeze) =>
        new("core/0", _folder.Path, Hook("freeze", freeze)) { After = Hook("thaw", "true"), Note = _folder.In("note") };

    private ReadyHook Hook(string name, string more) =>
        new(
            name,
            ["/bin/sh", "-c", $"echo {name} >>log; {more}"],
            new Dictionary<string, string> { ["PATH"] = "/usr/bin:/bin" },
            _folder.Path,
            null,
            TimeSpan.FromSeconds(10),
            "",
            null
        );

    private async Task<string> SaveAsync()
    {
        await File.AppendAllTextAsync(_folder.In("log"), "save\n");
        return "saved";
    }

    private async Task<string[]> LogAsync() => await File.ReadAllLinesAsync(_folder.In("log"));
}
