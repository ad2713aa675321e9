using Pryvd.Model;

namespace Pryvd.Operations;

/// <summary>Computes the maximum age that any copy of the data can reach under the backup retention policy.</summary>
public static class RetentionSpan
{
    /// <summary>
    /// Extra days added to the backup retention period, because a node may be offline for this long and then return with old data
    /// on its disk.
    /// </summary>
    private const int DaysOfDisks = 183;

    /// <summary>
    /// A retention of more than a century counts as unlimited. This limit also prevents date overflow with extreme policies.
    /// </summary>
    private const int MaxDays = 36_525;

    /// <summary>Returns how long copies of deleted data may still exist, or null for no limit.</summary>
    public static TimeSpan? MaxRetention(BackupSettings settings)
    {
        var days =
            DaysOfDisks
            + BackupSettings
                .ParseRetention(settings.Keep)
                .Select(rule => (long)rule.Count * DaysOf(rule.Age))
                .DefaultIfEmpty(0)
                .Max();
        return days > MaxDays || (settings.To.Length > 0 && settings.Keep.Length == 0) ? null : TimeSpan.FromDays(days);
    }

    /// <summary>
    /// Returns the maximum length in days of a retention period, such as 7 for "weekly". The "last" rule counts as one day,
    /// assuming manual or daily backups.
    /// </summary>
    private static int DaysOf(string age) =>
        age switch
        {
            "weekly" => 7,
            "monthly" => 31,
            "yearly" => 366,
            _ => 1,
        };
}
