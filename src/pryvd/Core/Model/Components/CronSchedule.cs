using Cronos;

namespace Pryvd.Model.Components;

/// <summary>
/// Computes when a cron schedule is due. Only the leader may base decisions on the result. Replicated commands must not use this
/// class, because time zone data differs between machines.
/// </summary>
public static class CronSchedule
{
    private static readonly string[] Macros = ["@hourly", "@daily", "@midnight", "@weekly", "@monthly", "@yearly", "@annually"];

    /// <summary>Returns an error message, or null if the schedule is valid.</summary>
    public static string? Validate(ScheduleSpec schedule)
    {
        if (Parse(schedule.At) is not { Count: > 0 })
        {
            return $"'{Clip.To(schedule.At, 64)}' is not a valid schedule; use five cron fields (minute, hour, day, month, "
                + $"weekday), such as '0 3 * * *', or one of {string.Join(", ", Macros)}";
        }

        if (!TimeZoneInfo.TryFindSystemTimeZoneById(schedule.Zone, out _))
        {
            return $"this node does not know the time zone '{Clip.To(schedule.Zone, 64)}'; use a name such as Europe/Zurich. "
                + "If the name is correct, install tzdata";
        }

        return Next(schedule, 0) is null ? $"'{schedule.At}' is never due, because there is no such date" : null;
    }

    /// <summary>
    /// Returns the next due time after the given one, or null if there is none or this machine does not know the time zone.
    /// </summary>
    public static long? Next(ScheduleSpec schedule, long afterMs) =>
        TimeZoneInfo.TryFindSystemTimeZoneById(schedule.Zone, out var zone)
            ? Parse(schedule.At)
                .Select(cron => cron.GetNextOccurrence(DateTimeOffset.FromUnixTimeMilliseconds(afterMs), zone))
                .Min()
                ?.ToUnixTimeMilliseconds()
            : null;

    /// <summary>
    /// Parses a cron schedule. If both a day of the month and a weekday are specified, cron runs when either matches, but the
    /// library requires both to match. Such a schedule is therefore split into two expressions.
    /// </summary>
    private static IReadOnlyList<CronExpression> Parse(string at)
    {
        var fields = at.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
        string[] expressions = fields switch
        {
            [var word] when !Macros.Contains(word) => [],
            [var minute, var hour, var day, var month, var weekday] when !IsAny(day) && !IsAny(weekday) =>
            [
                $"{minute} {hour} {day} {month} *",
                $"{minute} {hour} * {month} {weekday}",
            ],
            _ => [at.Trim()],
        };
        var parsed = expressions
            .Select(text => CronExpression.TryParse(text, out var cron) ? cron : null)
            .OfType<CronExpression>()
            .ToList();
        return parsed.Count == expressions.Length ? parsed : [];
    }

    private static bool IsAny(string field) => field[0] is '*' or '?';
}
