using System.Globalization;
using Pryvd.Model.Components;

namespace Pryvd.Metrics.Statsd;

/// <summary>
/// Writes the lines for a StatsD server. Servers such as collectd know neither tags nor several values in a line, so tags become
/// part of the name.
/// </summary>
internal sealed class StatsdText
{
    /// <summary>These labels are sentences.</summary>
    private static readonly string[] OmittedLabels = ["effect", "command"];

    private Dictionary<string, (bool IsCumulative, double Value)> _previous = [];

    /// <summary>Converts a line that <see cref="StatsdLine.Parse"/> has accepted. Timers keep each value, for percentiles.</summary>
    public static IEnumerable<string> OfInstance(InstanceId instance, string line, StatsdLine parsed)
    {
        var parts = line.TrimEnd('\r').Split('|');
        var tokens = parts[0].Split(':');
        var name = Name([instance.Component, instance.Suffix, .. tokens[0].Split('.')], parsed.Tags);
        var type = parsed.Change == StatsdChange.Observe ? "ms" : parts[1];
        var rate = type == "g" ? null : parts.FirstOrDefault(part => part.StartsWith('@'));
        return tokens.Skip(1).Select(value => $"{name}:{value.Trim()}|{type}{(rate is null ? "" : $"|{rate}")}");
    }

    /// <summary>
    /// Converts the daemon's own metrics. A counter is sent as its increase since the last call. A gauge that has disappeared, such
    /// as an alert, is set to 0, because servers keep the last value.
    /// </summary>
    public List<string> OfDaemon(string node, IEnumerable<MetricFamily> metrics)
    {
        var now = new Dictionary<string, (bool IsCumulative, double Value)>(StringComparer.Ordinal);
        foreach (var metric in metrics)
        {
            foreach (var sample in metric.Samples.Where(sample => double.IsFinite(sample.Value) && sample.Value >= 0))
            {
                var labels = metric.Labels.Zip(sample.Labels).Where(label => !OmittedLabels.Contains(label.First));
                now[Name(["pryvd", node, metric.Name], labels)] = (metric.IsCumulative, sample.Value);
            }
        }

        var lines = new List<string>();
        foreach (var (name, (isCumulative, value)) in now)
        {
            var before = _previous.GetValueOrDefault(name).Value;
            lines.Add(isCumulative ? Line(name, value >= before ? value - before : value, "c") : Line(name, value, "g"));
        }

        lines.AddRange(
            _previous.Where(old => !old.Value.IsCumulative && !now.ContainsKey(old.Key)).Select(old => Line(old.Key, 0, "g"))
        );
        _previous = now;
        return lines;
    }

    private static string Line(string name, double value, string type) =>
        string.Create(CultureInfo.InvariantCulture, $"{name}:{value:0.#########}|{type}");

    private static string Name(IEnumerable<string> segments, IEnumerable<(string Name, string Value)> labels) =>
        string.Join('.', segments.Concat(labels.SelectMany(label => new[] { label.Name, label.Value })).Select(Segment));

    private static string Segment(string text) =>
        text.Length == 0
            ? "_"
            : string.Concat(text.Select(letter => char.IsAsciiLetterOrDigit(letter) || letter == '-' ? letter : '_'));
}
