using Pryvd.Backup;
using Pryvd.Operations.Work;

namespace Pryvd.Tests.Backup;

/// <summary>A backup has the files of one moment, or it fails.</summary>
public sealed partial class BackupCatalogTests
{
    private BackupTaskSpec RunningTask =>
        new()
        {
            Action = BackupTaskSpec.Save,
            Subject = "core/1",
            Tags = StoredBackup.TagsOf(Cluster, "n1", 7),
            Paths = ["."],
            Beside = _folder.In("beside"),
            Before = _folder.In("before"),
            IsWritten = true,
        };

    [ResticFact]
    public async Task A_longer_pause_follows_one_that_is_too_short()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");

        await SaveWithAsync(RunningTask, new PausingHooks { Needed = TimeSpan.FromSeconds(30) });

        Assert.True(Assert.Single(await new BackupCatalog(Open()).ListAsync(default)).IsPointInTime);
    }

    [ResticFact]
    public async Task A_backup_fails_if_no_pause_is_long_enough_and_keeps_the_live_files()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");

        var failure = await Assert.ThrowsAsync<IOException>(() =>
            SaveWithAsync(RunningTask, new PausingHooks { Needed = TimeSpan.FromHours(1) })
        );

        var torn = Assert.Single(await new BackupCatalog(Open()).ListAsync(default));
        Assert.False(torn.IsPointInTime);
        Assert.Contains(torn.ShortId, failure.Message, StringComparison.Ordinal);
        Assert.Contains("'pryvd component stop core'", failure.Message, StringComparison.Ordinal);
    }

    [ResticFact]
    public async Task A_stopped_instance_needs_no_snapshot()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");

        await SaveWithAsync(RunningTask with { IsStopped = true }, new PausingHooks { Needed = TimeSpan.FromHours(1) });

        Assert.True(Assert.Single(await new BackupCatalog(Open()).ListAsync(default)).IsPointInTime);
    }

    [ResticFact]
    public async Task An_instance_that_starts_during_its_backup_is_saved_again_from_a_snapshot()
    {
        await PrepareAsync();
        var writer = new BackupWriter(Open(), _progress.Add)
        {
            Now = () =>
            {
                File.WriteAllText($"{Home}/data", "half a transaction");
                return DateTimeOffset.UtcNow;
            },
        };
        var hooks = new PausingHooks { OnPause = () => File.WriteAllText($"{Home}/data", "paused") };

        await BackupProcess.SaveAsync(writer, RunningTask with { IsStopped = true }, Home, hooks, _progress.Add, default);

        await FetchAsync(Assert.Single(await new BackupCatalog(Open()).ListAsync(default)).Id);
        Assert.Equal("paused", await File.ReadAllTextAsync($"{RestoreFolder}/data"));
    }

    /// <summary>The server puts back every backup that was deleted.</summary>
    [ResticFact]
    public async Task A_torn_attempt_that_cannot_be_deleted_counts_as_no_backup_and_expires_first()
    {
        await PrepareAsync();
        var (place, kept) = (_folder.In("place"), _folder.In("kept"));
        await File.WriteAllTextAsync(
            _folder.In("server"),
            $"mkdir -p {kept}; cp -rn {place}/snapshots/. {kept}; cp -rn {kept}/. {place}/snapshots; exec /usr/lib/openssh/sftp-server"
        );
        var appendOnly = new Repository(
            "server",
            new Dictionary<string, string>(Key("right")) { [Repository.LocationVariable] = $"sftp:server:{place}" },
            ["-o", $"sftp.command=sh {_folder.In("server")}"]
        );
        var writer = new BackupWriter(appendOnly, _progress.Add)
        {
            Now = () =>
            {
                File.WriteAllText($"{Home}/data", "half a transaction");
                return DateTimeOffset.UtcNow;
            },
        };

        var task = RunningTask with { IsStopped = true };
        await BackupProcess.SaveAsync(writer, task, Home, new PausingHooks(), _progress.Add, default);

        var stored = await new BackupCatalog(Open()).ListAsync(default);
        Assert.Equal([false, true], stored.Select(backup => backup.IsSalvage));
        Assert.Equal([stored[1]], Retention.Expired("last=10", stored, BackupSubjects.Unknown, DateTimeOffset.UtcNow));
    }

    [ResticFact]
    public async Task An_attempt_whose_process_ended_before_its_check_is_discarded_by_the_next_backup()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");
        var task = RunningTask with { Tags = [.. RunningTask.Tags, StoredBackup.PointInTimeTag] };
        await Assert.ThrowsAsync<IOException>(() =>
            new BackupWriter(Open(), _progress.Add).TryRunAsync(task, Home, null, () => throw new IOException("killed"), default)
        );

        await SaveWithAsync(RunningTask, new PausingHooks());
        await SaveWithAsync(RunningTask, new PausingHooks());

        Assert.Equal(
            [false, false, true],
            (await new BackupCatalog(Open()).ListAsync(default)).Select(backup => backup.IsSalvage)
        );
    }

    [ResticFact(mounts: true)]
    public async Task A_snapshot_uses_the_reserve_of_the_disk_and_the_backup_fails_when_that_is_too_small()
    {
        await PrepareAsync();
        await RunAsync(_folder.Path, "mkdir disk; truncate -s 4G image; mkfs.ext4 -q -m0 image; mount -o loop image disk");
        try
        {
            var (disk, task) = (_folder.In("disk"), RunningTask with { Beside = _folder.In("disk/beside") });
            await RunAsync(disk, "mkdir home; yes | head -c 20M >home/data");
            Task LeaveAsync(long megabytes) =>
                RunAsync(disk, $"fallocate -l {new DriveInfo(disk).AvailableFreeSpace - (megabytes << 20)} other-{megabytes}");
            Task SaveHomeAsync() =>
                BackupProcess.SaveAsync(
                    new BackupWriter(Open(), _progress.Add),
                    task,
                    $"{disk}/home",
                    new PausingHooks(),
                    _progress.Add,
                    default
                );

            await LeaveAsync(megabytes: 200);
            await SaveHomeAsync();
            await RunAsync(disk, "yes no | head -c 20M 1<>home/data");
            await LeaveAsync(megabytes: 70);
            var failure = await Assert.ThrowsAsync<IOException>(SaveHomeAsync);

            Assert.Contains("Free at least", failure.Message, StringComparison.Ordinal);
            Assert.Equal(
                [false, true],
                (await new BackupCatalog(Open()).ListAsync(default)).Select(copy => copy.IsPointInTime == true)
            );
        }
        finally
        {
            await RunAsync(_folder.Path, "umount --lazy disk");
        }
    }

    private Task<string> SaveWithAsync(BackupTaskSpec task, PausingHooks hooks) =>
        BackupProcess.SaveAsync(new BackupWriter(Open(), _progress.Add), task, Home, hooks, _progress.Add, default);

    /// <summary>Stands for the guard, with the limits of a backup job.</summary>
    private sealed class PausingHooks : IBackupHooks
    {
        /// <summary>A pause with a lower limit ends before the copy is finished.</summary>
        public TimeSpan Needed { get; init; }

        public Action OnPause { get; init; } = () => { };

        public IReadOnlyList<TimeSpan> PauseLimits =>
            new SaveHooks("core/1", "", Before: null) { AllowsLongPause = true }.PauseLimits;

        public Task<string> DuringAsync(Func<CancellationToken, Task<string>> save, CancellationToken cancel) => save(cancel);

        public async Task<string?> FreezeAsync(TimeSpan limit, Func<CancellationToken, Task> work, CancellationToken cancel)
        {
            OnPause();
            await work(cancel);
            return limit < Needed ? "the pause was too short" : null;
        }
    }
}
