using System.Globalization;
using System.Text;

namespace Pryvd.Metrics;

/// <summary>Formats metrics in the Prometheus text format, version 0.0.4. Label values may contain any text.</summary>
internal static class PrometheusText
{
    public const string ContentType = "text/plain; version=0.0.4; charset=utf-8";

    /// <summary>Returns the body of a scrape response.</summary>
    /// <param name="figures">The metrics, with unique names.</param>
    /// <param name="common">Labels added to every sample.</param>
    public static string Of(IEnumerable<Figure> figures, IReadOnlyList<(string Name, string Value)> common)
    {
        var text = new StringBuilder();
        var always = string.Join(',', common.Select(label => Label(label.Name, label.Value)));
        foreach (var figure in figures)
        {
            text.Append("# HELP ").Append(figure.Name).Append(' ').Append(Escape(figure.Help)).Append('\n');
            text.Append("# TYPE ").Append(figure.Name).Append(figure.Kind == FigureKind.Counter ? " counter\n" : " gauge\n");
            foreach (var sample in figure.Samples)
            {
                text.Append(figure.Name).Append('{').Append(always);
                foreach (var (name, value) in figure.Labels.Zip(sample.Labels))
                {
                    text.Append(',').Append(Label(name, value));
                }

                text.Append("} ").Append(Number(sample.Value)).Append('\n');
            }
        }

        return text.ToString();
    }

    private static string Label(string name, string value) => $"{name}=\"{Escape(value).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    private static string Escape(string text) => text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\n", "\\n", StringComparison.Ordinal);

    private static string Number(double value) => value switch
    {
        double.PositiveInfinity => "+Inf",
        double.NegativeInfinity => "-Inf",
        _ => value.ToString("R", CultureInfo.InvariantCulture),
    };
}
