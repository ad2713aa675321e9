using System.Globalization;
using System.Text.RegularExpressions;

namespace Pryvd.Specs.Units;

/// <summary>Converts systemd calendar expressions to the five fields of cron.</summary>
internal static partial class CalendarTime
{
    private const int Weekday = 4;

    private static readonly Dictionary<string, string> Keywords = new(StringComparer.OrdinalIgnoreCase)
    {
        ["minutely"] = "* * * * *",
        ["hourly"] = "0 * * * *",
        ["daily"] = "0 0 * * *",
        ["weekly"] = "0 0 * * 1",
        ["monthly"] = "0 0 1 * *",
        ["quarterly"] = "0 0 1 1,4,7,10 *",
        ["semiannually"] = "0 0 1 1,7 *",
        ["yearly"] = "0 0 1 1 *",
        ["annually"] = "0 0 1 1 *",
    };

    private static readonly string[] Days = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

    /// <summary>
    /// Converts a systemd calendar expression to a cron schedule and a time zone. The zone is empty if the expression has none.
    /// Returns null if cron cannot express the schedule.
    /// </summary>
    /// <param name="text">For example <c>Mon..Fri *-*-* 03:00 Europe/Paris</c>.</param>
    public static (string At, string Zone)? Read(string text)
    {
        var tokens = text.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries).ToList();
        var zone = tokens.Count > 1 && Zone().IsMatch(tokens[^1]) ? tokens[^1] : "";
        tokens.RemoveRange(tokens.Count - (zone.Length > 0 ? 1 : 0), zone.Length > 0 ? 1 : 0);
        if (tokens is [var only] && Keywords.TryGetValue(only, out var known))
        {
            return (known, zone);
        }

        var weekday = tokens.Count > 0 && char.IsAsciiLetter(tokens[0][0]) ? WeekdayOf(tokens[0]) : "*";
        var rest = tokens.Skip(tokens.Count > 0 && char.IsAsciiLetter(tokens[0][0]) ? 1 : 0).ToList();
        var date = rest.Count > 0 && !rest[0].Contains(':', StringComparison.Ordinal) ? rest[0] : "*-*-*";
        var time = rest.Find(token => token.Contains(':', StringComparison.Ordinal)) ?? "00:00";
        return
            rest.Count <= 2
            && weekday is not null
            && DateOf(date) is var (day, month)
            && TimeOf(time) is var (minute, hour)
            && (day == "*" || weekday == "*")
            ? ($"{minute} {hour} {day} {month} {weekday}", zone)
            : null;
    }

    /// <summary>
    /// Converts an interval to a cron schedule. Returns null if the interval cannot be expressed as fixed times of day.
    /// </summary>
    public static string? Every(string interval) =>
        UnitQuantities.Time(interval) switch
        {
            "24h" => Keywords["daily"],
            "168h" => Keywords["weekly"],
            "1h" => Keywords["hourly"],
            "1m" or "60s" => Keywords["minutely"],
            [.. var hours, 'h'] when Divides(hours, 24) => $"0 */{hours} * * *",
            [.. var minutes, 'm'] when Divides(minutes, 60) => $"*/{minutes} * * * *",
            _ => null,
        };

    /// <summary>Merges schedules that differ in at most one field. Returns null if that is not possible.</summary>
    public static string? Merge(IReadOnlyList<string> times)
    {
        var fields = times.Select(time => time.Split(' ')).ToList();
        var different = Enumerable
            .Range(0, Weekday + 1)
            .Where(i => fields.Select(field => field[i]).Distinct().Count() > 1)
            .ToList();
        if (different.Count == 0)
        {
            return times[0];
        }

        if (different is [var only] && fields.TrueForAll(field => field[only] != "*"))
        {
            return string.Join(
                ' ',
                fields[0].Select((field, i) => i == only ? string.Join(',', fields.Select(other => other[i]).Distinct()) : field)
            );
        }

        return null;
    }

    private static bool Divides(string text, int period) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var part) && part > 0 && period % part == 0;

    private static string? WeekdayOf(string text)
    {
        var days = text.TrimEnd(',')
            .Split(',')
            .Select(range => range.Split(["..", "-"], StringSplitOptions.None).Select(NumberOf).ToList())
            .ToList();
        return days.Exists(range => range.Count > 2 || range.Contains(0))
            ? null
            : string.Join(',', days.Select(range => string.Join('-', range)));
    }

    /// <summary>Returns 1 for Monday through 7 for Sunday, or 0 if the text is not a weekday.</summary>
    private static int NumberOf(string day) => day.Length >= 3 ? Array.IndexOf(Days, day[..3].ToLowerInvariant()) + 1 : 0;

    private static (string Day, string Month)? DateOf(string date) =>
        date.Split('-') switch
        {
            ["*", var month, var day] => Both(Field(day, 31), Field(month, 12)),
            [var month, var day] => Both(Field(day, 31), Field(month, 12)),
            _ => null,
        };

    private static (string Minute, string Hour)? TimeOf(string time)
    {
        var segments = time.Split(':');
        return segments is [_, _] or [_, _, "0" or "00"] ? Both(Field(segments[1], 59), Field(segments[0], 23)) : null;
    }

    private static (string, string)? Both(string? one, string? two) => one is null || two is null ? null : (one, two);

    /// <summary>Converts one field: <c>0/15</c> becomes <c>*/15</c>, and <c>1..5</c> becomes <c>1-5</c>.</summary>
    private static string? Field(string text, int last)
    {
        var segments = text.Split(',').Select(part => FieldPart().Match(part)).ToList();
        return segments.TrueForAll(part => part.Success) ? string.Join(',', segments.Select(part => Part(part, last))) : null;
    }

    private static string Part(Match part, int last)
    {
        var (from, to, step) = (Number(part.Groups["from"]), Number(part.Groups["to"]), Number(part.Groups["step"]));
        var first = last is 31 or 12 ? 1 : 0;
        if (from is null)
        {
            return step is null ? "*" : $"*/{step}";
        }

        if (to is not null)
        {
            return step is null ? $"{from}-{to}" : $"{from}-{to}/{step}";
        }

        if (step is null)
        {
            return $"{from}";
        }

        return from == first ? $"*/{step}" : $"{from}-{last}/{step}";
    }

    private static int? Number(Group group) =>
        group.Success ? int.Parse(group.Value, NumberStyles.None, CultureInfo.InvariantCulture) : null;

    [GeneratedRegex(@"^(?:\*|(?<from>\d{1,2})(?:\.\.(?<to>\d{1,2}))?)(?:/(?<step>\d{1,2}))?\z", RegexOptions.CultureInvariant)]
    private static partial Regex FieldPart();

    [GeneratedRegex(@"^(?:UTC|[A-Z][A-Za-z_]+/[A-Za-z_/+-]+)\z", RegexOptions.CultureInvariant)]
    private static partial Regex Zone();
}
