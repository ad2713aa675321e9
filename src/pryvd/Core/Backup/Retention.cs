using Pryvd.Model;

namespace Pryvd.Backup;

/// <summary>
/// Decides which backups to delete, and predicts when the remaining backups will be deleted. Both computations use
/// <see cref="BackupSeries.Thin"/>.
/// </summary>
public static class Retention
{
    /// <summary>
    /// Maximum number of future backups that are simulated to predict expiry dates. This covers about eleven years of hourly
    /// backups. A backup that is retained longer gets no expiry date.
    /// </summary>
    private const int MaxSimulatedBackups = 100_000;

    /// <summary>
    /// Minimum retention time for the last backup of a deleted component, and for the newest incomplete or inconsistent backup.
    /// </summary>
    private static readonly TimeSpan MinAgeOfLast = TimeSpan.FromDays(30);

    /// <summary>Returns the backups that have expired under the retention policy.</summary>
    /// <param name="keep">The policy, such as <c>daily=7 weekly=4</c>. An empty policy retains everything.</param>
    /// <param name="copies">All backups of one cluster.</param>
    /// <param name="subjects">The instances that exist in the cluster.</param>
    /// <param name="now">The cluster time.</param>
    public static IReadOnlyList<StoredBackup> Expired(
        string keep,
        IReadOnlyList<StoredBackup> copies,
        BackupSubjects subjects,
        DateTimeOffset now
    ) =>
        keep.Length == 0
            ? []
            :
            [
                .. AllSeries(keep, copies, subjects).SelectMany(series => series.Thin(now)),
                .. ExpiredFrequent(copies, subjects, now),
            ];

    /// <summary>
    /// Returns the frequent backups that have expired, which does not depend on the retention policy. A discarded attempt expires
    /// at once, because it must not outlive the backup that names it.
    /// </summary>
    internal static IEnumerable<StoredBackup> ExpiredFrequent(
        IReadOnlyList<StoredBackup> copies,
        BackupSubjects subjects,
        DateTimeOffset now
    ) =>
        copies
            .Where(copy => !copy.IsDiscarded)
            .GroupBy(subjects.LivesOf(copies).LifeOf)
            .SelectMany(life => FrequentRetention.Expired(life, now))
            .Concat(copies.Where(copy => copy.IsDiscarded));

    /// <summary>Predicts when each backup will be deleted, by simulating the future scheduled backups.</summary>
    /// <param name="settings">The retention policy and the schedule.</param>
    /// <param name="copies">All backups of one cluster.</param>
    /// <param name="subjects">The instances that exist in the cluster.</param>
    /// <param name="now">The cluster time.</param>
    /// <returns>The deletion times by backup id. Backups that never expire are omitted.</returns>
    public static IReadOnlyDictionary<string, DateTimeOffset> ExpiryTimes(
        BackupSettings settings,
        IReadOnlyList<StoredBackup> copies,
        BackupSubjects subjects,
        DateTimeOffset now
    )
    {
        var times = new Dictionary<string, DateTimeOffset>(StringComparer.Ordinal);
        var open = settings.Keep.Length == 0 ? [] : AllSeries(settings.Keep, copies, subjects);
        var frequent =
            settings.Keep.Length == 0
                ? []
                : copies.GroupBy(subjects.LivesOf(copies).LifeOf).SelectMany(FrequentRetention.Expiries).ToList();
        foreach (var time in BackupSchedule.After(settings, now).Take(MaxSimulatedBackups))
        {
            if (open.Count == 0 && frequent.Count == 0)
            {
                break;
            }

            frequent.ForEach(item => times[item.Copy.Id] = time);
            frequent.RemoveAll(item => item.Expires <= time);
            foreach (var series in open)
            {
                series.AddScheduled(time);
                series.Thin(time).ForEach(copy => times[copy.Id] = time);
            }

            open.RemoveAll(series => series.IsSettled(time));
        }

        return times;
    }

    private static List<BackupSeries> AllSeries(string keep, IReadOnlyList<StoredBackup> copies, BackupSubjects subjects)
    {
        var lives = subjects.LivesOf(copies);
        copies = [.. copies.Where(copy => !copy.IsFrequent && !copy.IsDiscarded)];
        var rules = BackupSettings.ParseRetention(keep).ToList();
        var complete = copies
            .Where(copy => !copy.IsSalvage && !copy.IsAfterDeploy)
            .ToLookup(copy => copy.Subject, copy => copy.Time);
        var all = new List<BackupSeries>();
        foreach (
            var group in copies.GroupBy(copy => (copy.Subject, copy.IsSalvage, copy.IsAfterDeploy, Life: lives.LifeOf(copy)))
        )
        {
            var status = lives.IsOther(group.First()) ? SubjectStatus.Deleted : subjects.StatusOf(group.Key.Subject);
            var isRemoved = status is SubjectStatus.ScaledDown or SubjectStatus.Deleted;

            // Retention rules delete old backups only as new ones are added, so without new backups the old ones would never
            // expire. In that case, count the newer backups of something else, such as the cluster state.
            var newest = group.Max(copy => copy.Time);
            IEnumerable<DateTimeOffset> placeholders = [];
            if (isRemoved)
            {
                placeholders = complete[StoredBackup.ClusterSubject].Where(time => time > newest);
            }
            else if (group.Key.IsSalvage)
            {
                placeholders = complete[group.Key.Subject].Where(time => time > newest);
            }
            else if (group.Key.IsAfterDeploy)
            {
                // In a series of their own, the backups of a busy day neither displace the nightly ones nor outlive them.
                placeholders = complete[group.Key.Subject];
            }

            all.Add(
                new BackupSeries(rules, group, placeholders)
                {
                    IsScheduled = status != SubjectStatus.Unscheduled,
                    AgesWithOthers = isRemoved || group.Key.IsSalvage,
                    MinAgeOfNewest = status == SubjectStatus.Deleted || group.Key.IsSalvage ? MinAgeOfLast : TimeSpan.Zero,
                }
            );
        }

        return all;
    }
}
