namespace Pryvd.Backup;

/// <summary>
/// A restic snapshot with log files of a database, such as PostgreSQL's WAL. Each upload contains all files of its batch so far,
/// so only the newest snapshot of a batch is needed. Without the tag of a <see cref="StoredBackup"/>, older releases ignore it.
/// </summary>
/// <param name="Series">Identifies the history of the database. A restore starts a new one.</param>
/// <param name="Time">The log is complete up to this time.</param>
public sealed record ArchivedLog(string Id, string Series, string Batch, DateTimeOffset Time)
{
    public const string SeriesTag = "pryvd-series:";
    public const string BatchTag = "pryvd-batch:";
    public const string EndTag = "pryvd-batch-end";
    public const string WalTag = "pryvd-wal:";
    public const string FromTag = "pryvd-wal-from:";

    /// <summary>The time at which a backup began, in Unix milliseconds. It needs no log from before.</summary>
    public const string StartTag = "started:";

    /// <summary>How far back any second can be restored.</summary>
    private static readonly TimeSpan Window = TimeSpan.FromDays(7);

    /// <summary>The files of a snapshot may be slightly newer than its time.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromMinutes(10);

    /// <summary>How long a log is kept for a first backup that may still be running.</summary>
    private static readonly TimeSpan MaxAgeWithoutBackup = TimeSpan.FromDays(1);

    /// <summary>Whether the node deleted the files afterwards, so that no later snapshot has them.</summary>
    public bool EndsBatch { get; init; }

    public DeployedVersion? Version { get; init; }

    /// <summary>Null for old snapshots, which are assumed to have no gap.</summary>
    public WalCoverage? Wal { get; init; }

    /// <summary>Returns the versions that have written to a backup's log and are newer than the backup.</summary>
    public static DeployedVersion[] VersionsAfter(IEnumerable<ArchivedLog> logs, StoredBackup backup) =>
        [
            .. logs.Where(log => log.Series == backup.Series && log.Version?.Number > backup.Version)
                .Select(log => log.Version!)
                .Distinct(),
        ];

    /// <summary>Returns the snapshots that bring a backup to the given time, oldest first.</summary>
    public static List<ArchivedLog> Between(IEnumerable<ArchivedLog> logs, StoredBackup backup, DateTimeOffset until)
    {
        var following = Following(logs, backup);
        var last = Reachable(following, backup).FirstOrDefault(log => log.Time >= until);
        return last is null ? following : following[..(following.IndexOf(last) + 1)];
    }

    /// <summary>Returns the latest time to which a backup can be rolled forward, or null.</summary>
    public static DateTimeOffset? EndFor(IReadOnlyList<ArchivedLog> logs, IEnumerable<StoredBackup> backups, StoredBackup backup)
    {
        var following = Following(logs, backup);
        var end = Reachable(following, backup).LastOrDefault()?.Time;
        return end > backup.Time && backup.Time >= OldestCovered(backups, backup.Series, following[^1].Time)?.Time ? end : null;
    }

    /// <summary>Whether WAL is missing between a backup and the newest snapshot of its series.</summary>
    public static bool HasGapAfter(IEnumerable<ArchivedLog> logs, StoredBackup backup)
    {
        var following = Following(logs, backup);
        return following is [.., var newest] && Reachable(following, backup).LastOrDefault()?.Time != newest.Time;
    }

    /// <summary>Returns the snapshots that none of the backups needs.</summary>
    public static IEnumerable<ArchivedLog> Expired(IReadOnlyList<ArchivedLog> logs, IReadOnlyList<StoredBackup> backups)
    {
        var now = logs.Select(log => log.Time).Concat(backups.Select(backup => backup.Time)).DefaultIfEmpty().Max();
        return logs.Except(
            from series in Newest(logs).GroupBy(log => log.Series)
            let oldest = OldestCovered(backups, series.Key, series.Max(log => log.Time))
            from log in series
            where oldest is null ? now - log.Time < MaxAgeWithoutBackup : Follows(log, oldest)
            select log
        );
    }

    /// <summary>Returns the snapshots to whose end a backup can be replayed, oldest first. A later snapshot can fill a gap.</summary>
    private static IEnumerable<ArchivedLog> Reachable(List<ArchivedLog> following, StoredBackup backup)
    {
        var from = backup.LogFrom;
        var available = new List<SegmentRange>();
        foreach (var log in following)
        {
            if (log.Wal is not { } wal)
            {
                from = log.Time < backup.Started ? from : null;
                yield return log;
                continue;
            }

            if (backup.LogFrom is null && log.Time < backup.Time)
            {
                from = null;
            }

            from ??= wal.Position;
            available = WalCoverage.Merge([.. available, .. wal.Stored]);
            if (wal.IsReachedFrom(from.Value, available))
            {
                yield return log;
            }
        }
    }

    private static List<ArchivedLog> Following(IEnumerable<ArchivedLog> logs, StoredBackup backup) =>
        [.. Newest(logs.Where(log => Follows(log, backup))).OrderBy(log => log.Time)];

    private static bool Follows(ArchivedLog log, StoredBackup backup) =>
        log.Series == backup.Series && log.Time + Margin >= backup.Started;

    private static IEnumerable<ArchivedLog> Newest(IEnumerable<ArchivedLog> logs) =>
        logs.GroupBy(log => (log.Series, log.Batch)).Select(batch => batch.MaxBy(log => log.Time)!);

    private static StoredBackup? OldestCovered(IEnumerable<StoredBackup> backups, string series, DateTimeOffset end)
    {
        var own = backups
            .Where(backup => backup.Series == series && !backup.IsIncomplete)
            .OrderBy(backup => backup.Time)
            .ToList();
        return own.FindLast(backup => backup.Time <= end - Window) ?? own.FirstOrDefault();
    }
}
