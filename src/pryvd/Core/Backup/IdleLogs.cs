namespace Pryvd.Backup;

/// <summary>
/// An idle database uploads nothing, although its archive has every commit. Its node reports until when that holds, so that those
/// times can be restored too.
/// </summary>
public static class IdleLogs
{
    /// <summary>Identifies the end of an archive.</summary>
    public static string KeyOf(string series, DateTimeOffset end) =>
        FormattableString.Invariant($"{series}@{end.ToUnixTimeSeconds()}");

    /// <summary>Sets <see cref="StoredBackup.IdleUntil"/> if the backup can be replayed to the last upload of an idle database.</summary>
    /// <param name="idleUntilMs">The nodes' reports, by <see cref="KeyOf"/>.</param>
    public static StoredBackup Extend(StoredBackup backup, IReadOnlyDictionary<string, long> idleUntilMs) =>
        backup.LogUntil is { } end && idleUntilMs.TryGetValue(KeyOf(backup.Series, end), out var ms)
            ? backup with
            {
                IdleUntil = DateTimeOffset.FromUnixTimeMilliseconds(ms),
            }
            : backup;
}
