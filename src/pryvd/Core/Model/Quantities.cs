using System.Globalization;

namespace Pryvd.Model;

/// <summary>Parses and formats human-readable durations, sizes and CPU shares.</summary>
internal static class Quantities
{
    /// <summary>Pattern for the JSON Schema. It accepts the same values as <see cref="TryMilliseconds"/>.</summary>
    public const string TimePattern = "^[0-9]{1,9}(ms|s|m|h|d)$";

    public const string SizePattern = "^[0-9]{1,9}(B|KiB|MiB|GiB|TiB)$";

    public const string CpuPattern = "^[0-9]{1,9}m$|^[0-9]{1,6}(\\.[0-9]{1,3})?$";

    private static readonly (string Unit, long Factor)[] Times =
    [
        ("ms", 1),
        ("s", 1_000),
        ("m", 60_000),
        ("h", 3_600_000),
        ("d", 86_400_000),
    ];

    private static readonly (string Unit, long Factor)[] Sizes =
    [
        ("TiB", 1L << 40),
        ("GiB", 1L << 30),
        ("MiB", 1L << 20),
        ("KiB", 1L << 10),
        ("B", 1),
    ];

    /// <summary>
    /// Parses a duration such as 500ms, 10s, 5m, 24h or 7d. A value too large for an int becomes int.MaxValue, which every range
    /// check rejects.
    /// </summary>
    public static bool TryMilliseconds(string text, out int milliseconds)
    {
        var isTime = TryParse(text, Times, out var value);
        milliseconds = (int)Math.Min(value, int.MaxValue);
        return isTime;
    }

    /// <summary>Parses a size such as 4096B, 64KiB, 256MiB, 2GiB or 1TiB.</summary>
    public static bool TryBytes(string text, out long bytes) => TryParse(text, Sizes, out bytes);

    /// <summary>Formats a rounded size for display, such as <c>3.4 GiB</c>.</summary>
    public static string FormatApproximateSize(long bytes)
    {
        var (unit, factor) = Array.Find(Sizes, size => bytes >= size.Factor) is { Unit: not null } fitting ? fitting : ("B", 1);
        return string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)factor:0.#} {unit}");
    }

    /// <summary>Formats a duration in the largest unit that represents it exactly, such as 90s or 5m.</summary>
    public static string Time(int milliseconds) => milliseconds == 0 ? "0s" : Exact(milliseconds, Times);

    /// <summary>Formats a size in the largest unit that represents it exactly, such as 1536MiB or 2GiB.</summary>
    public static string Size(long bytes) => bytes == 0 ? "0B" : Exact(bytes, Sizes);

    /// <summary>Parses cores (2, 0.5) or millicores (500m).</summary>
    public static bool TryCpuMillis(string text, out int millis)
    {
        millis = 0;
        if (text.EndsWith('m'))
        {
            return text.Length <= 10 && int.TryParse(text[..^1], NumberStyles.None, CultureInfo.InvariantCulture, out millis);
        }

        var point = text.IndexOf('.');
        var (integer, fraction) = point < 0 ? (text, "0") : (text[..point], text[(point + 1)..]);
        if (
            integer.Length is 0 or > 6
            || fraction.Length is 0 or > 3
            || !int.TryParse(integer, NumberStyles.None, CultureInfo.InvariantCulture, out var cores)
            || !int.TryParse(fraction.PadRight(3, '0'), NumberStyles.None, CultureInfo.InvariantCulture, out var thousandths)
        )
        {
            return false;
        }

        millis = (cores * 1_000) + thousandths;
        return true;
    }

    private static string Exact(long value, (string Unit, long Factor)[] units)
    {
        var (unit, factor) = units.Where(known => value % known.Factor == 0).MaxBy(known => known.Factor);
        return string.Create(CultureInfo.InvariantCulture, $"{value / factor}{unit}");
    }

    private static bool TryParse(string text, (string Unit, long Factor)[] units, out long value)
    {
        var digits = text.AsSpan().IndexOfAnyExceptInRange('0', '9');
        value = 0;
        if (digits is <= 0 or > 9)
        {
            return false;
        }

        var factor = Array.Find(units, known => known.Unit == text[digits..]).Factor;
        var count = long.Parse(text.AsSpan(0, digits), NumberStyles.None, CultureInfo.InvariantCulture);
        if (factor == 0 || count > long.MaxValue / factor)
        {
            return false;
        }

        value = count * factor;
        return true;
    }
}
