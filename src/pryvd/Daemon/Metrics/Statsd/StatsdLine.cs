using System.Globalization;
using System.Text;

namespace Pryvd.Metrics.Statsd;

/// <summary>How a StatsD line changes a series.</summary>
internal enum StatsdChange
{
    /// <summary>Sets the metric to a new value.</summary>
    Set,

    /// <summary>Adds a signed delta to a gauge.</summary>
    Shift,

    /// <summary>Increments a counter.</summary>
    Add,

    /// <summary>Records one observation of a duration or size. Only the count and sum are stored.</summary>
    Observe,
}

/// <summary>
/// A parsed StatsD line: NAME:VALUE|TYPE or, from some clients, NAME:VALUE:VALUE|TYPE, optionally followed by |@RATE and
/// |#TAG:VALUE,...
/// </summary>
/// <param name="Name">A valid Prometheus name. Timers get a unit suffix.</param>
/// <param name="Value">
/// The sum of the values of all events in the line. For a gauge, the result of applying the line's values in order.
/// </param>
/// <param name="Count">Number of events that the line represents: more than one if it has several values or a sample
/// rate.</param>
/// <param name="Tags">Sorted by name, without duplicates.</param>
internal readonly record struct StatsdLine(
    string Name,
    StatsdChange Change,
    double Value,
    double Count,
    IReadOnlyList<(string Name, string Value)> Tags
)
{
    private const int MaxNameLength = 200;
    private const int MaxTags = 16;
    private const int MaxTagValueLength = 200;
    private const double MaxMagnitude = 1e18;

    /// <summary>Metric name prefixes and labels that are reserved for the daemon.</summary>
    private static readonly string[] ReservedPrefixes = ["pryvd_", "process_"];
    private static readonly string[] ReservedLabels = ["instance", "component", "node", "datacenter", "job"];

    /// <summary>
    /// Returns null for unsupported lines: sets, events, non-numeric values, and names or tags that are too long.
    /// </summary>
    public static StatsdLine? Parse(string line)
    {
        var parts = line.TrimEnd('\r').Split('|');
        var tokens = parts[0].Split(':');
        if (
            parts.Length < 2
            || tokens[0].Length is 0 or > MaxNameLength
            || ParseNumbers(tokens[1..]) is not { Length: > 0 } values
            || ParseSampleWeight(parts.FirstOrDefault(part => part.StartsWith('@'))) is not { } weight
            || ParseTags(parts.FirstOrDefault(part => part.StartsWith('#'))) is not { } tags
        )
        {
            return null;
        }

        var name = Sanitize(tokens[0]);
        var (sum, count) = (values.Sum() * weight, values.Length * weight);
        return ReservedPrefixes.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal))
            ? null
            : parts[1] switch
            {
                "c" when values.All(value => value >= 0) => new StatsdLine(
                    name.EndsWith("_total", StringComparison.Ordinal) ? name : name + "_total",
                    StatsdChange.Add,
                    sum,
                    count,
                    tags
                ),
                "g" => Gauge(name, tokens[1..], values, tags),
                "ms" => new StatsdLine(
                    name.EndsWith("_seconds", StringComparison.Ordinal) ? name : name + "_seconds",
                    StatsdChange.Observe,
                    sum / 1_000,
                    count,
                    tags
                ),
                "h" or "d" => new StatsdLine(name, StatsdChange.Observe, sum, count, tags),
                _ => null,
            };
    }

    /// <summary>
    /// Merges the values of a gauge line: takes the last absolute value and adds the signed deltas that follow it.
    /// </summary>
    private static StatsdLine Gauge(
        string name,
        string[] tokens,
        double[] values,
        IReadOnlyList<(string Name, string Value)> tags
    )
    {
        var last = Array.FindLastIndex(tokens, token => token[0] is not ('+' or '-'));
        return new StatsdLine(name, last < 0 ? StatsdChange.Shift : StatsdChange.Set, values[Math.Max(0, last)..].Sum(), 1, tags);
    }

    /// <summary>Returns null if any token is not a number.</summary>
    private static double[]? ParseNumbers(string[] tokens)
    {
        var numbers = tokens.Select(ParseNumber).ToList();
        return numbers.Contains(null) ? null : [.. numbers.OfType<double>()];
    }

    private static double? ParseNumber(string text) =>
        double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var value) && Math.Abs(value) <= MaxMagnitude
            ? value
            : null;

    private static double? ParseSampleWeight(string? rate)
    {
        if (rate is null)
        {
            return 1;
        }

        var share = ParseNumber(rate[1..]);
        return share is > 1e-6 and <= 1 ? 1 / share : null;
    }

    private static IReadOnlyList<(string Name, string Value)>? ParseTags(string? text)
    {
        if (text is null)
        {
            return [];
        }

        var tags = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var tag in text[1..].Split(',', MaxTags + 1))
        {
            var parts = tag.Split(':', 2);
            if (
                parts is [{ Length: > 0 } name, { Length: > 0 } value]
                && Sanitize(name).Replace(':', '_') is var label
                && !ReservedLabels.Contains(label)
                && !label.StartsWith("__", StringComparison.Ordinal)
            )
            {
                tags[label] = value;
            }
        }

        return tags.Count > MaxTags || tags.Any(tag => tag.Key.Length > MaxNameLength || tag.Value.Length > MaxTagValueLength)
            ? null
            : [.. tags.Select(tag => (tag.Key, tag.Value))];
    }

    /// <summary>
    /// Replaces every character except letters and digits with an underscore. A name that starts with a digit also gets a leading
    /// underscore.
    /// </summary>
    private static string Sanitize(string name)
    {
        var text = new StringBuilder(name.Length + 1);
        foreach (var character in name)
        {
            text.Append(char.IsAsciiLetterOrDigit(character) ? character : '_');
        }

        return char.IsAsciiDigit(name[0]) ? $"_{text}" : text.ToString();
    }
}
