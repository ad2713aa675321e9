using Pryvd.Model.Components;

namespace Pryvd.Metrics.Statsd;

/// <summary>The metrics that this node's instances sent over StatsD. Thread-safe.</summary>
internal sealed class StatsdSeries
{
    /// <summary>Maximum number of series per instance, so that one instance cannot crowd out the others.</summary>
    public const int MaxSeriesPerInstance = 1_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<InstanceId, Dictionary<Key, double>> _instances = [];

    /// <summary>
    /// The number of StatsD lines accepted and rejected since the daemon started. A line is rejected if it is invalid or exceeds
    /// a limit.
    /// </summary>
    public (long Taken, long Refused) Lines { get; private set; }

    /// <summary>Applies a line to the series of an instance.</summary>
    /// <param name="instance">The sender.</param>
    /// <param name="line">Null if the line could not be parsed.</param>
    /// <returns>Whether the line was accepted.</returns>
    public bool Record(InstanceId instance, StatsdLine? line)
    {
        lock (_gate)
        {
            var isAccepted = line is { } read && Record(SeriesOf(instance), read);
            Lines = isAccepted ? (Lines.Taken + 1, Lines.Refused) : (Lines.Taken, Lines.Refused + 1);
            return isAccepted;
        }
    }

    /// <summary>Counts a line that came from no known local instance.</summary>
    public void CountRejected()
    {
        lock (_gate)
        {
            Lines = (Lines.Taken, Lines.Refused + 1);
        }
    }

    /// <summary>Drops the metrics of instances that are no longer on this node.</summary>
    public void RetainOnly(IReadOnlySet<InstanceId> local)
    {
        lock (_gate)
        {
            foreach (var removed in _instances.Keys.Where(instance => !local.Contains(instance)).ToList())
            {
                _instances.Remove(removed);
            }
        }
    }

    public IReadOnlyList<MetricFamily> Read()
    {
        List<(InstanceId Instance, Key Key, double Value)> all;
        lock (_gate)
        {
            all =
            [
                .. _instances.SelectMany(instance => instance.Value.Select(series => (instance.Key, series.Key, series.Value))),
            ];
        }

        return
        [
            .. all.GroupBy(series => series.Key.Name)
                .OrderBy(family => family.Key, StringComparer.Ordinal)
                .Select(family => ToMetric(family.Key, [.. family])),
        ];
    }

    /// <summary>
    /// Merges all series with the same name into one metric family with a single kind and set of label names. Missing labels get
    /// an empty value.
    /// </summary>
    private static MetricFamily ToMetric(string name, List<(InstanceId Instance, Key Key, double Value)> family)
    {
        string[] tags =
        [
            .. family.SelectMany(series => series.Key.Tags.Select(tag => tag.Name)).Distinct().Order(StringComparer.Ordinal),
        ];
        return new MetricFamily(
            name,
            family[0].Key.Kind,
            "Sent by components over StatsD.",
            ["instance", "component", .. tags],
            [
                .. family.Select(series => new MetricSample(
                    series.Value,
                    [
                        series.Instance.ToString(),
                        series.Instance.Component,
                        .. tags.Select(tag => series.Key.Tags.FirstOrDefault(own => own.Name == tag).Value ?? ""),
                    ]
                )),
            ]
        );
    }

    private static bool Record(Dictionary<Key, double> series, StatsdLine line) =>
        line.Change switch
        {
            StatsdChange.Set => Put(series, new Key(line.Name, MetricKind.Gauge, line.Tags), _ => line.Value),
            StatsdChange.Shift => Put(series, new Key(line.Name, MetricKind.Gauge, line.Tags), previous => previous + line.Value),
            StatsdChange.Add => Put(series, new Key(line.Name, MetricKind.Counter, line.Tags), previous => previous + line.Value),
            _ => Put(series, new Key(line.Name + "_sum", MetricKind.Observations, line.Tags), previous => previous + line.Value)
                && Put(series, new Key(line.Name + "_count", MetricKind.Observations, line.Tags), previous =>
                    previous + line.Count
                ),
        };

    private static bool Put(Dictionary<Key, double> series, Key key, Func<double, double> change)
    {
        var isKnown = series.TryGetValue(key, out var previous);
        if (!isKnown && series.Count >= MaxSeriesPerInstance)
        {
            return false;
        }

        series[key] = change(previous);
        return true;
    }

    private Dictionary<Key, double> SeriesOf(InstanceId instance)
    {
        if (!_instances.TryGetValue(instance, out var series))
        {
            _instances[instance] = series = [];
        }

        return series;
    }

    /// <summary>
    /// Identifies a series by name and tags. Equality ignores the kind, so sending the same name with another kind does not
    /// create a second series.
    /// </summary>
    private sealed record Key(string Name, MetricKind Kind, IReadOnlyList<(string Name, string Value)> Tags)
    {
        public bool Equals(Key? other) => other is not null && Name == other.Name && Tags.SequenceEqual(other.Tags);

        public override int GetHashCode() => Tags.Aggregate(Name.GetHashCode(StringComparison.Ordinal), HashCode.Combine);
    }
}
