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
        foreach (var metric in metrics)
        {
            text.Append("# HELP ").Append(metric.Name).Append(' ').Append(Escape(metric.Help)).Append('\n');
            text.Append("# TYPE ").Append(metric.Name).Append(metric.Kind == MetricKind.Counter ? " counter\n" : " gauge\n");
            foreach (var sample in metric.Samples)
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
