using System.Globalization;
using System.Numerics;
using System.Text.RegularExpressions;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Converts an unquoted value in a compose file to the text that the program receives. Compose parses numbers and Booleans and
/// formats them canonically.
/// </summary>
internal static partial class PlainScalar
{
    private const int MaxDigits = 128;

    // Exponent thresholds at which floats switch to scientific notation, such as 1e+06 and 1e-05.
    private const int LargeExponent = 6;
    private const int SmallExponent = -5;

    /// <summary>Normalizes a value: True becomes true, 1.10 becomes 1.1, and 0755 becomes 493.</summary>
    public static string Normalize(string text)
    {
        var plain = text.Replace("_", "", StringComparison.Ordinal);
        if (BooleanSchema.Read(text) is not null)
        {
            return text.ToLowerInvariant();
        }

        if (text.Length is 0 or > MaxDigits || !(char.IsAsciiDigit(text[0]) || text[0] is '+' or '-' or '.'))
        {
            return text;
        }

        if (IntegerPattern().Match(plain) is { Success: true } integer && Number(integer) is { } number)
        {
            return number.ToString(CultureInfo.InvariantCulture);
        }

        if (InfinityOrNaN().IsMatch(text))
        {
            if (char.ToLowerInvariant(text[^1]) == 'n')
            {
                return "NaN";
            }

            return text[0] == '-' ? "-Inf" : "+Inf";
        }

        if (
            FloatPattern().IsMatch(plain)
            && double.Parse(plain, CultureInfo.InvariantCulture) is var fraction
            && double.IsFinite(fraction)
        )
        {
            return FormatFloat(fraction);
        }

        return text;
    }

    /// <summary>Returns null if the value does not fit in a 64-bit integer.</summary>
    private static BigInteger? Number(Match integer)
    {
        var isNegative = integer.Groups["sign"].Value == "-";
        var group = new[] { "hex", "bits", "octal", "digits" }.First(name => integer.Groups[name].Success);
        var radix = group switch
        {
            "hex" => 16,
            "bits" => 2,
            "octal" => 8,
            _ => 10,
        };
        var value = integer
            .Groups[group]
            .Value.Aggregate(BigInteger.Zero, (sum, digit) => (sum * radix) + Convert.ToInt32($"{digit}", 16));
        var max = integer.Groups["sign"].Length > 0 ? long.MaxValue : ulong.MaxValue;
        if (value > max)
        {
            return null;
        }

        return isNegative ? -value : value;
    }

    /// <summary>Formats a number with the fewest digits that round-trip.</summary>
    private static string FormatFloat(double number)
    {
        var shortest = number.ToString("E16", CultureInfo.InvariantCulture);
        for (var digits = 0; digits <= 16; digits++)
        {
            var shorter = number.ToString($"E{digits}", CultureInfo.InvariantCulture);
            if (double.Parse(shorter, CultureInfo.InvariantCulture).Equals(number))
            {
                shortest = shorter;
                break;
            }
        }

        var (mantissa, exponent) = (shortest.Split('E')[0], int.Parse(shortest.Split('E')[1], CultureInfo.InvariantCulture));
        var count = mantissa.Count(char.IsAsciiDigit);
        return exponent is <= SmallExponent or >= LargeExponent
            ? string.Create(CultureInfo.InvariantCulture, $"{mantissa}e{(exponent < 0 ? '-' : '+')}{Math.Abs(exponent):00}")
            : number.ToString($"F{Math.Max(0, count - 1 - exponent)}", CultureInfo.InvariantCulture);
    }

    [GeneratedRegex(
        @"^(?<sign>[-+]?)(?:0[xX](?<hex>[0-9a-fA-F]+)|0[bB](?<bits>[01]+)|0[oO]?(?<octal>[0-7]+)|(?<digits>0|[1-9][0-9]*))\z",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex IntegerPattern();

    [GeneratedRegex(@"^[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?\z", RegexOptions.CultureInvariant)]
    private static partial Regex FloatPattern();

    [GeneratedRegex(@"^([-+]?\.(inf|Inf|INF)|\.(nan|NaN|NAN))\z", RegexOptions.CultureInvariant)]
    private static partial Regex InfinityOrNaN();
}
