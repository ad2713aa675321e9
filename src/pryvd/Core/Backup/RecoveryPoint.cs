using System.Globalization;

namespace Pryvd.Backup;

/// <summary>
/// A backup and the time to which its archived log is replayed. Requests and jobs write it as <c>ID@MILLISECONDS</c>.
/// </summary>
public sealed record RecoveryPoint(string Backup, long? UntilMs)
{
    public static RecoveryPoint Parse(string text) =>
        text.Split('@') is [var id, { Length: <= 14 } time]
        && long.TryParse(time, NumberStyles.None, CultureInfo.InvariantCulture, out var ms)
            ? new RecoveryPoint(id, ms)
            : new RecoveryPoint(text, null);

    /// <summary>
    /// Returns the backup with the id and the time of the latest point that its log reaches and that is not after the given time.
    /// </summary>
    public static StoredBackup RollForward(StoredBackup backup, long? atMs)
    {
        var untilMs = Math.Min(atMs ?? long.MaxValue, backup.LogUntil?.ToUnixTimeMilliseconds() ?? 0);
        var timeMs = Math.Min(atMs ?? long.MaxValue, backup.IdleUntil?.ToUnixTimeMilliseconds() ?? untilMs);

        // The time of a backup is rounded down, and a replay cannot stop before the backup's end.
        return untilMs < backup.Time.AddSeconds(1).ToUnixTimeMilliseconds()
            ? backup
            : backup with
            {
                Id = FormattableString.Invariant($"{backup.Id}@{untilMs}"),
                Time = DateTimeOffset.FromUnixTimeMilliseconds(timeMs),
                Version = backup
                    .LogVersions.Where(version => version.SinceMs <= untilMs)
                    .Select(version => version.Number)
                    .Append(backup.Version)
                    .Max(),
            };
    }
}
