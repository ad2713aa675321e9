using System.CommandLine;
using System.Text.RegularExpressions;

namespace Pryvd.Cli.Parsing;

/// <summary>Parses a time in the past: everything that <see cref="TimestampText"/> accepts, and "10 minutes ago".</summary>
internal static partial class PastTime
{
    public static Option<string> Option(string description) => new("--at") { Description = description, HelpName = "TIME" };

    /// <exception cref="CliException">The text is not a time, or the time is in the future.</exception>
    public static DateTimeOffset Parse(string text, DateTimeOffset now, TimeZoneInfo zone)
    {
        var ago = Ago().Match(text.Trim());
        var duration = ago.Success ? Unit().Replace(ago.Groups["duration"].Value, "${letter}") : text;

        // Reject a number without a unit, because it could mean a year, an hour or a number of seconds.
        if (duration.All(char.IsAsciiDigit) || !TimestampText.TryParse(duration, now, zone, out var time))
        {
            throw CliException.Usage($"'{text}' is not a valid time.", "write '10 minutes ago', 14:05 or '2026-05-01 12:00'");
        }

        return time <= now
            ? time
            : throw CliException.Usage($"'{text}' is in the future.", "add the date, as in '2026-05-01 12:00'");
    }

    [GeneratedRegex(@"^(?<duration>.+?) +ago\z")]
    private static partial Regex Ago();

    [GeneratedRegex(@" *(?<![a-z])(?=(?<letter>[smhd]))(seconds?|secs?|minutes?|mins?|hours?|days?|[smhd])(?![a-z]) *")]
    private static partial Regex Unit();
}
