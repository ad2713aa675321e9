using System.Collections.Concurrent;
using System.Diagnostics;
using System.IO.MemoryMappedFiles;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Backup.Moments;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Tests.Cli;
using Pryvd.Tests.Identity;
using Node = Pryv.V1.Node;

namespace Pryvd.Tests.Backup;

/// <summary>S5: tests backups with a real restic repository in a local folder.</summary>
[Trait("Length", "Slow")]
public sealed class CopiesTests : IDisposable
{
    private const string Cluster = "prod-0a1b2c3d";

    private readonly TemporaryFolder _folder = new();
    private readonly ConcurrentBag<string> _said = [];

    private string Home => _folder.In("home");

    private string Back => _folder.In("back");

    public void Dispose()
    {
        WholeFolder.Delete(Home);
        WholeFolder.Delete(Back);
        _folder.Dispose();
    }

    [ResticFact]
    public async Task What_is_saved_comes_back_as_it_was_with_links_modes_and_names_that_are_no_text()
    {
        await PrepareAsync();
        await ShellAsync("mkdir sub; echo one >sub/one; chmod 640 sub/one; ln -s /etc/passwd out; ln sub/one two; truncate -s 1M holes; touch \"$(printf 'caf\\351')\"; mkfifo pipe");

        // Creating a device file requires root.
        await ShellAsync("mkdir many; cd many; seq 10000 | xargs touch; [ \"$(id -u)\" != 0 ] || mknod null c 1 3");
        var copy = await SaveAsync("core/1");

        Assert.Equal(("core/1", Cluster, "n1", 7L), (copy.Subject, copy.Cluster, copy.Node, copy.Generation));
        await FetchAsync(copy.Id);
        Assert.Equal(await ListingAsync(Home), await ListingAsync(Back));
    }

    /// <summary>
    /// Writes to a mapped page update the file's modification time only once until the page is flushed, and restic detects
    /// changes by that time.
    /// </summary>
    [ResticFact]
    public async Task What_is_written_to_a_mapped_file_after_a_backup_is_in_the_next_one()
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
        Assert.Equal([3, 3, 3], (await File.ReadAllBytesAsync($"{Back}/mapped"))[..3]);
    }

    /// <summary>A mapped write can leave size and time unchanged, and ext4 gives the next copy the inode of the previous one.</summary>
    [ResticFact(mounts: true)]
    public async Task A_change_that_keeps_size_and_time_is_in_the_next_backup_of_one_moment()
    {
        await PrepareAsync();
        await RunAsync(_folder.Path, "mkdir disk; truncate -s 1G image; mkfs.ext4 -q image; mount -o loop image disk; mkdir disk/home");
        try
        {
            var order = new BackupOrder
            {
                Action = BackupOrder.Save, Subject = "core/1", Tags = SavedCopy.TagsOf(Cluster, "n1", 7), Paths = ["."],
                Beside = _folder.In("disk/beside"), Before = _folder.In("before"),
            };
            var modified = DateTime.UtcNow;
            foreach (var content in new[] { "one", "two" })
            {
                await File.WriteAllTextAsync(_folder.In("disk/home/data"), content);
                File.SetLastWriteTimeUtc(_folder.In("disk/home/data"), modified);
                var saving = new MomentSaving(new Saving(Open(), _said.Add), order, _folder.In("disk/home"), async (work, stop) =>
                {
                    await work(stop);
                    return null;
                });
                Assert.NotNull((await saving.RunAsync(default)).Saved);
            }

            await FetchAsync((await new Copies(Open()).ListAsync(default))[0].Id);
            Assert.Equal("two", await File.ReadAllTextAsync($"{Back}/data"));
        }
        finally
        {
            await RunAsync(_folder.Path, "umount disk");
        }
    }

    /// <summary>The server deletes nothing and reports success.</summary>
    [ResticFact]
    public async Task A_deletion_that_did_not_happen_is_an_error()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");
        var copy = await SaveAsync("core/1");
        var place = _folder.In("place");
        await File.WriteAllTextAsync(_folder.In("server"), $"cp -n {place}-snapshots/* {place}/snapshots/; exec /usr/lib/openssh/sftp-server");
        await RunAsync(_folder.Path, "cp -r place/snapshots place-snapshots");
        var keeping = new Repository(
            "server",
            new Dictionary<string, string>(Key("right")) { [Repository.PlaceVariable] = $"sftp:server:{place}" },
            ["-o", $"sftp.command=sh {_folder.In("server")}"]);

        await Assert.ThrowsAsync<ResticException>(() => new Copies(keeping).DeleteAsync([copy], _said.Add, default));

        await new Copies(Open()).DeleteAsync([copy], _said.Add, default);
        Assert.Empty(await new Copies(Open()).ListAsync(default));
    }

    /// <summary>The failed backup still exists in the repository, and restic uses it as the parent.</summary>
    [ResticFact]
    public async Task A_backup_that_failed_when_it_was_made_hides_no_write_from_the_next_one()
    {
        await PrepareAsync();
        await File.WriteAllBytesAsync($"{Home}/mapped", new byte[4096]);
        using var file = MemoryMappedFile.CreateFromFile($"{Home}/mapped");
        using var page = file.CreateViewAccessor();
        var order = new BackupOrder { Action = BackupOrder.Save, Subject = "core/1", Tags = SavedCopy.TagsOf(Cluster, "n1", 7), Paths = ["."] };
        await Assert.ThrowsAsync<IOException>(() => BackupProcess.SaveAsync(new Saving(Open(), _said.Add), order, Home, new Around(async (save, stop) =>
        {
            page.Write(0, (byte)1);
            throw new IOException(await save(stop));
        }), _said.Add, default));
        page.Write(0, (byte)2);

        var copy = await SaveAsync("core/1");

        await FetchAsync(copy.Id);
        Assert.Equal(2, (await File.ReadAllBytesAsync($"{Back}/mapped"))[0]);
    }

    /// <summary>A backup is restored to a node only if the instance has lost its data. Otherwise --to names a folder.</summary>
    [ResticFact]
    public async Task A_folder_that_is_called_like_a_node_is_named_as_such()
    {
        var node = $"n{Guid.NewGuid():N}";
        await PrepareAsync();
        await ShellAsync("echo one >data");
        await SaveAsync("core/1");
        await using var daemon = await FakeDaemon.Started();
        daemon.On<ListVarsRequest>(_ => new ListVarsReply { Vars = { Known(BackupSettings.ToKey, _folder.In("place")), Known(BackupSettings.PasswordKey, "right") } })
            .On<ListNodesRequest>(_ => new ListNodesReply { Nodes = { new Node { Name = node } } })
            .On<StatusRequest>(_ => new StatusReply { Cluster = "prod", ClusterId = "0a1b2c3d4e5f" })
            .On<ListComponentsRequest>(_ => new ListComponentsReply());
        try
        {
            var run = await CliRun.Of(daemon, "backup", "restore", "core/1", "--to", node);

            Assert.Equal("one\n", await File.ReadAllTextAsync($"{node}/data"));
            Assert.Contains($"'pryvd component move core/1 --to {node}'", run.Error.ToString(), StringComparison.Ordinal);
        }
        finally
        {
            WholeFolder.Delete(Path.GetFullPath(node));
        }
    }

    /// <summary>Both clusters may have instances with the same names.</summary>
    [ResticFact]
    public async Task Of_two_clusters_with_one_place_each_deletes_and_restores_only_its_own_backups()
    {
        await PrepareAsync();
        await ShellAsync("echo own >data");
        await SaveAsync("core/1");
        await ShellAsync("echo other >data");
        await SaveOfAsync("test-99999999", "core/1");
        await SaveOfAsync("test-99999999", "core/2");
        await using var daemon = await FakeDaemon.Started();
        daemon.On<ListVarsRequest>(_ => new ListVarsReply { Vars = { Known(BackupSettings.ToKey, _folder.In("place")), Known(BackupSettings.PasswordKey, "right") } })
            .On<StatusRequest>(_ => new StatusReply { Cluster = "prod", ClusterId = "0a1b2c3d4e5f" })
            .On<TakeBackupRequest>(_ => new TakeBackupReply());

        Assert.Equal(0, (await CliRun.Of(daemon, "backup", "restore", "core/1", "--to", Back)).ExitCode);
        Assert.Equal("own\n", await File.ReadAllTextAsync($"{Back}/data"));

        await File.WriteAllTextAsync(_folder.In("key"), "right");
        string[] named = ["--place", _folder.In("place"), "--key-file", _folder.In("key")];
        Assert.Equal(2, (await CliRun.Of(daemon, ["backup", "forget", "core", "--yes", .. named])).ExitCode);
        Assert.Equal(4, (await CliRun.Of(daemon, "backup", "forget", "core/2", "--yes")).ExitCode);
        var run = await CliRun.Of(daemon, "backup", "forget", "core", "--yes");

        Assert.Contains("test-99999999 has 2", run.Error.ToString(), StringComparison.Ordinal);
        Assert.Equal([("core/2", "test-99999999"), ("core/1", "test-99999999")], (await new Copies(Open()).ListAsync(default)).Select(copy => (copy.Subject, copy.Cluster)));
        Assert.Equal(0, (await CliRun.Of(daemon, ["backup", "forget", "core/1", "--yes", "--cluster", "test-99999999", .. named])).ExitCode);
        Assert.Equal("core/2", Assert.Single(await new Copies(Open()).ListAsync(default)).Subject);
    }

    [ResticFact]
    public async Task Nobody_else_on_the_machine_sees_whose_data_is_saved()
    {
        await PrepareAsync();
        await ShellAsync("mkdir -p user/core/ana; echo one >user/core/ana/data");
        var saving = SaveAsync("user/core/ana", "user/core/ana");
        var seen = new HashSet<string>();
        while (!saving.IsCompleted)
        {
            seen.UnionWith(Process.GetProcessesByName("restic").Select(CommandOf).Where(line => line.Contains(Cluster, StringComparison.Ordinal)));
            await Task.Yield();
        }

        Assert.Equal("user/core/ana", (await saving).Subject);
        Assert.NotEmpty(seen);
        Assert.DoesNotContain(seen, line => line.Contains("ana", StringComparison.Ordinal));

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
    public async Task A_wrong_key_and_a_place_without_backups_are_said_with_the_remedy()
    {
        await PrepareAsync();
        var wrong = await Assert.ThrowsAsync<ResticException>(() => new Copies(Open(key: "wrong")).ListAsync(default));
        Assert.Contains("The key does not open the backups", wrong.Message, StringComparison.Ordinal);

        var missing = await Assert.ThrowsAsync<ResticException>(() => new Copies(Places.Open(_folder.In("nowhere"), Key("right"), 0)).ListAsync(default));
        Assert.Contains("check that it is mounted", missing.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_folder.In("nowhere")));
    }

    [ResticFact]
    public async Task Damage_is_found_before_anything_is_taken_for_restored()
    {
        await PrepareAsync();
        await ShellAsync("head -c 300000 /dev/urandom >data");
        var copy = await SaveAsync("core/1");
        await RunAsync(_folder.Path, "cp -r place flipped; cp -r place lacking");
        var piece = Path.GetRelativePath(_folder.In("place"), new DirectoryInfo(_folder.In("place/data")).GetFiles("*", SearchOption.AllDirectories).MaxBy(file => file.Length)!.FullName);
        await RunAsync(_folder.In("flipped"), $"chmod +w {piece}; printf X | dd of={piece} seek=100000 bs=1 conv=notrunc 2>&1");
        File.Delete(Path.Combine(_folder.In("lacking"), piece));

        // restic retries for half a minute, in case the repository is only slow.
        await Task.WhenAll(new[] { "flipped", "lacking" }.Select(async place =>
        {
            await Assert.ThrowsAsync<ResticException>(() => new Fetching(Open(place: place), _ => { }).RunAsync(copy.Id, _folder.In($"{place}-back"), default));
            Assert.False(Directory.Exists(_folder.In($"{place}-back")));
        }));
    }

    [ResticFact]
    public async Task A_backup_that_lacks_a_file_is_kept_apart_and_old_ones_go_by_the_policy_of_their_cluster()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");
        await SaveAsync("core/1");
        var failure = await Assert.ThrowsAsync<ResticException>(() => SaveAsync("core/1", ".", "/proc/1/mem"));
        var incomplete = (await new Copies(Open()).ListAsync(default))[0];
        Assert.Equal(("core/1", true), (incomplete.Subject, incomplete.IsIncomplete));
        Assert.Contains($"Backup {incomplete.ShortId} has all others and is marked as incomplete: ", failure.Message, StringComparison.Ordinal);
        Assert.Contains("/proc/1/mem", failure.Message, StringComparison.Ordinal);

        await SaveAsync("core/1");
        await SaveAsync("core/2");
        await new Tidying(Open()).RunAsync(Cluster, "last=1", DateTimeOffset.UtcNow, default);
        Assert.Equal([("core/2", false), ("core/1", false), ("core/1", true)], (await new Copies(Open()).ListAsync(default)).Select(copy => (copy.Subject, copy.IsIncomplete)));
    }

    /// <summary>Operators cancel a backup that hangs on a bad disk, and such machines tend to crash.</summary>
    [ResticFact]
    public async Task A_backup_that_lacks_a_file_never_looks_whole_also_when_it_is_ended_before_it_is_kept_apart()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");
        var good = await SaveAsync("core/1");
        var order = new BackupOrder { Action = BackupOrder.Save, Subject = "core/1", Tags = SavedCopy.TagsOf(Cluster, "n1", 7), Paths = [".", "/proc/1/mem"] };
        using var cancel = new CancellationTokenSource();
        var saving = new Saving(Open(), line => cancel.CancelAfter(line.Contains("cannot be read", StringComparison.Ordinal) ? 0 : Timeout.Infinite));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => saving.RunAsync(order, Home, null, cancel.Token));

        Assert.Equal(good, Assert.Single(await new Copies(Open()).ListAsync(default), copy => !copy.IsIncomplete));
    }

    [ResticFact]
    public async Task Restic_keeps_nothing_when_it_is_ended_at_a_file_that_it_cannot_read()
    {
        await PrepareAsync();
        await ShellAsync("truncate -s 20G large");

        var unread = await new Restic(Open()) { EndsAtUnread = true }.RunAsync(["backup", "--json", "--tag", SavedCopy.TagOf(Cluster), "/proc/1/mem", Home], "/", _ => { }, default);

        Assert.Contains("/proc/1/mem", unread, StringComparison.Ordinal);
        Assert.Empty(await new Copies(Open()).ListAsync(default));
    }

    /// <summary>Retention uses the timestamps of backups, so a wrong clock could make it delete the newest one.</summary>
    [ResticFact]
    public async Task A_backup_has_the_cluster_s_time_whatever_the_clock_of_its_machine_says()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");
        await SaveAsync("core/1");
        var made = new DateTimeOffset(2035, 3, 25, 2, 30, 0, TimeSpan.Zero);
        var order = new BackupOrder { Action = BackupOrder.Save, Subject = "core/1", Tags = SavedCopy.TagsOf(Cluster, "n1", 7), Paths = [Home], Options = ["--repo", _folder.In("place")], TimeMs = made.ToUnixTimeMilliseconds() };

        var environment = new Dictionary<string, string> { [BackupOrder.Variable] = order.ToJson(), [Repository.KeyVariable] = "right" };
        Assert.Equal(0, await BackupProcess.RunAsync(name => environment.GetValueOrDefault(name), _said.Add, around: null, default));

        await new Tidying(Open()).RunAsync(Cluster, "last=1", made.AddHours(1), default);
        Assert.InRange(Assert.Single(await new Copies(Open()).ListAsync(default)).Time, made.AddSeconds(-1), made.AddMinutes(2));
    }

    /// <summary>Earlier releases stamped backups with the local time of the machine.</summary>
    [ResticFact]
    public async Task A_backup_with_a_time_to_come_takes_the_place_of_no_good_one_and_is_not_the_newest()
    {
        await PrepareAsync();
        await ShellAsync("echo old >one");
        await new Saving(Open(), _said.Add) { Now = () => DateTimeOffset.UtcNow.AddDays(400) }.RunAsync(new BackupOrder { Action = BackupOrder.Save, Subject = "core/1", Tags = SavedCopy.TagsOf(Cluster, "n1", 7), Paths = ["."] }, Home, null, default);
        await ShellAsync("echo new >one");
        await SaveAsync("core/1");
        await new Tidying(Open()).RunAsync(Cluster, "last=1", DateTimeOffset.UtcNow, default);
        await using var daemon = await FakeDaemon.Started();
        daemon.On<ListVarsRequest>(_ => new ListVarsReply { Vars = { Known(BackupSettings.ToKey, _folder.In("place")), Known(BackupSettings.PasswordKey, "right") } })
            .On<StatusRequest>(_ => new StatusReply { Cluster = "prod", ClusterId = "0a1b2c3d4e5f" });

        Assert.Equal(0, (await CliRun.Of(daemon, "backup", "restore", "core/1", "--to", Back)).ExitCode);

        Assert.Equal("new\n", await File.ReadAllTextAsync($"{Back}/one"));
    }

    /// <summary>Without our timeout, restic would wait forever.</summary>
    [ResticFact]
    public async Task A_server_that_falls_silent_in_the_middle_of_a_backup_cannot_be_reached()
    {
        await PrepareAsync();
        await ShellAsync("head -c 60000000 /dev/urandom >data");
        await File.WriteAllTextAsync(_folder.In("server"), "{ head -c 20000000; while kill -0 $PPID; do sleep 0.1; done 2>/dev/null; } | /usr/lib/openssh/sftp-server");
        var server = new Repository("the server", new Dictionary<string, string>(Key("right")) { [Repository.PlaceVariable] = $"sftp:server:{_folder.In("place")}" }, ["-o", $"sftp.command=sh {_folder.In("server")}"]);

        var failure = await Assert.ThrowsAsync<ResticException>(() => new Restic(server) { LongestSilence = TimeSpan.FromSeconds(1) }.RunAsync(["backup", "--json", "."], Home, _ => { }, default).WaitAsync(TimeSpan.FromSeconds(60)));

        Assert.StartsWith("the server cannot be reached: no answer within 1 s", failure.Message, StringComparison.Ordinal);
    }

    /// <summary>restic locks the repository exclusively while it prunes, which blocks backups.</summary>
    [ResticFact]
    public async Task A_backup_and_the_deletion_of_old_ones_wait_for_each_other()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");
        await SaveAsync("core/1");
        await Task.WhenAll(Enumerable.Range(0, 3).SelectMany(_ => new[] { SaveAsync("core/1") as Task, new Tidying(Open()).RunAsync(Cluster, "last=9", DateTimeOffset.UtcNow, default) }));
        Assert.Equal(4, (await new Copies(Open()).ListAsync(default)).Count);
    }

    /// <summary>For example, a process that ran out of memory while it pruned old backups.</summary>
    [ResticFact]
    public async Task The_lock_of_a_killed_process_keeps_nobody_from_saving()
    {
        await PrepareAsync();
        await ShellAsync("head -c 30000000 /dev/urandom >data");
        await SaveAsync("core/1");
        using var killed = await LockedAsync("exec restic --limit-download 3000 check --read-data");
        killed.Kill();
        await killed.WaitForExitAsync();
        Assert.NotEmpty(Directory.GetFiles(_folder.In("place/locks")));

        await new Saving(Open(), _said.Add).WaitAsync(default).WaitAsync(TimeSpan.FromSeconds(60));
        await SaveAsync("core/1").WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Empty(Directory.GetFiles(_folder.In("place/locks")));
    }

    /// <summary>The pid in the lock does not belong to any process on this machine.</summary>
    [ResticFact(mounts: true)]
    public async Task The_lock_of_a_living_process_of_another_machine_is_respected()
    {
        await PrepareAsync();
        await ShellAsync("head -c 30000000 /dev/urandom >data");
        await SaveAsync("core/1");
        using var there = await LockedAsync("exec unshare --uts --pid --fork --kill-child sh -c 'hostname elsewhere; restic --limit-download 3000 check --read-data & until ls $RESTIC_REPOSITORY/locks | grep -qE ^.{64}$; do :; done; kill -STOP $!; read word; kill -CONT $!; wait'");
        var saving = new Saving(Open(), _said.Add).WaitAsync(default);
        for (var patience = Stopwatch.StartNew(); !_said.Any(word => word.Contains("waiting for another process", StringComparison.Ordinal));)
        {
            Assert.InRange(patience.Elapsed, TimeSpan.Zero, TimeSpan.FromSeconds(60));
            await Task.Yield();
        }

        Assert.False(saving.IsCompleted);
        Assert.NotEmpty(Directory.GetFiles(_folder.In("place/locks")));
        await there.StandardInput.WriteLineAsync("go on");
        await saving.WaitAsync(TimeSpan.FromSeconds(60));
    }

    [ResticFact]
    public async Task Holes_in_files_take_no_room_after_a_restore()
    {
        await PrepareAsync();
        await ShellAsync("truncate -s 300M holes; echo end >>holes");
        var copy = await SaveAsync("core/1");
        Assert.InRange(copy.Size!.Value, 1, 1 << 20);

        var version = await RunAsync(_folder.Path, "restic version");
        await FetchAsync(copy.Id);
        Assert.True(!ResticWords.WritesSparse(version) || WholeFolder.Size(Back) < 1 << 20);
        Assert.Equal(await ListingAsync(Home), await ListingAsync(Back));
    }

    /// <summary>As docs/backups.md says, for whoever has restic, the place and the key, and nothing of pryvd.</summary>
    [ResticFact]
    public async Task Backups_open_with_restic_alone()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");
        await SaveAsync("core/1");
        var page = await File.ReadAllTextAsync(Path.Combine(House.Repository.Root, "docs/backups.md"));
        var commands = page[page.IndexOf("export RESTIC_REPOSITORY", StringComparison.Ordinal)..].Split("```")[0];
        await File.WriteAllTextAsync(_folder.In("key"), "right\n");
        var output = await RunAsync(_folder.Path, commands.Replace("/mnt/backups", _folder.In("place"), StringComparison.Ordinal));
        Assert.Contains("core/1", output, StringComparison.Ordinal);
        Assert.Equal("one\n", await File.ReadAllTextAsync(_folder.In("restored/one")));
    }

    [ResticFact(mounts: true)]
    public async Task A_disk_without_room_for_a_backup_gets_nothing_of_it()
    {
        await PrepareAsync();
        await ShellAsync("head -c 12000000 /dev/zero >data");
        var copy = await SaveAsync("core/1");
        Directory.CreateDirectory(_folder.In("disk"));
        await RunAsync(_folder.Path, "mount -t tmpfs -o size=72m tmpfs disk");
        try
        {
            var refused = await Assert.ThrowsAsync<ResticException>(() => new Fetching(Open(), _said.Add).RunAsync(copy.Id, _folder.In("disk/back"), default));
            Assert.Contains("Not enough space for 11.4 MiB", refused.Message, StringComparison.Ordinal);
            Assert.Empty(Directory.GetFileSystemEntries(_folder.In("disk")));
        }
        finally
        {
            await RunAsync(_folder.Path, "umount disk");
        }
    }

    /// <summary>During an incident, operators mount the repository read-only to protect it.</summary>
    [ResticFact(mounts: true)]
    public async Task A_place_that_can_only_be_read_gives_its_backups_and_takes_none()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");
        var copy = await SaveAsync("core/1");
        await RunAsync(_folder.Path, "mount --bind place place; mount -o remount,bind,ro place");
        try
        {
            await FetchAsync(copy.Id);
            Assert.Equal("one\n", await File.ReadAllTextAsync($"{Back}/one"));
            var refused = await Assert.ThrowsAsync<ResticException>(() => SaveAsync("core/1"));
            Assert.Contains("is read-only, so nothing can be saved", refused.Message, StringComparison.Ordinal);
        }
        finally
        {
            await RunAsync(_folder.Path, "umount place");
        }
    }

    /// <summary>Starts a restic script that takes an exclusive lock, and waits until the lock exists.</summary>
    private async Task<Process> LockedAsync(string script)
    {
        var start = new ProcessStartInfo("/bin/sh", ["-c", script]) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true };
        (start.Environment["RESTIC_REPOSITORY"], start.Environment["RESTIC_PASSWORD"]) = (_folder.In("place"), "right");
        var process = Process.Start(start)!;
        for (var patience = Stopwatch.StartNew(); !Directory.GetFiles(_folder.In("place/locks")).Any(lockFile => Path.GetFileName(lockFile).Length == 64);)
        {
            Assert.InRange(patience.Elapsed, TimeSpan.Zero, TimeSpan.FromSeconds(60));
            await Task.Yield();
        }

        return process;
    }

    private static Var Known(string key, string value) => new() { Key = key, Json = $"\"{value}\"" };

    private static Dictionary<string, string> Key(string key) => new() { [Repository.KeyVariable] = key };

    private Repository Open(string key = "right", string place = "place") => Places.Open(_folder.In(place), Key(key), rate: 0);

    private async Task PrepareAsync()
    {
        Directory.CreateDirectory(Home);
        Assert.False(await new Copies(Open()).IsThereAsync(default));
        await new Copies(Open()).MakeAsync(default);
    }

    private Task<SavedCopy> SaveAsync(string subject, params string[] paths) => SaveAsync(subject, () => { }, paths);

    private Task<SavedCopy> SaveOfAsync(string cluster, string subject) => SaveAsync(subject, () => { }, [], cluster);

    /// <param name="before">Simulates writes of the instance just before its files are read.</param>
    private Task<SavedCopy> SaveAsync(string subject, Action before, params string[] paths) => SaveAsync(subject, before, paths, Cluster);

    private async Task<SavedCopy> SaveAsync(string subject, Action before, string[] paths, string cluster)
    {
        var order = new BackupOrder { Action = BackupOrder.Save, Subject = subject, Tags = SavedCopy.TagsOf(cluster, "n1", 7), Paths = paths.Length == 0 ? ["."] : paths };
        await BackupProcess.SaveAsync(new Saving(Open(), _said.Add), BackupOrder.Parse(order.ToJson()), Home, new Around((save, stop) =>
        {
            before();
            return save(stop);
        }), _said.Add, default);
        return (await new Copies(Open()).ListAsync(default))[0];
    }

    private Task<string> FetchAsync(string copy) => new Fetching(Open(), _said.Add).RunAsync(copy, Back, default);

    /// <summary>
    /// Lists type, mode, size, link count, name and link target of every entry in a folder, followed by a hash of the file
    /// contents.
    /// </summary>
    private static Task<string> ListingAsync(string folder) => RunAsync(folder, "find . -mindepth 1 \\( -type d -printf '%y %m %p\\n' -o -printf '%y %m %s %n %p %l\\n' \\) | LC_ALL=C sort | od -c; find . -type f -print0 | LC_ALL=C sort -z | xargs -0 cat | sha256sum");

    private Task<string> ShellAsync(string script) => RunAsync(Home, script);

    private static async Task<string> RunAsync(string folder, string script)
    {
        using var shell = Process.Start(new ProcessStartInfo("/bin/sh", ["-ec", script]) { WorkingDirectory = folder, RedirectStandardOutput = true })!;
        var output = await shell.StandardOutput.ReadToEndAsync();
        await shell.WaitForExitAsync();
        Assert.Equal(0, shell.ExitCode);
        return output;
    }

    private sealed class Around(Func<Func<CancellationToken, Task<string>>, CancellationToken, Task<string>> during) : ISurroundings
    {
        public Task<string> DuringAsync(Func<CancellationToken, Task<string>> save, CancellationToken cancel) => during(save, cancel);

        public Task<string?> HoldAsync(Func<CancellationToken, Task> work, CancellationToken cancel) => throw new NotSupportedException();
    }
}
