using System.Globalization;
using Pryvd.Model.Components;

namespace Pryvd.Model;

/// <summary>The weekly period in which the cluster updates itself. Its setting is a text such as <c>sun 03:00 2h Europe/Zurich</c>.</summary>
internal sealed record MaintenanceWindow(DayOfWeek Day, TimeOnly Time, int LengthMs, string Zone)
{
    public const string Key = Settings.Prefix + "maintenance.window";

    private const int MinLengthMs = 60_000;
    private const int MaxZoneLength = 64;

    private static readonly string[] Days = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];
    private static readonly string[] TimeFormats = ["HH:mm", "H:mm"];

    public static ExtraVar? FindSetting(VarTable vars) => vars.Find(new VarName(VarScope.Cluster, Key));

    public static MaintenanceWindow? Find(VarTable vars) =>
        FindSetting(vars) is { } set ? Parse(ExtraVar.Unquote(set.Json)) : null;

    /// <summary>Returns null for an invalid text. The time zone need not exist, because machines know different zones.</summary>
    public static MaintenanceWindow? Parse(string text) =>
        text.Split(' ') is [var dayText, var timeText, var length, var zone]
        && ParseDay(dayText) is { } day
        && ParseTime(timeText) is { } time
        && Quantities.TryMilliseconds(length, out var lengthMs)
        && lengthMs is >= MinLengthMs and <= SpecLimits.DayMs
        && zone.Length is > 0 and <= MaxZoneLength
        && zone.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '/' or '_' or '-' or '+')
            ? new MaintenanceWindow(day, time, lengthMs, zone)
            : null;

    public static DayOfWeek? ParseDay(string text) =>
        Enum.GetValues<DayOfWeek>()
            .Where(day =>
                text.Equals(Days[(int)day], StringComparison.OrdinalIgnoreCase)
                || text.Equals($"{day}", StringComparison.OrdinalIgnoreCase)
            )
            .Select(day => (DayOfWeek?)day)
            .FirstOrDefault();

    public static TimeOnly? ParseTime(string text) =>
        TimeOnly.TryParseExact(text, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.None, out var time) ? time : null;

    /// <summary>Returns an error message, or null if the value is valid.</summary>
    public static string? Validate(string json) =>
        json.StartsWith('"') && Parse(ExtraVar.Unquote(json)) is not null
            ? null
            : $"{Key} must be a weekday, a time, a length from 1m to 1d and a time zone, such as \"sun 03:00 2h Europe/Zurich\"; "
                + "'pryvd maintenance set' sets it";

    /// <summary>Returns null if this machine does not know the time zone.</summary>
    public long? NextOpening(long afterMs) =>
        CronSchedule.Next(
            new ScheduleSpec(string.Create(CultureInfo.InvariantCulture, $"{Time.Minute} {Time.Hour} * * {(int)Day}"), Zone),
            afterMs
        );

    /// <summary>Returns when the window has opened, or null if it is closed.</summary>
    public long? OpenSince(long nowMs) => NextOpening(nowMs - LengthMs) is { } openingMs && openingMs <= nowMs ? openingMs : null;

    public string Format() => $"{Days[(int)Day]} {TimeText} {Quantities.Time(LengthMs)} {Zone}";

    public string Describe() => $"{Day}s at {TimeText} ({Zone}) for {Quantities.Time(LengthMs)}";

    private string TimeText => Time.ToString(TimeFormats[0], CultureInfo.InvariantCulture);
}
