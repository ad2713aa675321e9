namespace Pryvd.Backup;

/// <summary>
/// Protects recent backups from a cleanup. A compromised node can add forged backups, which make the real ones look expired. These
/// rules look only at the backup itself, which such a node cannot change on an append-only server.
/// </summary>
/// <param name="Now">The time on the machine that cleans up.</param>
public sealed record DeletionLimit(DateTimeOffset Now, TimeSpan MinAge)
{
    public static readonly DeletionLimit None = new(DateTimeOffset.MaxValue, TimeSpan.Zero);

    /// <summary>Frequent backups and uploads within a batch are too many to keep for longer.</summary>
    private TimeSpan MinAgeOfFrequent => new[] { MinAge, TimeSpan.FromDays(1) }.Min();

    public bool Allows(StoredBackup backup) => Now - backup.Time >= (backup.IsFrequent ? MinAgeOfFrequent : MinAge);

    public bool Allows(ArchivedLog log) => Now - log.Time >= (log.EndsBatch ? MinAge : MinAgeOfFrequent);
}
