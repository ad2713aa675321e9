using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Health;

/// <summary>
/// The latest report from each node, as received by this leader since its election. The data is approximate and is not
/// replicated.
/// </summary>
public sealed record ClusterView
{
    private ClusterView(TimeSpan listeningSince) => ListeningSince = listeningSince;

    /// <summary>When this leader began to receive node reports.</summary>
    public TimeSpan ListeningSince { get; private init; }

    /// <summary>When a node last reported to this leader for the first time.</summary>
    internal TimeSpan LastFirstReport { get; private init; }

    private ImmutableDictionary<NodeId, NodeView> Nodes { get; init; } = ImmutableDictionary<NodeId, NodeView>.Empty;

    /// <summary>The nodes from which a report is expected, each with the time at which the wait began.</summary>
    private ImmutableDictionary<NodeId, TimeSpan> Awaited { get; init; } = ImmutableDictionary<NodeId, TimeSpan>.Empty;

    public static ClusterView Create(TimeSpan now) => new(now);

    /// <summary>Records a node's report, unless a newer report is already known.</summary>
    /// <param name="now">When the report arrived.</param>
    /// <param name="applied">The leader's applied index.</param>
    /// <param name="reportInterval">
    /// The longest normal time between two reports of a node. A node that reports on time is expected to have applied what the
    /// leader had applied at its previous report. A late node is expected to have applied what the leader has applied now.
    /// </param>
    public ClusterView Observe(
        NodeReport report,
        TimeSpan now,
        long applied = long.MaxValue,
        TimeSpan reportInterval = default
    ) =>
        Find(report.Node) is var known && known?.Run == report.Run && known.Sequence >= report.Sequence
            ? this
            : this with
            {
                LastFirstReport = known is null ? now : LastFirstReport,
                Nodes = Nodes.SetItem(
                    report.Node,
                    NodeView.Create(report, known, now) with
                    {
                        LeaderApplied = applied,
                        Due = known is not null && now - known.ReceivedAt < reportInterval ? known.LeaderApplied : applied,
                    }
                ),
            };

    /// <summary>
    /// Shifts all timestamps by the time for which the leader process was paused, so that nodes do not appear overdue because of
    /// the pause.
    /// </summary>
    public ClusterView ExcludePause(TimeSpan pause) =>
        this with
        {
            ListeningSince = ListeningSince + pause,
            Nodes = Nodes.ToImmutableDictionary(
                node => node.Key,
                node => node.Value with { ReceivedAt = node.Value.ReceivedAt + pause }
            ),
            Awaited = Awaited.ToImmutableDictionary(node => node.Key, node => node.Value + pause),
        };

    /// <summary>Sets the nodes that are expected to report. For newly added nodes, the report timeout starts now.</summary>
    public ClusterView Await(IEnumerable<NodeId> nodes, TimeSpan now) =>
        this with
        {
            Awaited = nodes.ToImmutableDictionary(node => node, node => Awaited.GetValueOrDefault(node, now)),
        };

    public NodeView? Find(NodeId node) => Nodes.GetValueOrDefault(node);

    public IEnumerable<NodeId> Known => Nodes.Keys;

    /// <summary>Time since this leader last received a report from the node.</summary>
    public TimeSpan SilenceOf(NodeId node, TimeSpan now) =>
        now - (Find(node) is { } known && known.ReceivedAt > ListeningSince ? known.ReceivedAt : ListeningSince);

    /// <summary>Time since the node's last report, counting only the period in which the node was expected to report.</summary>
    public TimeSpan OverdueOf(NodeId node, TimeSpan now)
    {
        var silence = SilenceOf(node, now);
        return Awaited.TryGetValue(node, out var since) && now - since < silence ? now - since : silence;
    }

    /// <summary>Returns the instances that have left the node, but still had a process there at its last report.</summary>
    internal IEnumerable<InstanceId> LeftoversOn(ClusterState state, NodeId node) =>
        state.Nodes.Find(node) is { IsUnresponsive: false } && Find(node) is { } known
            ? known.NonExclusive.Where(instance => state.Running.Assignments.Find(instance)?.Node != node)
            : [];

    /// <summary>
    /// Whether the node has confirmed that the instance stopped. The node must have seen the instance's latest assignment and
    /// status, report the same status, and no longer request a lease for it.
    /// </summary>
    public bool IsStopped(Assignment assignment, InstanceStatus? status) =>
        !assignment.Wanted
        && (
            status is null or { State: InstanceState.Stopped }
            || (status.State == InstanceState.DataLost && assignment.Rollback.BlocksStart)
        )
        && Find(assignment.Node) is { } node
        && node.Applied >= Math.Max(assignment.Changed.Value, status?.Changed.Value ?? 0)
        && !node.IsPartial
        && !node.Differing.Contains(assignment.Instance)
        && !node.Claimed.Contains(assignment.Instance);
}
