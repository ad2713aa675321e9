using System.Globalization;

namespace Pryvd.Model;

/// <summary>Formats points in cluster time for messages and events.</summary>
public static class ClusterTimeText
{
    public static string Format(long timeMs) =>
        DateTimeOffset.FromUnixTimeMilliseconds(timeMs).ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    /// <summary>Rounds up to a second, so that the printed interval contains all of the real one.</summary>
    public static string FormatEnd(long timeMs) => Format(timeMs + 999);
}
