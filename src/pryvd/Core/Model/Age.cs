using System.Globalization;

namespace Pryvd.Model;

/// <summary>Formats an age for display, using the largest unit in which the value is at least 2.</summary>
public static class Age
{
    private static readonly (long Ms, string Name)[] Units = [(86_400_000, "days"), (3_600_000, "h"), (60_000, "min")];

    public static string Format(long ms)
    {
        var unit = Units.FirstOrDefault(item => ms >= 2 * item.Ms, (1_000, "s"));
        return string.Create(CultureInfo.InvariantCulture, $"{Math.Max(1, ms / unit.Ms)} {unit.Name}");
    }
}
