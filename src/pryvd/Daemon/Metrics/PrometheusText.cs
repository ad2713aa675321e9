using System.Globalization;
using System.Text;

namespace Pryvd.Metrics;

/// <summary>Formats metrics in the Prometheus text format, version 0.0.4. Label values may contain any text.</summary>
internal static class PrometheusText
{
    public const string ContentType = "text/plain; version=0.0.4; charset=utf-8";

    /// <summary>Returns the body of a scrape response.</summary>
    /// <param name="metrics">The metrics, with unique names.</param>
    /// <param name="common">Labels added to every sample.</param>
    public static string Format(IEnumerable<MetricFamily> metrics, IReadOnlyList<(string Name, string Value)> common)
    {
        var text = new StringBuilder();
        var commonLabels = string.Join(',', common.Select(label => Label(label.Name, label.Value)));
        var byName = metrics.DistinctBy(metric => metric.Name).ToDictionary(metric => metric.Name, StringComparer.Ordinal);
        foreach (var family in byName.Values.GroupBy(metric => SummaryOf(metric, byName) ?? metric.Name))
        {
            text.Append("# HELP ").Append(family.Key).Append(' ').Append(Escape(family.First().Help)).Append('\n');
            text.Append("# TYPE ").Append(family.Key).Append(' ').Append(TypeOf(family.Key, family.First())).Append('\n');
            foreach (var (metric, sample) in family.SelectMany(metric => metric.Samples, (metric, sample) => (metric, sample)))
            {
                text.Append(metric.Name).Append('{').Append(commonLabels);
                foreach (var (name, value) in metric.Labels.Zip(sample.Labels))
                {
                    text.Append(',').Append(Label(name, value));
                }

                text.Append("} ").Append(Number(sample.Value)).Append('\n');
            }
        }

        return text.ToString();
    }

    /// <summary>
    /// Returns the summary that a sum or a count belongs to. Returns null if an instance uses one of the summary's names or its
    /// label for something else, because a parser would then reject the whole page.
    /// </summary>
    private static string? SummaryOf(MetricFamily metric, Dictionary<string, MetricFamily> all)
    {
        if (metric.Kind != MetricKind.Observations)
        {
            return null;
        }

        var name = metric.Name[..metric.Name.LastIndexOf('_')];
        bool IsPart(string suffix) =>
            all.GetValueOrDefault(name + suffix) is { Kind: MetricKind.Observations } part && !part.Labels.Contains("quantile");
        return !all.ContainsKey(name) && IsPart("_sum") && IsPart("_count") ? name : null;
    }

    private static string TypeOf(string family, MetricFamily metric)
    {
        if (metric.Kind == MetricKind.Quantiles || family != metric.Name)
        {
            return "summary";
        }

        return metric.IsCumulative ? "counter" : "gauge";
    }

    private static string Label(string name, string value) =>
        $"{name}=\"{Escape(value).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    private static string Escape(string text) =>
        text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\n", "\\n", StringComparison.Ordinal);

    private static string Number(double value) =>
        value switch
        {
            double.PositiveInfinity => "+Inf",
            double.NegativeInfinity => "-Inf",
            _ => value.ToString("R", CultureInfo.InvariantCulture),
        };
}
