using System.Globalization;

namespace Pryvd.Model;

/// <summary>Formats points in cluster time for messages and events.</summary>
public static class ClusterTimeText
{
    public static string Format(long timeMs) =>
        DateTimeOffset.FromUnixTimeMilliseconds(timeMs).ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);
}
