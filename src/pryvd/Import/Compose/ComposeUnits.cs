using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Converts durations, sizes and CPU shares from compose syntax to component file syntax. The methods return null for invalid
/// text.
/// </summary>
internal static partial class ComposeUnits
{
    public const string MinRestartDelay = "10ms";

    private static readonly (string Unit, decimal Ms)[] Times =
    [
        ("ns", 0.000_001m),
        ("us", 0.001m),
        ("µs", 0.001m),
        ("ms", 1),
        ("s", 1_000),
        ("m", 60_000),
        ("h", 3_600_000),
    ];

    private const int FirstRealTimeSignal = 34;

    private static readonly (int Number, string Name)[] Signals =
    [
        (1, "HUP"),
        (2, "INT"),
        (3, "QUIT"),
        (5, "TRAP"),
        (6, "ABRT"),
        (9, "KILL"),
        (10, "USR1"),
        (12, "USR2"),
        (13, "PIPE"),
        (14, "ALRM"),
        (15, "TERM"),
        (18, "CONT"),
        (20, "TSTP"),
        (23, "URG"),
        (24, "XCPU"),
        (25, "XFSZ"),
        (26, "VTALRM"),
        (27, "PROF"),
        (28, "WINCH"),
        (29, "IO"),
        (30, "PWR"),
        (31, "SYS"),
    ];

    /// <summary>Converts a duration: 1m30s becomes 90s. A number without a unit means seconds.</summary>
    public static string? Time(string text)
    {
        var match = TimePattern().Match(text);
        if (!match.Success)
        {
            return null;
        }

        var total = match
            .Groups[1]
            .Captures.Zip(match.Groups[2].Captures, (number, unit) =>
                Number(number.Value) * Times.First(time => time.Unit == (unit.Length == 0 ? "s" : unit.Value)).Ms
            )
            .Sum();
        var ms = (long)Math.Ceiling(total);
        var (name, factor) = new[] { ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1) }.First(time =>
            ms % time.Item2 == 0 && (ms > 0 || time.Item2 == 1_000)
        );
        return string.Create(CultureInfo.InvariantCulture, $"{ms / factor}{name}");
    }

    /// <summary>Converts a duration and clamps it to the given range.</summary>
    public static string? ClampTime(string text, long minMs, long maxMs) =>
        Time(text) is not { } time || !Model.Quantities.TryMilliseconds(time, out var ms)
            ? null
            : Time(string.Create(CultureInfo.InvariantCulture, $"{Math.Clamp(ms, minMs, maxMs)}ms"));

    /// <summary>Whether the text is a zero duration.</summary>
    public static bool IsZero(string? text) => text is not null && Time(text) is "0s";

    /// <summary>Converts a restart delay. Zero becomes the minimum, because restarts are always delayed.</summary>
    public static string? RestartDelay(string text) => Time(text) is "0s" ? MinRestartDelay : Time(text);

    /// <summary>Converts a size such as 512m, 1.5GB or a number of bytes. All units are powers of 1024.</summary>
    public static string? Size(string text)
    {
        if (Bytes(text) is not { } bytes)
        {
            return null;
        }

        var exact = Array.Find(["GiB", "MiB", "KiB"], name => bytes > 0 && bytes % Factor(name) == 0)
            ?? (bytes < 1_000_000_000 ? "B" : "MiB");
        return string.Create(CultureInfo.InvariantCulture, $"{(bytes + Factor(exact) - 1) / Factor(exact)}{exact}");
    }

    /// <summary>Parses a size as a number of bytes.</summary>
    public static long? Bytes(string text)
    {
        var match = SizePattern().Match(text);
        if (!match.Success)
        {
            return null;
        }

        var power =
            "kmgt".IndexOf(match.Groups[2].Value.ToLowerInvariant() is [var unit] ? unit : ' ', StringComparison.Ordinal) + 1;
        return (long)Math.Min(Math.Ceiling(Number(match.Groups[1].Value) * (1L << (10 * power))), long.MaxValue >> 1);
    }

    /// <summary>
    /// Returns file permissions in octal. As in compose, an unquoted 440 is read as a decimal number and becomes 0670.
    /// </summary>
    /// <param name="written">The value as written in the file.</param>
    /// <param name="text">The value after variable interpolation.</param>
    public static string Mode(YamlText written, string text) =>
        (
            written.IsPlain
            && long.TryParse(PlainScalar.Normalize(text), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                ? Convert.ToString(number, 8)
                : text
        ).PadLeft(4, '0');

    /// <summary>Reads a Boolean as compose does, which includes the words of YAML 1.1. Returns null for other text.</summary>
    public static bool? Flag(string? text) =>
        text?.ToLowerInvariant() switch
        {
            "true" or "yes" or "on" or "y" => true,
            "false" or "no" or "off" or "n" => false,
            _ => null,
        };

    /// <summary>Normalizes a signal name: 15, TERM and sigterm all become SIGTERM.</summary>
    public static string Signal(string text)
    {
        var name = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? Signals.FirstOrDefault(signal => signal.Number == number).Name
                ?? (
                    number > FirstRealTimeSignal
                        ? string.Create(CultureInfo.InvariantCulture, $"RTMIN+{number - FirstRealTimeSignal}")
                        : text
                )
            : text.ToUpperInvariant();
        return name.StartsWith("SIG", StringComparison.Ordinal) ? name : $"SIG{name}";
    }

    public static string? Cpu(string text) =>
        CpuPattern().IsMatch(text)
            ? (Math.Ceiling(Number(text) * 1_000) / 1_000).ToString("0.###", CultureInfo.InvariantCulture)
            : null;

    private static long Factor(string unit) =>
        unit switch
        {
            "GiB" => 1L << 30,
            "MiB" => 1L << 20,
            "KiB" => 1L << 10,
            _ => 1,
        };

    private static decimal Number(string text) =>
        decimal.Parse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"^(?:([0-9]{1,9}(?:\.[0-9]{1,9})?)(ns|us|µs|ms|s|m|h|\z))+\z", RegexOptions.CultureInvariant)]
    private static partial Regex TimePattern();

    [GeneratedRegex(@"^([0-9]{1,15}(?:\.[0-9]{1,9})?) ?([kmgt]?)i?b?\z", RegexOptions.CultureInvariant | RegexOptions.IgnoreCase)]
    private static partial Regex SizePattern();

    [GeneratedRegex(@"^([0-9]{1,6}(\.[0-9]{0,9})?|\.[0-9]{1,9})\z", RegexOptions.CultureInvariant)]
    private static partial Regex CpuPattern();
}
