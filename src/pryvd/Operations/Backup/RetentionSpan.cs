using Pryvd.Model;

namespace Pryvd.Operations;

/// <summary>An upper bound for the age of any copy of data, by the policy for backups.</summary>
public static class RetentionSpan
{
    /// <summary>For so long after the last backup a former disk may come back.</summary>
    private const int DaysOfDisks = 183;

    /// <summary>A century is as good as for ever, and a policy can name times that no calendar has.</summary>
    private const int MostDays = 36_525;

    /// <summary>For how long there may be copies of what was deleted; null for ever.</summary>
    public static TimeSpan? Longest(BackupSettings settings)
    {
        var days = DaysOfDisks + BackupSettings.Kept(settings.Keep).Select(rule => (long)rule.Count * DaysOf(rule.Age)).DefaultIfEmpty(0).Max();
        return days > MostDays || (settings.To.Length > 0 && settings.Keep.Length == 0) ? null : TimeSpan.FromDays(days);
    }

    /// <summary>At most. The last backups are made by hand, or once a day.</summary>
    private static int DaysOf(string age) => age switch
    {
        "weekly" => 7,
        "monthly" => 31,
        "yearly" => 366,
        _ => 1,
    };
}
