using System.Runtime.Versioning;
using System.Text;
using System.Text.Json;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Backup;

/// <summary>Creates one backup. Files that are unchanged since the previous backup are neither read nor sent again.</summary>
[SupportedOSPlatform("linux")]
internal sealed class BackupWriter(Repository repository, Action<string> report)
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FolderTimeout = TimeSpan.FromSeconds(2);

    /// <summary>A cleanup may delete the parent after it was listed.</summary>
    private static readonly TimeSpan MaxListingAge = TimeSpan.FromSeconds(5);

    private (string[] Ids, Deadline Expiry)? _listed;
    private UnconfirmedBackups? _unconfirmed;
    private JsonElement? _summary;
    private long _lastReportMs = Environment.TickCount64;

    /// <summary>
    /// Supplies the cluster time for backup timestamps. Retention depends on these timestamps, and a machine's clock may be
    /// wrong.
    /// </summary>
    public Func<DateTimeOffset> Now { get; init; } = () => DateTimeOffset.UtcNow;

    /// <summary>The repository's folder, if this machine can list it without restic.</summary>
    public string? Folder { get; init; }

    /// <summary>Waits until the repository can accept a backup.</summary>
    /// <exception cref="ResticException">The repository is not available.</exception>
    public async Task WaitAsync(CancellationToken cancel)
    {
        var isUnlocked = await TryListFolderAsync("locks", cancel) is [];
        var ids = isUnlocked ? await TryListFolderAsync("snapshots", cancel) : null;
        var restic = new Restic(repository) { ReportWaiting = report, RunTimeout = Restic.OpenTimeout };
        ids ??= (await restic.QueryAsync(["list", "snapshots"], cancel)).Split('\n');
        _listed = (ids, Deadline.In(MaxListingAge));
    }

    /// <inheritdoc cref="RepositoryRepair.RunAsync"/>
    public Task RepairAsync(BackupTaskSpec task, CancellationToken cancel) =>
        new RepositoryRepair(repository, report) { SafetyFolder = task.SafetyFolder }.RunAsync(task.FindsChangedFiles, cancel);

    /// <param name="folder">The directory to which the task's paths are relative.</param>
    /// <param name="parentId">
    /// Id of an earlier backup (restic's "parent"). Files with the same inode, size and mtime as in that backup are not read
    /// again. If null, the folder's last backup is used, and ctime is compared too.
    /// </param>
    /// <exception cref="ResticException">No complete backup was stored.</exception>
    public async Task<SavedResult> RunAsync(BackupTaskSpec task, string folder, string? parentId, CancellationToken cancel)
    {
        var time = FormatExactTime(task.DataTimeMs > 0 ? DateTimeOffset.FromUnixTimeMilliseconds(task.DataTimeMs) : Now());
        var host = StoredBackup.HostOf(task.Subject, repository.Environment[Repository.KeyVariable]);
        var size = StoredBackup.SizeTagOf(task.Paths.Sum(path => DirectoryTree.Size(Path.Combine(folder, path))));
        var discarded = UnconfirmedOf(task).TimesMs.Where(timeMs => timeMs != task.DataTimeMs).Select(StoredBackup.DiscardTagOf);
        var tags = string.Join(',', task.Tags.Append(size).Concat(discarded));
        var parentOptions = await ParentOptionsAsync(task, parentId, cancel);
        _listed = null;
        var target = Subvolumes.IsSubvolume(folder) ? await WithoutDeviceNumbersAsync(cancel) : repository;
        if (await SaveAsync(host, parentOptions, requireComplete: true) is { Length: > 0 } readErrors)
        {
            // Some files could not be read. Back up the remaining files anyway, because they may be all that a failing disk can
            // still deliver. The incomplete backup gets a separate name, so that it never replaces a complete backup or is
            // mistaken for one.
            var last = await ForgetAbortedAsync(task, time);
            report("some files cannot be read; backing up all other files");
            var all = await SaveAsync(
                StoredBackup.IncompletePrefix + host,
                parentOptions.Length == 0 && last is not null ? ["--parent", last.Id] : parentOptions,
                requireComplete: false
            );
            throw new ResticException(
                $"Some files could not be read. Backup {Result().Copy[..8]} has all other files and is marked as "
                    + $"incomplete: {ResticOutput.Tail(all.Length > 0 ? all : readErrors)}"
            );
        }

        var result = Result();
        if (!await IsStoredAsync(result.Copy, cancel))
        {
            throw new ResticException(
                $"restic reported backup {result.Copy[..8]} as saved, but {repository.Location} does not have it."
            );
        }

        RecordParent(task, result.Copy);
        return result;

        Task<string> SaveAsync(string name, string[] parent, bool requireComplete) =>
            new Restic(target)
            {
                ReportWaiting = report,
                Input = string.Concat(task.Paths.Select(path => path + '\0')),
                AbortsOnUnreadable = requireComplete,
            }.RunAsync(
                ["backup", "--json", "--host", name, "--tag", tags, "--time", time, .. parent, "--files-from-raw", "-"],
                folder,
                OnOutput,
                cancel
            );
    }

    /// <summary>
    /// Like <see cref="RunAsync"/>, for files that may change while restic reads them. The data of such an attempt stays for the
    /// next one.
    /// </summary>
    /// <param name="hasChanged">Called after restic has read the files.</param>
    /// <returns>Null if the files have changed.</returns>
    public async Task<SavedResult?> TryRunAsync(
        BackupTaskSpec task,
        string folder,
        string? parentId,
        Func<bool> hasChanged,
        CancellationToken cancel
    )
    {
        var (unconfirmed, timeMs) = (UnconfirmedOf(task), Now().ToUnixTimeMilliseconds());
        unconfirmed.Add(timeMs);
        var saved = await RunAsync(task with { DataTimeMs = timeMs }, folder, parentId, cancel);
        if (!hasChanged())
        {
            unconfirmed.Clear();
            return saved;
        }

        try
        {
            var catalog = new BackupCatalog(repository with { LockTimeout = TimeSpan.Zero });
            await catalog.ForgetAsync([saved.Copy], report, CancellationToken.None);
        }
        catch (ResticException failure)
        {
            report($"files changed during the attempt {saved.Copy[..8]}, which a later cleanup deletes: {failure.Message}");
        }

        _listed = null;
        return null;
    }

    private UnconfirmedBackups UnconfirmedOf(BackupTaskSpec task) => _unconfirmed ??= new(task.Before, report);

    private Task ForgetAsync(string copy) => new BackupCatalog(repository).ForgetAsync([copy], report, CancellationToken.None);

    /// <summary>
    /// Removes the backup that restic may have stored just before being aborted. This cleanup cannot be cancelled.
    /// </summary>
    /// <param name="time">The timestamp of the aborted backup.</param>
    /// <returns>The newest complete backup of the same data, or null.</returns>
    private async Task<StoredBackup?> ForgetAbortedAsync(BackupTaskSpec task, string time)
    {
        var copies = (await new BackupCatalog(repository).ListAsync(CancellationToken.None))
            .Where(copy =>
                copy.Subject == task.Subject && task.Tags.Contains(StoredBackup.TagOf(copy.Cluster)) && !copy.IsIncomplete
            )
            .ToLookup(copy => FormatExactTime(copy.Time.AddMilliseconds(copy.Millisecond)) == time);
        foreach (var aborted in copies[true])
        {
            await ForgetAsync(aborted.Id);
        }

        return copies[false].FirstOrDefault();
    }

    /// <summary>
    /// Each Btrfs snapshot has another device number, which makes all folders look changed. Restic can omit it from 0.17 on, but
    /// fails on a feature that it does not know.
    /// </summary>
    private async Task<Repository> WithoutDeviceNumbersAsync(CancellationToken cancel)
    {
        const string feature = "device-id-for-hardlinks";
        const string variable = "RESTIC_FEATURES";
        var restic = new Restic(repository);
        var isAvailable =
            Environment.GetEnvironmentVariable(variable) is null
            && ResticOutput.ListsFeatures(await restic.QueryAsync(["version"], cancel))
            && (await restic.QueryAsync(["features"], cancel)).Contains(feature, StringComparison.Ordinal);
        return isAvailable
            ? repository with
            {
                Environment = new Dictionary<string, string>(repository.Environment) { [variable] = feature },
            }
            : repository;
    }

    private static string FormatExactTime(DateTimeOffset time) => $"{Restic.FormatTime(time)}.{time.Millisecond:D3}";

    private SavedResult Result()
    {
        var summary = _summary
            ?? throw new ResticException(
                "restic exited without reporting what it saved; check the repository with 'pryvd backup list'."
            );
        var copy = summary.GetProperty("snapshot_id").GetString()!;
        return new SavedResult(
            copy,
            $"{Quantities.FormatApproximateSize((long)summary.Number("total_bytes_processed"))}, "
                + $"{Quantities.FormatApproximateSize((long)summary.Number("data_added"))} new, saved as backup {copy[..8]}"
        );
    }

    /// <summary>
    /// Returns the restic options that select the earlier backup (the "parent") against which files are compared. If that backup
    /// has been deleted, all files are read again.
    /// </summary>
    private async Task<string[]> ParentOptionsAsync(BackupTaskSpec task, string? parentId, CancellationToken cancel)
    {
        if (task.ReadsAllFiles)
        {
            return ["--force"];
        }

        if (parentId is null)
        {
            // Without a parent, restic would read the records of all backups to find one. The export of a user is a new file anyway.
            if (task.ParentFile.Length == 0 && task.Subject.StartsWith("user/", StringComparison.Ordinal))
            {
                return ["--force"];
            }

            var recorded = File.Exists(task.ParentFile) ? await File.ReadAllTextAsync(task.ParentFile, cancel) : "";
            return recorded.Length > 0 && await IsStoredAsync(recorded, cancel) ? ["--parent", recorded] : [];
        }

        var canUseParent =
            ResticOutput.CanIgnoreChanges(await new Restic(repository).QueryAsync(["version"], cancel))
            && await IsStoredAsync(parentId, cancel);
        return canUseParent ? ["--parent", parentId, "--ignore-ctime"] : ["--force"];
    }

    /// <summary>Lists only the ids, because reading the records of thousands of backups takes seconds.</summary>
    private async Task<bool> IsStoredAsync(string id, CancellationToken cancel)
    {
        var ids = _listed is { Expiry.IsExpired: false } listed
            ? listed.Ids
            : await TryListFolderAsync("snapshots", cancel) ?? await new BackupCatalog(repository).ListIdsAsync(cancel);
        return Array.Exists(ids, stored => stored.StartsWith(id, StringComparison.Ordinal));
    }

    /// <summary>Each start of restic spends half a second on deriving the key.</summary>
    /// <returns>Null if restic must be asked, which also explains a failure.</returns>
    private async Task<string[]?> TryListFolderAsync(string kind, CancellationToken cancel)
    {
        if (Folder is null)
        {
            return null;
        }

        try
        {
            var files = await Task.Run(() => Directory.GetFiles($"{Folder}/{kind}"), cancel).WaitAsync(FolderTimeout, cancel);
            return Array.ConvertAll(files, file => Path.GetFileName(file));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or TimeoutException)
        {
            return null;
        }
    }

    private void RecordParent(BackupTaskSpec task, string id)
    {
        if (task.ParentFile.Length == 0)
        {
            return;
        }

        try
        {
            DurableFile.CreateFolder(Path.GetDirectoryName(task.ParentFile)!);
            DurableFile.Write(task.ParentFile, Encoding.ASCII.GetBytes(id), UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }
        catch (IOException failure)
        {
            report($"the next backup will be slower, because the id of this one was not recorded: {failure.Message}");
        }
    }

    private void OnOutput(string line)
    {
        _summary = ResticOutput.Message(line, "summary") ?? _summary;
        if (
            Environment.TickCount64 - _lastReportMs < ProgressInterval.TotalMilliseconds
            || ResticOutput.Message(line, "status") is not { } status
        )
        {
            return;
        }

        _lastReportMs = Environment.TickCount64;

        // Restic's estimate overflows when it has read more than its scan had found.
        var seconds = (long)status.Number("seconds_remaining");
        var remaining = seconds is > 0 and < Model.Components.SpecLimits.WeekMs / 1_000 ? $", {seconds} s left" : "";
        report(
            $"{status.Number("percent_done"):P0} of {Quantities.FormatApproximateSize((long)status.Number("total_bytes"))}{remaining}"
        );
    }
}

/// <param name="Copy">The full restic snapshot id.</param>
/// <param name="Summary">A readable summary of the backup.</param>
internal sealed record SavedResult(string Copy, string Summary);
