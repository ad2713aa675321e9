using System.Globalization;

namespace Pryvd.Operations;

internal static class JobMessages
{
    private const int MaxListed = 5;

    /// <summary>Formats a duration in minutes if it is a whole number of minutes, otherwise in seconds.</summary>
    public static string Time(TimeSpan time) =>
        time.TotalMinutes >= 1 && time.Seconds == 0
            ? string.Create(CultureInfo.InvariantCulture, $"{time.TotalMinutes:0} min")
            : string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds:0.###} s");

    /// <summary>Lists the first few names, followed by the number of remaining ones.</summary>
    public static string Names(IReadOnlyList<string> names) =>
        string.Join(", ", names.Take(MaxListed)) + (names.Count > MaxListed ? $" and {names.Count - MaxListed} more" : "");
}
