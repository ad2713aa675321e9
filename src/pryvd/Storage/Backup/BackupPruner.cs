namespace Pryvd.Backup;

/// <summary>
/// Applies the retention policy to this cluster's backups. The backups of each instance, of each user and of the cluster state
/// are treated separately. Afterwards, deletes the data that no remaining backup references.
/// </summary>
internal sealed class BackupPruner(Repository repository)
{
    /// <summary>The instances that currently exist in the cluster.</summary>
    public BackupSubjects Subjects { get; init; } = BackupSubjects.Unknown;

    /// <inheritdoc cref="BackupTaskSpec.ToleratesUnused"/>
    public bool ToleratesUnused { get; init; }

    public Action<string> ReportWaiting { get; init; } = _ => { };

    /// <param name="cluster">The cluster that owns the backups.</param>
    /// <param name="keep">The retention policy. If empty, only frequent backups and WAL expire.</param>
    /// <param name="now">The cluster's time.</param>
    /// <param name="cancel">Cancels the pruning.</param>
    /// <returns>A summary for the operator.</returns>
    /// <exception cref="ResticException">The backups could not be deleted.</exception>
    public async Task<string> RunAsync(string cluster, string keep, DateTimeOffset now, CancellationToken cancel)
    {
        var json = await new BackupCatalog(repository).ListJsonAsync(cancel);
        var own = StoredBackup.ReadAll(json).Where(copy => copy.Cluster == cluster).ToList();
        var hasLogs = StoredBackup.ReadLogs(json).Count > 0;
        if (keep.Length == 0)
        {
            await ForgetAsync(Retention.ExpiredFrequent(own, Subjects, now), hasLogs, cancel);
            await new PruneRounds(repository, ReportWaiting).CompactAsync(cancel);
            return "kept all";
        }

        var expired = Retention.Expired(keep, own, Subjects, now);
        await ForgetAsync(expired, hasLogs, cancel);
        await new PruneRounds(repository, ReportWaiting).RunAsync(isThorough: !ToleratesUnused, cancel);
        var remaining = own.Except(expired).Select(copy => copy.Subject);
        var ended = expired.Select(copy => copy.Subject).Except(remaining).ToList();
        return ended.Count == 0
            ? $"kept {keep}"
            : $"deleted the last backups of {Model.Clip.To(string.Join(", ", ended), 200)} (no longer in the cluster)";
    }

    private async Task ForgetAsync(IEnumerable<StoredBackup> expired, bool hasLogs, CancellationToken cancel)
    {
        await new BackupCatalog(repository).ForgetAsync([.. expired.Select(copy => copy.Id)], ReportWaiting, cancel);
        if (hasLogs)
        {
            await new LogArchive(repository).ForgetExpiredAsync(DeletionLimit.None, ReportWaiting, cancel);
        }
    }
}
