namespace Pryvd.Metrics;

/// <summary>The Prometheus type of a metric.</summary>
internal enum MetricKind
{
    /// <summary>A current value, which can go up or down.</summary>
    Gauge,

    /// <summary>A value that only increases, and resets when the daemon restarts.</summary>
    Counter,
}

/// <summary>A metric at one point in time: its name, its description, and a value for each combination of labels.</summary>
/// <param name="Name">Follows Prometheus conventions and includes the unit.</param>
/// <param name="Help">A one-line description.</param>
/// <param name="Labels">The label names. Each sample has one value for each name.</param>
internal sealed record MetricFamily(
    string Name,
    MetricKind Kind,
    string Help,
    IReadOnlyList<string> Labels,
    IReadOnlyList<MetricSample> Samples
);

/// <summary>One value of a metric.</summary>
/// <param name="Labels">Label values, in the order of the metric's label names.</param>
internal readonly record struct MetricSample(double Value, params string[] Labels);
