using System.Globalization;

namespace Pryvd.Cli.Formatting;

/// <summary>Formats the API's Unix millisecond timestamps: RFC 3339 for JSON, local time for text.</summary>
internal static class Times
{
    public static string? Rfc3339(long milliseconds) =>
        At(milliseconds) is { } time ? time.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture) : null;

    public static string Local(long milliseconds, TimeZoneInfo zone) =>
        At(milliseconds) is { } time
            ? TimeZoneInfo.ConvertTime(time, zone).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture)
            : "-";

    private static DateTimeOffset? At(long milliseconds)
    {
        // The last millisecond of the year 9999, which is the latest time that .NET can represent.
        const long last = 253_402_300_799_999;
        return milliseconds is > 0 and <= last ? DateTimeOffset.FromUnixTimeMilliseconds(milliseconds) : null;
    }
}
