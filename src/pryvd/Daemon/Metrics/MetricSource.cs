using Pryvd.Agent.HostInfo;
using Pryvd.Api;
using Pryvd.Membership;
using Pryvd.Metrics.Statsd;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Sessions;

namespace Pryvd.Metrics;

/// <summary>The data sources for one collection of metrics.</summary>
/// <param name="Session">Null while the node is not in a cluster.</param>
/// <param name="Counts">Metric counters for the instances on this node.</param>
/// <param name="Statsd">Metrics that instances sent over StatsD.</param>
internal sealed record MetricSource(NodeHost Host, ClusterSession? Session, InstanceCounts Counts, StatsdSeries Statsd)
{
    /// <summary>The cluster state, read once so that all metrics are consistent.</summary>
    public ClusterState State { get; init; } = Session?.Store.Read().State ?? ClusterState.Empty;

    /// <summary>The active alerts, collected once for all metrics.</summary>
    public IReadOnlyList<Notice> Alerts => field ??= NodeStatus.Notices(Host);
}
