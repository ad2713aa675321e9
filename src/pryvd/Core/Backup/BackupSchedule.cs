using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Backup;

/// <summary>Determines from the cluster time when backups are due and which are missing.</summary>
public static class BackupSchedule
{
    private const int MaxListed = 5;

    /// <summary>Returns whether a scheduled backup is due. Several missed schedule times result in only one backup.</summary>
    public static bool IsDue(ClusterState state, long nowMs)
    {
        var settings = BackupSettings.From(state.Vars);
        return settings.To.Length > 0 && Next(settings, Since(state, settings, BackupSettings.Scheduled)) <= nowMs;
    }

    /// <summary>Returns a message if the schedule is invalid or recent backups are missing, otherwise null.</summary>
    /// <param name="subjects">Names of all items that must be backed up, such as instances.</param>
    public static string? FindError(ClusterState state, IEnumerable<string> subjects)
    {
        var settings = BackupSettings.From(state.Vars);
        if (settings.To.Length == 0 || settings.Schedule.Length == 0)
        {
            return null;
        }

        if (CronSchedule.Validate(InUtc(settings)) is { } error)
        {
            return $"No backups are made because {BackupSettings.ScheduleKey} is invalid: {error}";
        }

        // Report a backup as missing only when two scheduled times have passed without one. After just one, the backup may still
        // be running.
        var missing = subjects
            .Where(subject => Next(settings, Next(settings, Since(state, settings, subject))) <= state.TimeMs)
            .ToList();
        return missing.Count == 0
            ? null
            : $"There is no recent backup of {ListNames(missing)}. 'pryvd job list' shows why; 'pryvd backup create' "
                + "starts a backup now";
    }

    /// <summary>
    /// Describes where backups are stored, and the last job. It does not say what is missing, because frequent backups run without
    /// a job.
    /// </summary>
    /// <param name="subjects">Names of all items that must be backed up, such as instances.</param>
    public static string Summary(ClusterState state, IReadOnlyList<string> subjects)
    {
        var settings = BackupSettings.From(state.Vars);
        var newestMs = subjects
            .Where(subject => RecordedBackups.DataMs(state, subject) > 0)
            .Max(subject => (long?)state.PastMs(state.Backups[subject]));
        return newestMs is { } ms
            ? $"in {settings.To}, the last job {DateTimeOffset.FromUnixTimeMilliseconds(ms):yyyy-MM-dd HH:mm} UTC"
            : $"in {settings.To}";
    }

    /// <summary>Enumerates all future backup times.</summary>
    public static IEnumerable<DateTimeOffset> After(BackupSettings settings, DateTimeOffset now)
    {
        for (
            var next = settings.Schedule.Length == 0 ? long.MaxValue : Next(settings, now.ToUnixTimeMilliseconds());
            next < MaxTimeMs;
            next = Next(settings, next)
        )
        {
            yield return DateTimeOffset.FromUnixTimeMilliseconds(next);
        }
    }

    private static string ListNames(IReadOnlyList<string> subjects) =>
        $"{string.Join(", ", subjects.Take(MaxListed))}{(subjects.Count > MaxListed ? $" and {subjects.Count - MaxListed} more" : "")}";

    private static long Since(ClusterState state, BackupSettings settings, string subject) =>
        Math.Max(state.PastMs(settings.ScheduleSetMs), state.PastMs(state.Backups.GetValueOrDefault(subject)));

    /// <summary>Returns the next scheduled time, or long.MaxValue if there is none.</summary>
    private static long Next(BackupSettings settings, long afterMs) =>
        afterMs < MaxTimeMs && CronSchedule.Next(InUtc(settings), afterMs) is { } next ? next : long.MaxValue;

    private static ScheduleSpec InUtc(BackupSettings settings) => new(settings.Schedule, ScheduleSpec.Utc);

    /// <summary>The latest supported time. It keeps the next scheduled time within the range of DateTimeOffset.</summary>
    private static readonly long MaxTimeMs = new DateTimeOffset(9998, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();
}
