using System.Collections.Concurrent;
using System.Diagnostics;
using System.IO.MemoryMappedFiles;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Backup.Snapshots;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Tests.Cli;
using Pryvd.Tests.Identity;
using Node = Pryv.V1.Node;

namespace Pryvd.Tests.Backup;

/// <summary>S5: tests backups with a real restic repository in a local folder.</summary>
[Trait("Length", "Slow")]
public sealed partial class BackupCatalogTests : IDisposable
{
    private const string Cluster = "prod-0a1b2c3d";

    private readonly TemporaryFolder _folder = new();
    private readonly ConcurrentBag<string> _progress = [];

    private string Home => _folder.In("home");

    private string RestoreFolder => _folder.In("back");

    public void Dispose()
    {
        DirectoryTree.Delete(Home);
        DirectoryTree.Delete(RestoreFolder);
        _folder.Dispose();
    }

    [ResticFact]
    public async Task A_restore_preserves_links_modes_and_names_that_are_not_UTF8()
    {
        await PrepareAsync();
        await ShellAsync(
            "mkdir sub; echo one >sub/one; chmod 640 sub/one; ln -s /etc/passwd out; ln sub/one two; "
                + "truncate -s 1M holes; touch \"$(printf 'caf\\351')\"; mkfifo pipe"
        );

        // Creating a device file requires root.
        await ShellAsync("mkdir many; cd many; seq 10000 | xargs touch; [ \"$(id -u)\" != 0 ] || mknod null c 1 3");
        var copy = await SaveAsync("core/1");

        Assert.Equal(("core/1", Cluster, "n1", 7L), (copy.Subject, copy.Cluster, copy.Node, copy.Generation));
        await FetchAsync(copy.Id);
        Assert.Equal(await ListingAsync(Home), await ListingAsync(RestoreFolder));
    }

    /// <summary>
    /// Writes to a mapped page update the file's modification time only once until the page is flushed, and restic detects
    /// changes by that time.
    /// </summary>
    [ResticFact]
    public async Task Writes_to_a_mapped_file_after_a_backup_are_in_the_next_backup()
    {
        await PrepareAsync();
        await File.WriteAllBytesAsync($"{Home}/mapped", new byte[4096]);
        using var file = MemoryMappedFile.CreateFromFile($"{Home}/mapped");
        using var page = file.CreateViewAccessor();
        for (byte written = 1; written <= 3; written++)
        {
            var value = written;
            page.Write(0, value);
            await SaveAsync("core/1", () => page.Write(1, value));
            page.Write(2, value);
        }

        var copy = await SaveAsync("core/1");

        await FetchAsync(copy.Id);
        Assert.Equal([3, 3, 3], (await File.ReadAllBytesAsync($"{RestoreFolder}/mapped"))[..3]);
    }

    /// <summary>A mapped write can leave size and time unchanged, and ext4 gives the next copy the inode of the previous one.</summary>
    [ResticFact(mounts: true)]
    public async Task A_change_that_keeps_size_and_time_is_in_the_next_backup_of_one_moment()
    {
        await PrepareAsync();
        await RunAsync(
            _folder.Path,
            "mkdir disk; truncate -s 1G image; mkfs.ext4 -q image; mount -o loop image disk; mkdir disk/home"
        );
        try
        {
            var request = new BackupTaskSpec
            {
                Action = BackupTaskSpec.Save,
                Subject = "core/1",
                Tags = StoredBackup.TagsOf(Cluster, "n1", 7),
                Paths = ["."],
                Beside = _folder.In("disk/beside"),
                Before = _folder.In("before"),
            };
            var modified = DateTime.UtcNow;
            foreach (var content in new[] { "one", "two" })
            {
                await File.WriteAllTextAsync(_folder.In("disk/home/data"), content);
                File.SetLastWriteTimeUtc(_folder.In("disk/home/data"), modified);
                var saving = new SnapshotBackup(
                    new BackupWriter(Open(), _progress.Add),
                    request,
                    _folder.In("disk/home"),
                    new PausingHooks()
                );
                Assert.NotNull((await saving.RunAsync(default)).Saved);
            }

            await FetchAsync((await new BackupCatalog(Open()).ListAsync(default))[0].Id);
            Assert.Equal("two", await File.ReadAllTextAsync($"{RestoreFolder}/data"));
        }
        finally
        {
            await RunAsync(_folder.Path, "umount --lazy disk");
        }
    }

    [ResticFact]
    public async Task Backups_of_one_second_are_listed_newest_first_and_dated_by_that_second()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");
        var second = new DateTimeOffset(2026, 1, 2, 3, 4, 5, TimeSpan.Zero);
        var request = new BackupTaskSpec
        {
            Action = BackupTaskSpec.Save,
            Subject = "core/1",
            Tags = StoredBackup.TagsOf(Cluster, "n1", 7),
            Paths = ["."],
        };
        List<string> newestFirst = [];
        foreach (var milliseconds in new[] { 0, 7, 60, 500, 999 })
        {
            var writer = new BackupWriter(Open(), _progress.Add) { Now = () => second.AddMilliseconds(milliseconds) };
            newestFirst.Insert(0, (await writer.RunAsync(request, Home, null, default)).Copy[..8]);
        }

        var listed = await new BackupCatalog(Open()).ListAsync(default);

        Assert.Equal(newestFirst, listed.Select(backup => backup.ShortId));
        Assert.All(listed, backup => Assert.Equal(second, backup.Time));
    }

    /// <summary>The server deletes nothing and reports success.</summary>
    [ResticFact]
    public async Task A_deletion_that_did_not_happen_is_an_error()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");
        var copy = await SaveAsync("core/1");
        var repository = _folder.In("place");
        await File.WriteAllTextAsync(
            _folder.In("server"),
            $"cp -n {repository}-snapshots/* {repository}/snapshots/; exec /usr/lib/openssh/sftp-server"
        );
        await RunAsync(_folder.Path, "cp -r place/snapshots place-snapshots");
        var keeping = new Repository(
            "server",
            new Dictionary<string, string>(Key("right")) { [Repository.LocationVariable] = $"sftp:server:{repository}" },
            ["-o", $"sftp.command=sh {_folder.In("server")}"]
        );

        await Assert.ThrowsAsync<ResticException>(() => new BackupCatalog(keeping).DeleteAsync([copy], _progress.Add, default));

        await new BackupCatalog(Open()).DeleteAsync([copy], _progress.Add, default);
        Assert.Empty(await new BackupCatalog(Open()).ListAsync(default));
    }

    /// <summary>The failed backup still exists in the repository, and restic uses it as the parent.</summary>
    [ResticFact]
    public async Task A_failed_backup_hides_no_write_from_the_next_one()
    {
        await PrepareAsync();
        await File.WriteAllBytesAsync($"{Home}/mapped", new byte[4096]);
        using var file = MemoryMappedFile.CreateFromFile($"{Home}/mapped");
        using var page = file.CreateViewAccessor();
        var request = new BackupTaskSpec
        {
            Action = BackupTaskSpec.Save,
            Subject = "core/1",
            Tags = StoredBackup.TagsOf(Cluster, "n1", 7),
            Paths = ["."],
        };
        await Assert.ThrowsAsync<IOException>(() =>
            BackupProcess.SaveAsync(
                new BackupWriter(Open(), _progress.Add),
                request,
                Home,
                new FakeBackupHooks(
                    async (save, stop) =>
                    {
                        page.Write(0, (byte)1);
                        throw new IOException(await save(stop));
                    }
                ),
                _progress.Add,
                default
            )
        );
        page.Write(0, (byte)2);

        var copy = await SaveAsync("core/1");

        await FetchAsync(copy.Id);
        Assert.Equal(2, (await File.ReadAllBytesAsync($"{RestoreFolder}/mapped"))[0]);
    }

    /// <summary>A backup is restored to a node only if the instance has lost its data. Otherwise --to names a folder.</summary>
    [ResticFact]
    public async Task A_restore_to_a_folder_named_like_a_node_suggests_the_move_command()
    {
        var node = $"n{Guid.NewGuid():N}";
        await PrepareAsync();
        await ShellAsync("echo one >data");
        await SaveAsync("core/1");
        await using var daemon = await FakeDaemon.Started();
        daemon
            .On<ListVarsRequest>(_ => new ListVarsReply
            {
                Vars = { StoredVar(BackupSettings.ToKey, _folder.In("place")), StoredVar(BackupSettings.PasswordKey, "right") },
            })
            .On<ListNodesRequest>(_ => new ListNodesReply { Nodes = { new Node { Name = node } } })
            .On<GetComponentHistoryRequest>(_ => throw FakeDaemon.Rejection(Grpc.Core.StatusCode.NotFound, "none"))
            .On<StatusRequest>(_ => new StatusReply { Cluster = "prod", ClusterId = "0a1b2c3d4e5f" })
            .On<ListComponentsRequest>(_ => new ListComponentsReply());
        try
        {
            var run = await CliRun.RunAsync(daemon, "backup", "restore", "core/1", "--to", node);

            Assert.Equal("one\n", await File.ReadAllTextAsync($"{node}/data"));
            Assert.Contains($"'pryvd move core/1 --to {node}'", run.Error.ToString(), StringComparison.Ordinal);
        }
        finally
        {
            DirectoryTree.Delete(Path.GetFullPath(node));
        }
    }

    [ResticFact]
    public async Task A_folder_gets_the_backup_of_a_purged_project_only_for_a_time_of_that_project()
    {
        await PrepareAsync();
        await ShellAsync("echo one >data");
        await SaveAsync("core/1");
        var purged = Assert.Single(await new BackupCatalog(Open()).ListAsync(default)) with { IsOfOtherLife = true };
        var created = DateTimeOffset.UtcNow.AddHours(2);
        await using var daemon = await FakeDaemon.Started();
        daemon
            .On<ListVarsRequest>(_ => new ListVarsReply
            {
                Vars = { StoredVar(BackupSettings.ToKey, _folder.In("place")), StoredVar(BackupSettings.PasswordKey, "right") },
            })
            .On<StatusRequest>(_ => new StatusReply { Cluster = "prod", ClusterId = "0a1b2c3d4e5f" })
            .On<TakeBackupRequest>(_ => new TakeBackupReply())
            .On<ListBackupsRequest>(_ => new ListBackupsReply { Backups = { Pryvd.Operations.BackupMessages.ToProto(purged) } })
            .On<GetComponentHistoryRequest>(_ => new GetComponentHistoryReply
            {
                Versions = { new Pryv.V1.ComponentVersion { TimeMs = created.ToUnixTimeMilliseconds() } },
            });
        string[] restore = ["backup", "restore", "core/1", "--to", RestoreFolder];

        Assert.NotEqual(0, (await CliRun.RunAsync(daemon, restore)).ExitCode);
        Assert.NotEqual(0, (await CliRun.RunAsync(daemon, [.. restore, "--at", $"{created.AddHours(1):u}"])).ExitCode);
        Assert.False(Directory.Exists(RestoreFolder));
        Assert.Equal(0, (await CliRun.RunAsync(daemon, [.. restore, "--at", $"{created.AddHours(-1):u}"])).ExitCode);
    }

    /// <summary>Both clusters may have instances with the same names.</summary>
    [ResticFact]
    public async Task Clusters_that_share_a_repository_delete_and_restore_only_their_own_backups()
    {
        await PrepareAsync();
        await ShellAsync("echo own >data");
        await SaveAsync("core/1");
        await ShellAsync("echo other >data");
        await SaveOfAsync("test-99999999", "core/1");
        await SaveOfAsync("test-99999999", "core/2");
        var stored = await new BackupCatalog(Open()).ListAsync(default);
        await using var daemon = await FakeDaemon.Started();
        daemon
            .On<ListVarsRequest>(_ => new ListVarsReply
            {
                Vars = { StoredVar(BackupSettings.ToKey, _folder.In("place")), StoredVar(BackupSettings.PasswordKey, "right") },
            })
            .On<GetComponentHistoryRequest>(_ => throw FakeDaemon.Rejection(Grpc.Core.StatusCode.NotFound, "none"))
            .On<StatusRequest>(_ => new StatusReply { Cluster = "prod", ClusterId = "0a1b2c3d4e5f" })
            .On<TakeBackupRequest>(_ => new TakeBackupReply())
            .On<ListBackupsRequest>(_ => new ListBackupsReply
            {
                Cluster = Cluster,
                Backups = { stored.Select(Pryvd.Operations.BackupMessages.ToProto) },
            })
            .On<DeleteBackupsRequest>(_ => new DeleteBackupsReply());

        Assert.Equal(0, (await CliRun.RunAsync(daemon, "backup", "restore", "core/1", "--to", RestoreFolder)).ExitCode);
        Assert.Equal("own\n", await File.ReadAllTextAsync($"{RestoreFolder}/data"));

        await File.WriteAllTextAsync(_folder.In("key"), "right");
        string[] named = ["--place", _folder.In("place"), "--key-file", _folder.In("key")];
        Assert.Equal(2, (await CliRun.RunAsync(daemon, ["backup", "forget", "core", "--yes", .. named])).ExitCode);
        Assert.Equal(4, (await CliRun.RunAsync(daemon, "backup", "forget", "core/2", "--yes")).ExitCode);
        var run = await CliRun.RunAsync(daemon, "backup", "forget", "core", "--yes");

        Assert.Contains("test-99999999 has 2", run.Error.ToString(), StringComparison.Ordinal);
        Assert.Equal(
            [stored.Single(copy => copy.Cluster == Cluster).Id],
            Assert.Single(daemon.RequestsOf<DeleteBackupsRequest>()).Ids
        );
        Assert.Equal(
            0,
            (
                await CliRun.RunAsync(daemon, ["backup", "forget", "core/1", "--yes", "--cluster", "test-99999999", .. named])
            ).ExitCode
        );
        Assert.Equal(
            [("core/2", "test-99999999"), ("core/1", Cluster)],
            (await new BackupCatalog(Open()).ListAsync(default)).Select(copy => (copy.Subject, copy.Cluster))
        );
    }

    [ResticFact]
    public async Task User_names_do_not_appear_on_the_restic_command_line()
    {
        await InitAsync();
        await ShellAsync("mkdir -p user/core/ana; echo one >user/core/ana/data");
        var saving = SaveAsync("user/core/ana", "user/core/ana");
        var commandLines = new HashSet<string>();
        while (!saving.IsCompleted)
        {
            commandLines.UnionWith(
                Process
                    .GetProcessesByName("restic")
                    .Select(CommandOf)
                    .Where(line => line.Contains(Cluster, StringComparison.Ordinal))
            );
            await Task.Yield();
        }

        Assert.Equal("user/core/ana", (await saving).Subject);
        Assert.NotEmpty(commandLines);
        Assert.DoesNotContain(commandLines, line => line.Contains("ana", StringComparison.Ordinal));

        static string CommandOf(Process process)
        {
            using (process)
            {
                try
                {
                    return File.ReadAllText($"/proc/{process.Id}/cmdline");
                }
                catch (IOException)
                {
                    return "";
                }
            }
        }
    }

    [ResticFact]
    public async Task A_wrong_key_and_a_missing_repository_are_reported_with_advice()
    {
        await PrepareAsync();
        var wrong = await Assert.ThrowsAsync<ResticException>(() => new BackupCatalog(Open(key: "wrong")).ListAsync(default));
        Assert.Contains("The key does not match the backups", wrong.Message, StringComparison.Ordinal);

        var missing = await Assert.ThrowsAsync<ResticException>(() =>
            new BackupCatalog(BackupLocations.Open(_folder.In("nowhere"), Key("right"), 0)).ListAsync(default)
        );
        Assert.Contains("check that it is mounted", missing.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_folder.In("nowhere")));
    }

    [ResticFact]
    public async Task A_damaged_backup_fails_to_restore_and_leaves_no_folder()
    {
        await PrepareAsync();
        await ShellAsync("head -c 300000 /dev/urandom >data");
        var copy = await SaveAsync("core/1");
        await RunAsync(_folder.Path, "cp -r place flipped; cp -r place lacking");
        var pack = Path.GetRelativePath(
            _folder.In("place"),
            new DirectoryInfo(_folder.In("place/data"))
                .GetFiles("*", SearchOption.AllDirectories)
                .MaxBy(file => file.Length)!
                .FullName
        );
        await RunAsync(_folder.In("flipped"), $"chmod +w {pack}; printf X | dd of={pack} seek=100000 bs=1 conv=notrunc 2>&1");
        File.Delete(Path.Combine(_folder.In("lacking"), pack));

        // restic retries for half a minute, in case the repository is only slow.
        await Task.WhenAll(
            new[] { "flipped", "lacking" }.Select(async repository =>
            {
                await Assert.ThrowsAsync<ResticException>(() =>
                    new BackupRestorer(Open(repository: repository), _ => { }).RunAsync(
                        copy.Id,
                        _folder.In($"{repository}-back"),
                        default
                    )
                );
                Assert.False(Directory.Exists(_folder.In($"{repository}-back")));
            })
        );
    }

    /// <summary>Restic's check also names a file whose download was interrupted.</summary>
    [ResticFact]
    public async Task A_repair_touches_only_a_file_that_the_repository_has_with_wrong_content()
    {
        await PrepareAsync();
        await ShellAsync("head -c 300000 /dev/urandom >data");
        await SaveAsync("core/1");
        var packs = new DirectoryInfo(_folder.In("place/data")).GetFiles("*", SearchOption.AllDirectories);
        var changed = packs.MaxBy(file => file.Length)!;
        await RunAsync("/", $"chmod +w {changed}; printf changed | dd of={changed} seek=100000 bs=1 conv=notrunc 2>&1");
        var repair = new RepositoryRepair(Open(), _progress.Add);

        var confirmed = await repair.ConfirmAsync(packs.Select(file => file.Name), default);

        Assert.True(packs.Length > 1);
        Assert.Equal([changed.Name], confirmed);
    }

    [ResticFact]
    public async Task An_incomplete_backup_is_retained_separately_and_old_backups_are_pruned_by_policy()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");
        await SaveAsync("core/1");
        var failure = await Assert.ThrowsAsync<ResticException>(() => SaveAsync("core/1", ".", "/proc/1/mem"));
        var incomplete = (await new BackupCatalog(Open()).ListAsync(default))[0];
        Assert.Equal(("core/1", true), (incomplete.Subject, incomplete.IsIncomplete));
        Assert.Contains(
            $"Backup {incomplete.ShortId} has all other files and is marked as incomplete: ",
            failure.Message,
            StringComparison.Ordinal
        );
        Assert.Contains("/proc/1/mem", failure.Message, StringComparison.Ordinal);

        await SaveAsync("core/1");
        await SaveAsync("core/2");
        await new BackupPruner(Open()).RunAsync(Cluster, "last=1", DateTimeOffset.UtcNow, default);
        Assert.Equal(
            [("core/2", false), ("core/1", false), ("core/1", true)],
            (await new BackupCatalog(Open()).ListAsync(default)).Select(copy => (copy.Subject, copy.IsIncomplete))
        );
    }

    /// <summary>Operators cancel a backup that hangs on a bad disk, and such machines tend to crash.</summary>
    [ResticFact]
    public async Task An_incomplete_backup_never_looks_complete_even_if_it_is_cancelled_before_it_is_marked()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");
        var good = await SaveAsync("core/1");
        var request = new BackupTaskSpec
        {
            Action = BackupTaskSpec.Save,
            Subject = "core/1",
            Tags = StoredBackup.TagsOf(Cluster, "n1", 7),
            Paths = [".", "/proc/1/mem"],
        };
        using var cancel = new CancellationTokenSource();
        var saving = new BackupWriter(Open(), line =>
            cancel.CancelAfter(line.Contains("cannot be read", StringComparison.Ordinal) ? 0 : Timeout.Infinite)
        );

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => saving.RunAsync(request, Home, null, cancel.Token));

        Assert.Equal(good, Assert.Single(await new BackupCatalog(Open()).ListAsync(default), copy => !copy.IsIncomplete));
    }

    [ResticFact]
    public async Task Restic_saves_nothing_when_it_is_stopped_at_an_unreadable_file()
    {
        await PrepareAsync();
        await ShellAsync("truncate -s 20G large");

        var errors = await new Restic(Open()) { AbortsOnUnreadable = true }.RunAsync(
            ["backup", "--json", "--tag", StoredBackup.TagOf(Cluster), "/proc/1/mem", Home],
            "/",
            _ => { },
            default
        );

        Assert.Contains("/proc/1/mem", errors, StringComparison.Ordinal);
        Assert.Empty(await new BackupCatalog(Open()).ListAsync(default));
    }

    /// <summary>Retention uses the timestamps of backups, so a wrong clock could make it delete the newest one.</summary>
    [ResticFact]
    public async Task A_backup_has_the_cluster_s_time_whatever_the_clock_of_its_machine_says()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");
        await SaveAsync("core/1");
        var made = new DateTimeOffset(2035, 3, 25, 2, 30, 0, TimeSpan.Zero);
        var request = new BackupTaskSpec
        {
            Action = BackupTaskSpec.Save,
            Subject = "core/1",
            Tags = StoredBackup.TagsOf(Cluster, "n1", 7),
            Paths = [Home],
            Options = ["--repo", _folder.In("place")],
            TimeMs = made.ToUnixTimeMilliseconds(),
        };

        var environment = new Dictionary<string, string>
        {
            [BackupTaskSpec.Variable] = request.ToJson(),
            [Repository.KeyVariable] = "right",
        };
        Assert.Equal(
            0,
            await BackupProcess.RunAsync(name => environment.GetValueOrDefault(name), _progress.Add, hooks: null, default)
        );

        await new BackupPruner(Open()).RunAsync(Cluster, "last=1", made.AddHours(1), default);
        Assert.InRange(
            Assert.Single(await new BackupCatalog(Open()).ListAsync(default)).Time,
            made.AddSeconds(-1),
            made.AddMinutes(2)
        );
    }

    /// <summary>Earlier releases stamped backups with the local time of the machine.</summary>
    [ResticFact]
    public async Task A_backup_dated_in_the_future_displaces_no_good_backup_and_is_not_the_newest()
    {
        await PrepareAsync();
        await ShellAsync("echo old >one");
        await new BackupWriter(Open(), _progress.Add) { Now = () => DateTimeOffset.UtcNow.AddDays(400) }.RunAsync(
            new BackupTaskSpec
            {
                Action = BackupTaskSpec.Save,
                Subject = "core/1",
                Tags = StoredBackup.TagsOf(Cluster, "n1", 7),
                Paths = ["."],
            },
            Home,
            null,
            default
        );
        await ShellAsync("echo new >one");
        await SaveAsync("core/1");
        await new BackupPruner(Open()).RunAsync(Cluster, "last=1", DateTimeOffset.UtcNow, default);
        await using var daemon = await FakeDaemon.Started();
        daemon
            .On<ListVarsRequest>(_ => new ListVarsReply
            {
                Vars = { StoredVar(BackupSettings.ToKey, _folder.In("place")), StoredVar(BackupSettings.PasswordKey, "right") },
            })
            .On<GetComponentHistoryRequest>(_ => throw FakeDaemon.Rejection(Grpc.Core.StatusCode.NotFound, "none"))
            .On<StatusRequest>(_ => new StatusReply { Cluster = "prod", ClusterId = "0a1b2c3d4e5f" });

        Assert.Equal(0, (await CliRun.RunAsync(daemon, "backup", "restore", "core/1", "--to", RestoreFolder)).ExitCode);

        Assert.Equal("new\n", await File.ReadAllTextAsync($"{RestoreFolder}/one"));
    }

    /// <summary>Without our timeout, restic would wait forever.</summary>
    [ResticFact]
    public async Task A_server_that_stops_responding_during_a_backup_is_reported_as_unreachable()
    {
        await PrepareAsync();
        await ShellAsync("head -c 60000000 /dev/urandom >data");
        await File.WriteAllTextAsync(
            _folder.In("server"),
            "{ head -c 20000000; while kill -0 $PPID; do sleep 0.1; done 2>/dev/null; } | /usr/lib/openssh/sftp-server"
        );
        var server = new Repository(
            "the server",
            new Dictionary<string, string>(Key("right")) { [Repository.LocationVariable] = $"sftp:server:{_folder.In("place")}" },
            ["-o", $"sftp.command=sh {_folder.In("server")}"]
        );

        var failure = await Assert.ThrowsAsync<ResticException>(() =>
            new Restic(server) { IdleTimeout = TimeSpan.FromSeconds(1) }
                .RunAsync(["backup", "--json", "."], Home, _ => { }, default)
                .WaitAsync(TimeSpan.FromSeconds(60))
        );

        Assert.StartsWith("the server cannot be reached: no answer within 1 s", failure.Message, StringComparison.Ordinal);
    }

    /// <summary>restic locks the repository exclusively while it prunes, which blocks backups.</summary>
    [ResticFact]
    public async Task A_backup_and_the_deletion_of_old_ones_wait_for_each_other()
    {
        await InitAsync();
        await ShellAsync("echo one >one");
        await SaveAsync("core/1");
        await Task.WhenAll(
            Enumerable
                .Range(0, 3)
                .SelectMany(_ =>
                    new[]
                    {
                        SaveAsync("core/1") as Task,
                        new BackupPruner(Open()).RunAsync(Cluster, "last=9", DateTimeOffset.UtcNow, default),
                    }
                )
        );
        Assert.Equal(4, (await new BackupCatalog(Open()).ListAsync(default)).Count);
    }

    /// <summary>For example, a process that ran out of memory while it pruned old backups.</summary>
    [ResticFact]
    public async Task The_lock_of_a_killed_process_does_not_block_backups()
    {
        await PrepareAsync();
        await ShellAsync("head -c 30000000 /dev/urandom >data");
        await SaveAsync("core/1");
        using var killed = await LockedAsync("exec restic --limit-download 3000 check --read-data");
        killed.Kill();
        await killed.WaitForExitAsync();
        Assert.NotEmpty(Directory.GetFiles(_folder.In("place/locks")));

        await new BackupWriter(Open(), _progress.Add).WaitAsync(default).WaitAsync(TimeSpan.FromSeconds(60));
        await SaveAsync("core/1").WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Empty(Directory.GetFiles(_folder.In("place/locks")));
    }

    /// <summary>The pid in the lock does not belong to any process on this machine.</summary>
    [ResticFact(mounts: true)]
    public async Task The_lock_of_a_running_process_on_another_machine_is_respected()
    {
        await PrepareAsync();
        await ShellAsync("head -c 30000000 /dev/urandom >data");
        await SaveAsync("core/1");
        using var remote = await LockedAsync(
            "exec unshare --uts --pid --fork --kill-child sh -c 'hostname elsewhere; "
                + "restic --limit-download 3000 check --read-data & until ls $RESTIC_REPOSITORY/locks | grep -qE ^.{64}$; "
                + "do :; done; kill -STOP $!; read word; kill -CONT $!; wait'"
        );
        var saving = new BackupWriter(Open(), _progress.Add).WaitAsync(default);
        for (
            var waited = Stopwatch.StartNew();
            !_progress.Any(message => message.Contains("waiting for another process", StringComparison.Ordinal));

        )
        {
            Assert.InRange(waited.Elapsed, TimeSpan.Zero, TimeSpan.FromSeconds(60));
            await Task.Yield();
        }

        Assert.False(saving.IsCompleted);
        Assert.NotEmpty(Directory.GetFiles(_folder.In("place/locks")));
        await remote.StandardInput.WriteLineAsync("go on");
        await saving.WaitAsync(TimeSpan.FromSeconds(60));
    }

    [ResticFact(mounts: true)]
    public async Task The_lock_of_a_lost_machine_lets_a_backup_pass_and_ends_the_cleanup_at_its_timeout()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");
        await SaveAsync("core/1");
        using var lost = await LockedAsync("exec unshare --uts sh -c 'hostname elsewhere; exec restic backup --stdin'");
        lost.Kill();
        await lost.WaitForExitAsync();

        await SaveAsync("core/1").WaitAsync(TimeSpan.FromSeconds(60));
        var pruner = new BackupPruner(Open() with { LockTimeout = TimeSpan.FromSeconds(3) });
        var failure = await Assert.ThrowsAsync<ResticException>(() =>
            pruner.RunAsync(Cluster, "last=1", DateTimeOffset.UtcNow, default).WaitAsync(TimeSpan.FromSeconds(60))
        );
        Assert.True(failure.IsLocked);
        Assert.Equal(2, (await new BackupCatalog(Open()).ListAsync(default)).Count);
    }

    [ResticFact(mounts: true)]
    public async Task An_exclusive_lock_is_released_only_if_its_machine_is_lost_and_has_not_renewed_it()
    {
        await PrepareAsync();
        await ShellAsync("head -c 30000000 /dev/urandom >data");
        await SaveAsync("core/1");
        using var lost = await LockedAsync(
            "exec unshare --uts sh -c 'hostname N2.example.com; exec restic --limit-download 3000 check --read-data'"
        );
        lost.Kill();
        await lost.WaitForExitAsync();
        var waiting = new BackupWriter(Open(), _progress.Add).WaitAsync(default);
        var clock = new FakeTimeProvider();
        var abandoned = new AbandonedLock(clock);

        Assert.Null(await abandoned.TryReleaseAsync(Open(), ["n2"], default));
        clock.Advance(TimeSpan.FromMinutes(5));
        Assert.Null(await abandoned.TryReleaseAsync(Open(), ["n2"], default));
        clock.Advance(AbandonedLock.MinAge);
        Assert.Null(await abandoned.TryReleaseAsync(Open(), ["n3"], default));
        Assert.False(waiting.IsCompleted);

        Assert.Equal("N2.example.com", await abandoned.TryReleaseAsync(Open(), ["n2"], default));
        await waiting.WaitAsync(TimeSpan.FromSeconds(60));
    }

    [ResticFact]
    public async Task Sparse_files_stay_sparse_after_a_restore()
    {
        await PrepareAsync();
        await ShellAsync("truncate -s 300M holes; echo end >>holes");
        var copy = await SaveAsync("core/1");
        Assert.InRange(copy.Size!.Value, 1, 1 << 20);

        var version = await RunAsync(_folder.Path, "restic version");
        await FetchAsync(copy.Id);
        Assert.True(!ResticOutput.WritesSparse(version) || DirectoryTree.Size(RestoreFolder) < 1 << 20);
        Assert.Equal(await ListingAsync(Home), await ListingAsync(RestoreFolder));
    }

    /// <summary>As docs/reference/backups.md says, for whoever has restic, the place and the key, and nothing of pryvd.</summary>
    [ResticFact]
    public async Task Backups_open_with_restic_alone()
    {
        await InitAsync();
        await ShellAsync("echo one >one");
        await SaveAsync("core/1");
        var page = await File.ReadAllTextAsync(Path.Combine(House.Repository.Root, "docs/reference/backups.md"));
        var commands = page[page.IndexOf("export RESTIC_REPOSITORY", StringComparison.Ordinal)..].Split("```")[0];
        await File.WriteAllTextAsync(_folder.In("key"), "right\n");
        var output = await RunAsync(
            _folder.Path,
            commands.Replace("/mnt/backups", _folder.In("place"), StringComparison.Ordinal)
        );
        Assert.Contains("core/1", output, StringComparison.Ordinal);
        Assert.Equal("one\n", await File.ReadAllTextAsync(_folder.In("restored/one")));
    }

    [ResticFact(mounts: true)]
    public async Task A_restore_to_a_disk_without_enough_space_writes_nothing()
    {
        await PrepareAsync();
        await ShellAsync("head -c 12000000 /dev/zero >data");
        var copy = await SaveAsync("core/1");
        Directory.CreateDirectory(_folder.In("disk"));
        await RunAsync(_folder.Path, "mount -t tmpfs -o size=72m tmpfs disk");
        try
        {
            var error = await Assert.ThrowsAsync<ResticException>(() =>
                new BackupRestorer(Open(), _progress.Add).RunAsync(copy.Id, _folder.In("disk/back"), default)
            );
            Assert.Contains("Not enough space for 11.4 MiB", error.Message, StringComparison.Ordinal);
            Assert.Empty(Directory.GetFileSystemEntries(_folder.In("disk")));
        }
        finally
        {
            await RunAsync(_folder.Path, "umount --lazy disk");
        }
    }

    /// <summary>During an incident, operators mount the repository read-only to protect it.</summary>
    [ResticFact(mounts: true)]
    public async Task A_read_only_repository_allows_restores_and_rejects_backups()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");
        var copy = await SaveAsync("core/1");
        await RunAsync(_folder.Path, "mount --bind place place; mount -o remount,bind,ro place");
        try
        {
            await FetchAsync(copy.Id);
            Assert.Equal("one\n", await File.ReadAllTextAsync($"{RestoreFolder}/one"));
            var error = await Assert.ThrowsAsync<ResticException>(() => SaveAsync("core/1"));
            Assert.Contains("is read-only, so backups cannot be saved", error.Message, StringComparison.Ordinal);
        }
        finally
        {
            await RunAsync(_folder.Path, "umount --lazy place");
        }
    }

    /// <summary>Starts a restic script that takes a lock, and waits until the lock exists.</summary>
    private async Task<Process> LockedAsync(string script)
    {
        var start = new ProcessStartInfo("/bin/sh", ["-c", script])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        (start.Environment["RESTIC_REPOSITORY"], start.Environment["RESTIC_PASSWORD"]) = (_folder.In("place"), "right");
        var process = Process.Start(start)!;
        for (
            var waited = Stopwatch.StartNew();
            !Directory.GetFiles(_folder.In("place/locks")).Any(lockFile => Path.GetFileName(lockFile).Length == 64);

        )
        {
            Assert.InRange(waited.Elapsed, TimeSpan.Zero, TimeSpan.FromSeconds(60));
            await Task.Yield();
        }

        return process;
    }

    private static Var StoredVar(string key, string value) => new() { Key = key, Json = $"\"{value}\"" };

    private static Dictionary<string, string> Key(string key) => new() { [Repository.KeyVariable] = key };

    private Repository Open(string key = "right", string repository = "place") =>
        BackupLocations.Open(_folder.In(repository), Key(key), rate: 0);

    /// <summary>
    /// Copies an empty repository whose key is cheap to derive. With a key from 'restic init', each start of restic takes half a
    /// second of CPU time.
    /// </summary>
    private async Task PrepareAsync()
    {
        Directory.CreateDirectory(Home);
        var empty = Path.Combine(House.Repository.Root, "tests/Pryvd.Tests/Backup/empty-repository");
        await RunAsync(_folder.Path, $"cp -r '{empty}' place; cd place; mkdir data index locks snapshots");
    }

    private async Task InitAsync()
    {
        Directory.CreateDirectory(Home);
        Assert.False(await new BackupCatalog(Open()).ExistsAsync(default));
        await new BackupCatalog(Open()).InitAsync(default);
    }

    private Task<StoredBackup> SaveAsync(string subject, params string[] paths) => SaveAsync(subject, () => { }, paths);

    private Task<StoredBackup> SaveOfAsync(string cluster, string subject) => SaveAsync(subject, () => { }, [], cluster);

    /// <param name="before">Simulates writes of the instance just before its files are read.</param>
    private Task<StoredBackup> SaveAsync(string subject, Action before, params string[] paths) =>
        SaveAsync(subject, before, paths, Cluster);

    private async Task<StoredBackup> SaveAsync(string subject, Action before, string[] paths, string cluster)
    {
        var request = new BackupTaskSpec
        {
            Action = BackupTaskSpec.Save,
            Subject = subject,
            Tags = StoredBackup.TagsOf(cluster, "n1", 7),
            Paths = paths.Length == 0 ? ["."] : paths,
        };
        await BackupProcess.SaveAsync(
            new BackupWriter(Open(), _progress.Add),
            BackupTaskSpec.Parse(request.ToJson()),
            Home,
            new FakeBackupHooks(
                (save, stop) =>
                {
                    before();
                    return save(stop);
                }
            ),
            _progress.Add,
            default
        );
        return (await new BackupCatalog(Open()).ListAsync(default))[0];
    }

    private Task<string> FetchAsync(string copy) =>
        new BackupRestorer(Open(), _progress.Add).RunAsync(copy, RestoreFolder, default);

    /// <summary>
    /// Lists type, mode, size, link count, name and link target of every entry in a folder, followed by a hash of the file
    /// contents.
    /// </summary>
    private static Task<string> ListingAsync(string folder) =>
        RunAsync(
            folder,
            "find . -mindepth 1 \\( -type d -printf '%y %m %p\\n' -o -printf '%y %m %s %n %p %l\\n' \\) | "
                + "LC_ALL=C sort | od -c; find . -type f -print0 | LC_ALL=C sort -z | xargs -0 cat | sha256sum"
        );

    private Task<string> ShellAsync(string script) => RunAsync(Home, script);

    private static async Task<string> RunAsync(string folder, string script)
    {
        using var shell = Process.Start(
            new ProcessStartInfo("/bin/sh", ["-ec", script]) { WorkingDirectory = folder, RedirectStandardOutput = true }
        )!;
        var output = await shell.StandardOutput.ReadToEndAsync();
        await shell.WaitForExitAsync();
        Assert.Equal(0, shell.ExitCode);
        return output;
    }

    private sealed class FakeBackupHooks(Func<Func<CancellationToken, Task<string>>, CancellationToken, Task<string>> during)
        : IBackupHooks
    {
        public Task<string> DuringAsync(Func<CancellationToken, Task<string>> save, CancellationToken cancel) =>
            during(save, cancel);

        public IReadOnlyList<TimeSpan> PauseLimits => [];

        public Task<string?> FreezeAsync(TimeSpan limit, Func<CancellationToken, Task> work, CancellationToken cancel) =>
            throw new NotSupportedException();
    }
}
