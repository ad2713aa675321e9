using Pryvd.Model;

namespace Pryvd.Backup;

/// <summary>Decides which backups are deleted, and predicts when. Both use <see cref="BackupSeries.Thin"/>.</summary>
public static class Retention
{
    /// <summary>About eleven years of hourly backups. A policy that retains backups for longer gets no expiry date.</summary>
    private const int MaxSimulatedBackups = 100_000;

    /// <summary>The last backup of a deleted component, and the last incomplete one, are kept at least this long.</summary>
    private static readonly TimeSpan MinAgeOfLast = TimeSpan.FromDays(30);

    /// <summary>Returns the backups that the policy deletes now.</summary>
    /// <param name="keep">The policy, such as <c>daily=7 weekly=4</c>. The empty policy keeps everything.</param>
    /// <param name="copies">All backups of one cluster.</param>
    /// <param name="subjects">The instances that the cluster has.</param>
    /// <param name="now">The cluster's time.</param>
    public static IReadOnlyList<StoredBackup> Expired(
        string keep,
        IReadOnlyList<StoredBackup> copies,
        BackupSubjects subjects,
        DateTimeOffset now
    ) => keep.Length == 0 ? [] : [.. AllSeries(keep, copies, subjects).SelectMany(series => series.Thin(now))];

    /// <summary>Predicts when each backup is deleted, by applying the policy after each scheduled backup.</summary>
    /// <param name="settings">The policy and the schedule.</param>
    /// <param name="copies">All backups of one cluster.</param>
    /// <param name="subjects">The instances that the cluster has.</param>
    /// <param name="now">The cluster's time.</param>
    /// <returns>The times by backup id. Backups that the schedule never deletes are absent.</returns>
    public static IReadOnlyDictionary<string, DateTimeOffset> ExpiryTimes(
        BackupSettings settings,
        IReadOnlyList<StoredBackup> copies,
        BackupSubjects subjects,
        DateTimeOffset now
    )
    {
        var times = new Dictionary<string, DateTimeOffset>(StringComparer.Ordinal);
        var open = settings.Keep.Length == 0 ? [] : AllSeries(settings.Keep, copies, subjects);
        foreach (var time in BackupSchedule.After(settings, now).Take(MaxSimulatedBackups))
        {
            if (open.Count == 0)
            {
                break;
            }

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
        var rules = BackupSettings.ParseRetention(keep).ToList();
        var complete = copies.Where(copy => !copy.IsIncomplete).ToLookup(copy => copy.Subject, copy => copy.Time);
        var all = new List<BackupSeries>();
        foreach (var group in copies.GroupBy(copy => (copy.Subject, copy.IsIncomplete)))
        {
            var status = subjects.StatusOf(group.Key.Subject);
            var isGone = status is SubjectStatus.ScaledDown or SubjectStatus.Deleted;

            // A series that gets no new backups would never thin out, so it ages with the backups that are still made.
            IEnumerable<DateTimeOffset> successors = [];
            if (isGone)
            {
                successors = complete[StoredBackup.ClusterSubject];
            }
            else if (group.Key.IsIncomplete)
            {
                successors = complete[group.Key.Subject];
            }

            all.Add(
                new BackupSeries(rules, group, successors)
                {
                    IsScheduled = status != SubjectStatus.Unscheduled,
                    AgesWithOthers = isGone || group.Key.IsIncomplete,
                    MinAgeOfNewest = status == SubjectStatus.Deleted || group.Key.IsIncomplete ? MinAgeOfLast : TimeSpan.Zero,
                }
            );
        }

        return all;
    }
}
