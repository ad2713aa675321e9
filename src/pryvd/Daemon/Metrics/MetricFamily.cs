namespace Pryvd.Metrics;

/// <summary>The Prometheus type of a metric.</summary>
internal enum MetricKind
{
    /// <summary>A current value, which can go up or down.</summary>
    Gauge,

    /// <summary>A value that only increases, and resets when the daemon restarts.</summary>
    Counter,

    /// <summary>A gauge with the label <c>quantile</c>, which Prometheus calls a summary.</summary>
    Quantiles,

    /// <summary>A counter whose name ends in <c>_sum</c> or <c>_count</c>. Prometheus calls the two together a summary.</summary>
    Observations,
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
)
{
    public bool IsCumulative => Kind is MetricKind.Counter or MetricKind.Observations;
}

/// <summary>One value of a metric.</summary>
/// <param name="Labels">Label values, in the order of the metric's label names.</param>
internal readonly record struct MetricSample(double Value, params string[] Labels);
