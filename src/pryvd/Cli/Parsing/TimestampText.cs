using System.Globalization;

namespace Pryvd.Cli.Parsing;

/// <summary>
/// Parses times as journalctl does: "2026-12-21 14:00", "14:00", "yesterday" or @1797861600. Missing time fields are 0, and a
/// missing date is today. A duration such as 10m or -10m means that long ago.
/// </summary>
internal static class TimestampText
{
    private static readonly string[] Formats =
    [
        "yyyy-MM-dd HH:mm:ss.FFFFFF",
        "yyyy-MM-dd HH:mm",
        "yyyy-MM-dd",
        "yyyy-MM-dd'T'HH:mm:ss.FFFFFF",
        "yyyy-MM-dd'T'HH:mm",
        "HH:mm:ss",
        "HH:mm",
    ];

    private static readonly string[] FormatsWithZone =
    [
        "yyyy-MM-dd'T'HH:mm:ss.FFFFFFK",
        "yyyy-MM-dd HH:mm:ss.FFFFFFK",
        "yyyy-MM-dd'T'HH:mmK",
    ];

    /// <param name="zone">The user's time zone, which applies to times without an offset.</param>
    public static bool TryParse(string text, DateTimeOffset now, TimeZoneInfo zone, out DateTimeOffset time)
    {
        var today = TimeZoneInfo.ConvertTime(now, zone).Date;
        time = now;
        if (DurationText.TryParse(text.TrimStart('-'), out var age))
        {
            time = now - age;
            return true;
        }

        if (
            text is ['@', .. var seconds]
            && long.TryParse(seconds, NumberStyles.None, CultureInfo.InvariantCulture, out var epoch)
            && epoch <= 253_402_300_799
        )
        {
            time = DateTimeOffset.FromUnixTimeSeconds(epoch);
            return true;
        }

        if (
            (text.EndsWith('Z') || text.LastIndexOfAny(['+', '-']) > "yyyy-MM-dd".Length)
            && DateTimeOffset.TryParseExact(
                text,
                FormatsWithZone,
                CultureInfo.InvariantCulture,
                DateTimeStyles.AssumeUniversal,
                out time
            )
        )
        {
            return true;
        }

        var local = text switch
        {
            "now" => TimeZoneInfo.ConvertTime(now, zone).DateTime,
            "today" => today,
            "yesterday" => today.AddDays(-1),
            _ when DateTime.TryParseExact(
                    text,
                    Formats,
                    CultureInfo.InvariantCulture,
                    DateTimeStyles.NoCurrentDateDefault,
                    out var parsed
                ) => parsed.Year == 1 ? today + parsed.TimeOfDay : parsed,
            _ => (DateTime?)null,
        };
        time = local is { } known ? new DateTimeOffset(known, zone.GetUtcOffset(known)) : now;
        return local is not null;
    }
}
