using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Operations.Work;
using Pryvd.Tests.Agent.Drivers;
using Pryvd.Tests.Outside;

namespace Pryvd.Tests.Operations;

/// <summary>A copy equals its source or fails, whatever rsync reports. OLD_RSYNC may name an rsync before 3.3.0.</summary>
public sealed class VerifiedCopyTests : IAsyncLifetime
{
    private readonly GuardLab _lab = new();
    private CopyProgress _progress = null!;
    private TreeSource _source = null!;

    private string Home => $"{_lab.Folder}/home";

    private string Copy => $"{_lab.Folder}/copy";

    [ProgramFact("rsync", asRoot: true)]
    public async Task An_old_rsync_copies_files_that_now_end_in_zeros_and_keeps_holes()
    {
        var old = Environment.GetEnvironmentVariable("OLD_RSYNC") ?? Rsync.Find("here");
        var rounds = Rounds(
            $"""
            [ "$1" != --version ] || exec echo 'rsync  version 3.2.7  protocol version 31'
            exec {old} "$@"
            """
        );
        await File.WriteAllBytesAsync($"{Home}/live", [1, 2, 3, 4]);
        await File.WriteAllBytesAsync($"{Home}/last", [1, 2, 3, 4]);
        await rounds.CopyLiveAsync(verify: false, default);

        await File.WriteAllBytesAsync($"{Home}/live", [1, 2, 0, 0]);
        await using (var sparse = File.Create($"{Home}/sparse"))
        {
            sparse.Position = 64 << 20;
            sparse.WriteByte(1);
        }

        await rounds.CopyLiveAsync(verify: false, default);
        Assert.Equal([1, 2, 0, 0], await File.ReadAllBytesAsync($"{Copy}/live"));

        await File.WriteAllBytesAsync($"{Home}/last", [1, 2, 3, 0]);
        _source.IsLive = false;
        await rounds.CopyFinalAsync(default);

        Assert.Equal([1, 2, 3, 0], await File.ReadAllBytesAsync($"{Copy}/last"));
        Assert.InRange(DirectoryTree.Size(Copy), 0, 1 << 20);
    }

    [ProgramFact("rsync", asRoot: true)]
    public async Task A_copy_that_stays_wrong_fails_while_the_instance_still_runs()
    {
        await File.WriteAllTextAsync($"{Home}/data", "right");

        await Assert.ThrowsAsync<WorkException>(() =>
            Damaging($"printf wrong >{Copy}/data").CopyLiveAsync(verify: false, default)
        );
    }

    [ProgramFact("rsync", asRoot: true)]
    public async Task A_last_copy_fails_if_a_file_is_wrong_or_missing()
    {
        await File.WriteAllTextAsync($"{Home}/data", "older");
        await Damaging(":").CopyLiveAsync(verify: false, default);
        await File.WriteAllTextAsync($"{Home}/data", "right");
        _source.IsLive = false;

        await Assert.ThrowsAsync<WorkException>(() => Damaging($"printf wrong >{Copy}/data").CopyFinalAsync(default));
        await Assert.ThrowsAsync<WorkException>(() => Damaging($"rm {Copy}/data").CopyFinalAsync(default));
        await Damaging(":").CopyFinalAsync(default);

        Assert.Equal("right", await File.ReadAllTextAsync($"{Copy}/data"));
    }

    [ProgramFact("rsync", asRoot: true)]
    public async Task Verify_finds_and_repairs_damage_in_files_that_were_verified_before()
    {
        await File.WriteAllTextAsync($"{Home}/data", "right");
        File.SetLastWriteTimeUtc($"{Home}/data", DateTime.UnixEpoch);
        var rounds = Damaging(":");
        await rounds.CopyLiveAsync(verify: false, default);
        await File.WriteAllTextAsync($"{Copy}/data", "wrong");
        File.SetLastWriteTimeUtc($"{Copy}/data", DateTime.UnixEpoch);

        await rounds.CopyLiveAsync(verify: true, default);

        Assert.Equal("right", await File.ReadAllTextAsync($"{Copy}/data"));
    }

    [ProgramFact("rsync", asRoot: true)]
    public async Task A_last_copy_replaces_a_folder_with_a_hard_link_to_a_named_pipe()
    {
        var rounds = Damaging(":");
        Directory.CreateDirectory($"{Home}/link");
        await rounds.CopyLiveAsync(verify: false, default);
        using var change = System.Diagnostics.Process.Start("sh", ["-c", $"cd {Home} && rmdir link && mkfifo a && ln a link"]);
        await change.WaitForExitAsync();
        _source.IsLive = false;

        await rounds.CopyFinalAsync(default);

        Assert.True(File.Exists($"{Copy}/link"));
    }

    [ProgramFact("rsync", asRoot: true)]
    public async Task A_local_copy_is_verified_too()
    {
        await File.WriteAllTextAsync($"{Home}/data", "right");
        var source = new SourceReader(new FolderSource("here", new HomeSourceCommands(Home, ConfigPath: "")), progress: null);
        var files = new ChangedFileTracker(_lab.Driver, Copy, $"{_lab.Folder}/lists", source);

        await files.CopyOnceAsync(stop => File.WriteAllTextAsync($"{Copy}/data", "right", stop), TimeSpan.Zero, default);
        await Assert.ThrowsAsync<WorkException>(() =>
            files.CopyOnceAsync(stop => File.WriteAllTextAsync($"{Copy}/data", "wrong", stop), TimeSpan.Zero, default)
        );
    }

    public async Task InitializeAsync()
    {
        Directory.CreateDirectory(Home);
        Directory.CreateDirectory(Copy);
        await File.WriteAllTextAsync($"{Home}/{HomeMarker.FileName}", "{}");
        _progress = new CopyProgress($"{_lab.Folder}/progress", TimeProvider.System);
        _source = new TreeSource(_lab.Driver, new HomeSourceCommands(Home, $"{_lab.Folder}/rsync.conf"), random: null);
    }

    public async Task DisposeAsync()
    {
        _progress.Dispose();
        await _lab.DisposeAsync();
    }

    private CopyRounds Damaging(string damage) =>
        Rounds(
            $"""
            rsync "$@" || exit
            [ "$1" = --version ] || {damage}
            """
        );

    /// <param name="script">Runs in place of rsync at the target.</param>
    private CopyRounds Rounds(string script)
    {
        var program = $"{_lab.Folder}/rsync-{Guid.NewGuid():N}";

        // Installed by another process: a file that this one has had open for writing may be busy when it is executed.
        File.WriteAllText($"{program}.text", $"#!/bin/sh\n{script}\n");
        using var install = System.Diagnostics.Process.Start("install", [$"{program}.text", program]);
        install.WaitForExit();
        var files = new ChangedFileTracker(_lab.Driver, Copy, $"{_lab.Folder}/lists", new SourceReader(_source, _progress));
        return new CopyRounds(new CopyPass(_lab.Driver, new HomeCopy(program, Copy), _progress, _source), files);
    }
}
