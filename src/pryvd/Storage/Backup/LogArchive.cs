using System.Globalization;
using System.Runtime.Versioning;
using System.Text;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Backup;

/// <summary>Stores and fetches the <see cref="ArchivedLog"/> snapshots of a repository.</summary>
internal sealed class LogArchive(Repository repository)
{
    private const string ReplayTimeFile = $"{ReplicaFolders.State}/replay-until";
    private const int MaxTimeBytes = 64;

    /// <summary>Returns the time up to which a restored backup will replay the log, or null if it has none.</summary>
    [SupportedOSPlatform("linux")]
    public static DateTimeOffset? ReadReplayTime(string home) =>
        File.Exists($"{home}/{ReplayTimeFile}")
        && RegularFile.Read($"{home}/{ReplayTimeFile}", MaxTimeBytes) is { } text
        && DateTimeOffset.TryParse(Encoding.UTF8.GetString(text), CultureInfo.InvariantCulture, out var until)
            ? until
            : null;

    /// <summary>Adds the position from which a backup needs the log, which is known only after the hook 'backup'.</summary>
    /// <param name="copy">The folder that the hook has filled.</param>
    [SupportedOSPlatform("linux")]
    public static BackupTaskSpec WithLogStart(BackupTaskSpec task, string copy) =>
        task.Tags.Any(tag => tag.StartsWith(ArchivedLog.SeriesTag, StringComparison.Ordinal))
        && ReadBackupEnd($"{copy}/..") is { } position
            ? task with
            {
                Tags = [.. task.Tags, FormattableString.Invariant($"{ArchivedLog.FromTag}{position}")],
            }
            : task;

    /// <summary>Returns the position at which the last backup of a replica ended, or null.</summary>
    [SupportedOSPlatform("linux")]
    public static long? ReadBackupEnd(string home) =>
        RegularFile.Read($"{home}/{ReplicaFolders.BackupEnd}", MaxTimeBytes) is { } text
        && long.TryParse(text, CultureInfo.InvariantCulture, out var position)
            ? position
            : null;

    /// <summary>Whether a complete backup can be replayed to the end of the series.</summary>
    public async Task<bool> IsRestorableAsync(string series, CancellationToken cancel) =>
        StoredBackup
            .ReadAll(await ListAsync(cancel))
            .Any(backup => backup.Series == series && backup is { IsIncomplete: false, HasLogGap: false });

    /// <summary>Returns the highest position that a log or a backup of the series has, or 0.</summary>
    public async Task<long> EndOfAsync(string series, CancellationToken cancel)
    {
        var snapshots = await ListAsync(cancel);
        var logs = StoredBackup.ReadLogs(snapshots).Where(log => log.Series == series).Select(log => log.Wal?.Position);
        var backups = StoredBackup.ReadAll(snapshots).Where(backup => backup.Series == series).Select(backup => backup.LogFrom);
        return logs.Concat(backups).Max() ?? 0;
    }

    /// <exception cref="ResticException">Not all files were stored.</exception>
    /// <param name="log">The snapshot to create, with the id of the previous one of its batch, or an empty id.</param>
    /// <returns>The id of the new snapshot.</returns>
    public async Task<string> SaveAsync(
        string subject,
        ArchivedLog log,
        string folder,
        IEnumerable<string> files,
        CancellationToken cancel
    )
    {
        var saved = "";
        var tags = $"{ArchivedLog.SeriesTag}{log.Series},{ArchivedLog.BatchTag}{log.Batch}";
        tags += log.Version is { } version ? $",{version.Tag}" : "";
        tags += log.Wal is { } wal ? $",{ArchivedLog.WalTag}{wal.Format()}" : "";
        tags += log.EndsBatch ? $",{ArchivedLog.EndTag}" : "";
        string[] parent = log.Id.Length > 0 ? ["--parent", log.Id] : [];
        var errors = await new Restic(repository)
        {
            Input = string.Concat(files.Select(file => file + '\0')),
            AbortsOnUnreadable = true,
        }.RunAsync(
            [
                "backup",
                "--json",
                "--host",
                HostOf(subject),
                "--tag",
                tags,
                "--time",
                Restic.FormatTime(log.Time),
                .. parent,
                "--files-from-raw",
                "-",
            ],
            folder,
            line => saved = ResticOutput.Message(line, "summary")?.GetProperty("snapshot_id").GetString() ?? saved,
            cancel
        );

        // Each start of restic spends half a second on deriving the key. Within a batch, the next upload checks this snapshot,
        // because restic fails if its parent is missing.
        var isCheckedLater = parent.Length > 0 && !log.EndsBatch;
        return errors.Length == 0 && saved.Length > 0 && (isCheckedLater || await IsStoredAsync(saved, cancel))
            ? saved
            : throw new ResticException($"{repository.Location} did not store the log. {ResticOutput.Tail(errors)}");
    }

    /// <summary>Adds the log to a restored backup, with the time up to which the database replays it when it starts.</summary>
    /// <exception cref="ResticException">The log does not reach that time, or cannot be fetched.</exception>
    [SupportedOSPlatform("linux")]
    public async Task FetchAsync(string backupId, DateTimeOffset until, string home, CancellationToken cancel)
    {
        var json = await ListAsync(cancel);
        var backup = StoredBackup.ReadAll(json).FirstOrDefault(item => item.Id.StartsWith(backupId, StringComparison.Ordinal));
        var state = $"{home}/{ReplicaFolders.State}";
        if (!(backup?.LogUntil >= until) || Path.Exists(state))
        {
            throw new ResticException($"The archived log of this backup does not reach {Restic.FormatTime(until)} UTC.");
        }

        var replay = Directory.CreateDirectory($"{state}/replay").FullName;
        foreach (var log in ArchivedLog.Between(StoredBackup.ReadLogs(json), backup, until))
        {
            await new BackupRestorer(repository, _ => { }).RunAsync(log.Id, $"{state}/batch", cancel);
            Array.ForEach(Directory.GetFiles($"{state}/batch"), file =>
                File.Move(file, $"{replay}/{Path.GetFileName(file)}", overwrite: true)
            );
        }

        DirectoryTree.Delete($"{state}/batch");
        await File.WriteAllTextAsync(
            $"{home}/{ReplayTimeFile}",
            until.ToString("yyyy-MM-dd HH:mm:ss.fffzzz", CultureInfo.InvariantCulture),
            cancel
        );
    }

    /// <summary>Removes the snapshots that no backup needs. Their data stays until the next prune.</summary>
    public async Task ForgetExpiredAsync(DeletionLimit limit, Action<string> report, CancellationToken cancel)
    {
        var json = await ListAsync(cancel);
        var expired = ArchivedLog.Expired(StoredBackup.ReadLogs(json), StoredBackup.ReadAll(json));
        await new BackupCatalog(repository).ForgetAsync([.. expired.Where(limit.Allows).Select(log => log.Id)], report, cancel);
    }

    /// <summary>Whether one of the databases has uploaded its log after the given time.</summary>
    public async Task<bool> HasGrownAsync(IEnumerable<string> subjects, DateTimeOffset since, CancellationToken cancel)
    {
        var hosts = subjects.SelectMany(subject => new[] { "--host", HostOf(subject) });
        var json = await new Restic(repository).QueryAsync(["snapshots", "--json", "--no-lock", .. hosts], cancel);
        return StoredBackup.ReadLogs(json).Any(log => log.Time > since);
    }

    private static string HostOf(string subject) => $"log:{subject}";

    private async Task<bool> IsStoredAsync(string shortId, CancellationToken cancel)
    {
        var stored = await new BackupCatalog(repository).ListIdsAsync(cancel);
        return Array.Exists(stored, id => id.StartsWith(shortId, StringComparison.Ordinal));
    }

    private Task<string> ListAsync(CancellationToken cancel) =>
        new Restic(repository).QueryAsync(["snapshots", "--json", "--no-lock"], cancel);
}
