namespace Pryvd.Backup;

/// <summary>
/// Decides when the backups that are made every few minutes expire. They are thinned within hours, and never displace the
/// backups that the retention policy keeps.
/// </summary>
public static class FrequentRetention
{
    private static readonly TimeSpan AllKept = TimeSpan.FromHours(1);
    private static readonly TimeSpan HourlyKept = TimeSpan.FromDays(1);

    /// <summary>How long the newest data of an instance is kept if no further backup follows.</summary>
    private static readonly TimeSpan NewestKept = TimeSpan.FromDays(30);

    /// <summary>Returns the time from which each frequent backup may be deleted.</summary>
    /// <param name="copies">All backups of one cluster.</param>
    public static IEnumerable<(StoredBackup Copy, DateTimeOffset Expires)> Expiries(IEnumerable<StoredBackup> copies)
    {
        foreach (var series in copies.GroupBy(copy => copy.Subject))
        {
            var newest = series
                .Where(copy => copy is { IsIncomplete: false, IsPointInTime: not false })
                .MaxBy(copy => (copy.Time, copy.Millisecond));
            long? previousHour = null;
            foreach (
                var copy in series
                    .Where(copy => copy.IsFrequent)
                    .OrderBy(copy => copy.Time)
                    .ThenBy(copy => copy.Id, StringComparer.Ordinal)
            )
            {
                var hour = copy.Time.UtcTicks / TimeSpan.TicksPerHour;
                var kept = hour == previousHour || copy.IsIncomplete ? AllKept : HourlyKept;
                previousHour = copy.IsIncomplete ? previousHour : hour;
                yield return (copy, copy.Time + (ReferenceEquals(copy, newest) ? NewestKept : kept));
            }
        }
    }

    public static IEnumerable<StoredBackup> Expired(IEnumerable<StoredBackup> copies, DateTimeOffset now) =>
        Expiries(copies).Where(item => item.Expires <= now).Select(item => item.Copy);
}
