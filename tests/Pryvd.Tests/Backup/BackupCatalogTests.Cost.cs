using Pryvd.Backup;
using Pryvd.Backup.Snapshots;

namespace Pryvd.Tests.Backup;

/// <summary>What backups and cleanups transfer, and what they leave in the repository.</summary>
public sealed partial class BackupCatalogTests
{
    [Fact]
    public void An_error_is_reported_once_however_often_restic_retries()
    {
        string[] lines =
        [
            "Load(<config/0>, 0, 0) returned error, retrying after 2.34s: unexpected EOF",
            "Load(<config/0>, 0, 0) returned error, retrying after 4.5s: unexpected EOF",
            "\e[2Ksignal interrupt received, cleaning up",
        ];

        Assert.Equal(lines[0], ResticOutput.Tail(string.Join('\n', lines.Select(ResticOutput.ErrorText))));
    }

    [ResticFact]
    public async Task A_routine_cleanup_rewrites_little_and_a_thorough_one_continues_in_rounds()
    {
        await PrepareAsync();
        await ShellAsync("head -c 80000000 /dev/urandom | split -d -a3 -b 100000");
        await SaveAsync("core/1");
        await ShellAsync("rm x?[05]0");
        var kept = await SaveAsync("core/1");
        var before = FilesOf("data");

        await new BackupPruner(Open()) { ToleratesUnused = true }.RunAsync(Cluster, "last=1", DateTimeOffset.UtcNow, default);
        Assert.InRange(BytesAddedTo(before), 1, 25 << 20);

        await new BackupPruner(Open()) { ReportWaiting = _progress.Add }.RunAsync(
            Cluster,
            "last=1",
            DateTimeOffset.UtcNow,
            default
        );
        Assert.Contains(_progress, line => line.EndsWith("of unused data remain", StringComparison.Ordinal));
        Assert.Matches(
            "total prune: +0 blobs",
            await new Restic(Open()).QueryAsync(["prune", "-n", "--max-unused", "0"], default)
        );
        await FetchAsync(kept.Id);
        Assert.Equal(await ListingAsync(Home), await ListingAsync(RestoreFolder));
    }

    [ResticFact]
    public async Task Index_files_are_merged_although_all_backups_are_kept()
    {
        await PrepareAsync();
        for (var number = 0; number < 6; number++)
        {
            await ShellAsync($"echo {number} >one");
            await SaveAsync("core/1");
        }

        await new BackupPruner(Open()).RunAsync(Cluster, keep: "", DateTimeOffset.UtcNow, default);

        Assert.Equal((1, 6), (FilesOf("index").Length, FilesOf("snapshots").Length));
    }

    [ResticFact]
    public async Task A_cancelled_restic_leaves_no_lock()
    {
        await PrepareAsync();
        await ShellAsync("head -c 5000000 /dev/urandom >data");
        using var stop = new CancellationTokenSource();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            new Restic(Open()).RunAsync(["backup", "--json", "--limit-upload", "10", "."], Home, _ => stop.Cancel(), stop.Token)
        );

        Assert.Empty(FilesOf("locks"));
    }

    [ResticFact]
    public async Task A_frequent_backup_sends_only_the_changes_and_nothing_if_there_are_none()
    {
        await PrepareAsync();
        await ShellAsync(
            "mkdir many; head -c 100000 /dev/urandom | split -a3 -b 100 - many/; seq 2999 >one; ln one link; truncate -s 5M holes; echo >gone"
        );
        Assert.True(await SaveFrequentAsync());
        var before = FilesOf("data");

        await ShellAsync("head -c 9000 /dev/zero 1<>one; echo end >>holes; rm gone");
        Assert.True(await SaveFrequentAsync());

        Assert.InRange(BytesAddedTo(before), 1, 30_000);
        await FetchAsync((await new BackupCatalog(Open()).ListAsync(default))[0].Id);
        Assert.Equal(await ListingAsync(Home), await ListingAsync(RestoreFolder));

        // A file that was cloned just after its last write is cloned once more.
        await SaveFrequentAsync();
        Assert.False(await SaveFrequentAsync());
    }

    [ResticFact]
    public async Task Newer_backups_displace_none_within_the_minimum_age_of_an_outside_cleanup()
    {
        await PrepareAsync();
        await ShellAsync("echo one >one");
        var (first, catalog) = (await SaveAsync("core/1"), new BackupCatalog(Open()));
        await SaveAsync("core/1");
        PrunePolicy After(int days) =>
            new("last=1", new DeletionLimit(first.Time.AddDays(days), TimeSpan.FromDays(14)), IsThorough: false);

        Assert.Empty(await catalog.PruneAsync(After(days: 13), _progress.Add, default));
        Assert.Equal(first.Id, Assert.Single(await catalog.PruneAsync(After(days: 15), _progress.Add, default)).Id);
        Assert.Single(FilesOf("snapshots"));
    }

    [ResticFact]
    public async Task An_erasure_does_not_count_what_the_server_may_keep_as_gone()
    {
        await PrepareAsync();
        await ShellAsync("mkdir -p user/core; echo one >user/core/ana");
        await SaveAsync("user/core/ana", "user/core/ana");
        var task = new BackupTaskSpec
        {
            Action = BackupTaskSpec.Forget,
            Subject = "user/core/ana",
            Tags = [StoredBackup.TagOf(Cluster)],
        };
        Task<string> EraseAsync(Repository repository, BackupTaskSpec request) =>
            new UserBackupEraser(repository, _progress.Add).RunAsync(request, DateTimeOffset.UtcNow, default);

        Assert.Matches("^0;0 1 backup .* append-only", await EraseAsync(Open(), task with { IsAppendOnly = true }));
        Assert.Matches("^1;0 .* versions .* unknown", await EraseAsync(Open() with { Location = "s3:shown-name" }, task));
        Assert.Equal("0", await EraseAsync(Open(), task));
    }

    private Task<bool?> SaveFrequentAsync()
    {
        var task = new BackupTaskSpec
        {
            Action = BackupTaskSpec.Save,
            Subject = "core/1",
            Tags = StoredBackup.TagsOf(Cluster, "n1", 7),
            Paths = ["."],
            ParentFile = _folder.In("parent"),
            CacheFolder = _folder.In("cache"),
            CacheManifest = _folder.In("manifest"),
            SkipsUnchanged = true,
        };
        return new CachedBackup(new BackupWriter(Open(), _progress.Add), task, Home, hooks: null).TryRunAsync(default);
    }

    private string[] FilesOf(string kind) => Directory.GetFiles(_folder.In($"place/{kind}"), "*", SearchOption.AllDirectories);

    private long BytesAddedTo(string[] packs) => FilesOf("data").Except(packs).Sum(file => new FileInfo(file).Length);
}
