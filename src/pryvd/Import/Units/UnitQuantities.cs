using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Model;
using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>Converts quantities from systemd syntax to component file syntax. The methods return null for invalid text.</summary>
internal static partial class UnitQuantities
{
    private const int HoursOfDay = 24;

    /// <summary>Converts a duration such as <c>1h 30min</c>, <c>2 days</c> or <c>90</c> (seconds).</summary>
    public static string? Time(string text)
    {
        var matches = Part().Matches(text);
        return matches.Count == 0 || matches.Sum(part => part.Length) != text.Length
            ? null
            : ComposeUnits.Time(string.Concat(matches.Select(ToComposeSyntax)));
    }

    /// <summary>Compares two durations in component file syntax.</summary>
    public static bool IsAtMost(string time, string max) =>
        Quantities.TryMilliseconds(time, out var ms) && Quantities.TryMilliseconds(max, out var maxMs) && ms <= maxMs;

    public static string? RestartDelay(string text) => Time(text) is { } time ? ComposeUnits.RestartDelay(time) : null;

    /// <summary>Converts a CPU quota such as <c>150%</c> to cores.</summary>
    public static string? Cpu(string text) =>
        text.EndsWith('%')
        && decimal.TryParse(text[..^1], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var percent)
            ? ComposeUnits.Cpu((percent / 100).ToString("0.####", CultureInfo.InvariantCulture))
            : null;

    public static string? Tasks(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out _) ? text : null;

    private static string ToComposeSyntax(Match part)
    {
        var number = part.Groups["number"].Value;
        return part.Groups["unit"].Value switch
        {
            "d" or "day" or "days" => Hours(HoursOfDay),
            "w" or "week" or "weeks" => Hours(7 * HoursOfDay),
            "h" or "hr" or "hour" or "hours" => $"{number}h",
            "m" or "min" or "minute" or "minutes" => $"{number}m",
            "ms" or "msec" => $"{number}ms",
            "us" or "usec" or "µs" => $"{number}us",
            _ => $"{number}s",
        };

        string Hours(int factor) =>
            (decimal.Parse(number, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture) * factor).ToString(
                "0.###",
                CultureInfo.InvariantCulture
            ) + "h";
    }

    [GeneratedRegex(
        @"\G\s*(?<number>[0-9]{1,9}(?:\.[0-9]{1,3})?)\s*(?<unit>days?|d|weeks?|w|hours?|hr|h|minutes?|min|msec|ms|m|usec|us|µs|seconds?|sec|s|(?=\s|\z))\s*",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex Part();
}
