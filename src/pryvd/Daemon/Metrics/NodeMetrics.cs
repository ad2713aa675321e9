using Pryvd.Agent.HostInfo;
using Pryvd.Membership;
using Pryvd.Metrics.Statsd;
using Pryvd.Store;

namespace Pryvd.Metrics;

/// <summary>All metrics that this node exposes, collected on demand.</summary>
internal sealed class NodeMetrics(NodeHost host, InstanceCounts counts, StatsdSeries statsd)
{
    /// <summary>
    /// Labels added to every metric, both scraped and pushed, so that the monitoring system can tell the nodes apart.
    /// </summary>
    public IReadOnlyList<(string Name, string Value)> CommonLabels =>
        [("node", NodeName), ("datacenter", host.Options.Datacenter)];

    public string NodeName => host.Identity?.Cluster.NodeName ?? host.Options.Name;

    public IReadOnlyList<MetricFamily> Read() => [.. ReadOwn(), .. statsd.Read()];

    /// <summary>Returns the metrics of the daemon, without those that instances have sent.</summary>
    public IReadOnlyList<MetricFamily> ReadOwn()
    {
        try
        {
            var source = new MetricSource(host, host.Session, counts, statsd);
            counts.RetainOnly(name => source.Session is null || source.State.Running.Components.ContainsKey(name));
            return Read(source);
        }
        catch (StoreException)
        {
            // The state store is closing or has failed. Return only the metrics that do not need the store.
            return Read(new MetricSource(host, null, counts, statsd));
        }
    }

    private static IReadOnlyList<MetricFamily> Read(MetricSource source) =>
        [
            .. MetricDefinitions
                .NodeLevel.Concat(source.Session is null ? [] : MetricDefinitions.ClusterLevel)
                .Select(definition => definition.Collect(source))
                .Where(metric => metric.Samples.Count > 0),
        ];
}
