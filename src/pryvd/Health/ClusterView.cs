using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Health;

/// <summary>What this leader heard of the nodes since it leads: approximate, its own, and not replicated (O2).</summary>
public sealed record ClusterView
{
    private ClusterView(TimeSpan listeningSince) => ListeningSince = listeningSince;

    /// <summary>Before this nothing was heard, whatever was said.</summary>
    public TimeSpan ListeningSince { get; private init; }

    private ImmutableDictionary<NodeId, NodeView> Nodes { get; init; } = ImmutableDictionary<NodeId, NodeView>.Empty;

    /// <summary>The nodes that are to report, and since when.</summary>
    private ImmutableDictionary<NodeId, TimeSpan> Awaited { get; init; } = ImmutableDictionary<NodeId, TimeSpan>.Empty;

    public static ClusterView Begin(TimeSpan now) => new(now);

    /// <summary>Takes a report in. A late one, sent before one that is known, changes nothing.</summary>
    /// <param name="report">What the node said.</param>
    /// <param name="now">When it came in.</param>
    /// <param name="applied">What the leader has applied.</param>
    /// <param name="pace">Reports come at least so often. One that comes later says nothing of what the node could have by now.</param>
    public ClusterView Observe(NodeReport report, TimeSpan now, long applied = long.MaxValue, TimeSpan pace = default) =>
        Find(report.Node) is var known && known?.Run == report.Run && known.Sequence >= report.Sequence
            ? this
            : this with { Nodes = Nodes.SetItem(report.Node, NodeView.Of(report, known, now) with { LeaderApplied = applied, Due = known is not null && now - known.HeardAt < pace ? known.LeaderApplied : applied }) };

    /// <summary>The listener was away for so long, which counts for nobody's silence.</summary>
    public ClusterView Without(TimeSpan away) => this with
    {
        ListeningSince = ListeningSince + away,
        Nodes = Nodes.ToImmutableDictionary(node => node.Key, node => node.Value with { HeardAt = node.Value.HeardAt + away }),
        Awaited = Awaited.ToImmutableDictionary(node => node.Key, node => node.Value + away),
    };

    /// <summary>Reports of these nodes are awaited, and of no others: of those that are new among them from now on (H2).</summary>
    public ClusterView Await(IEnumerable<NodeId> nodes, TimeSpan now) =>
        this with { Awaited = nodes.ToImmutableDictionary(node => node, node => Awaited.GetValueOrDefault(node, now)) };

    public NodeView? Find(NodeId node) => Nodes.GetValueOrDefault(node);

    public IEnumerable<NodeId> Known => Nodes.Keys;

    /// <summary>For how long nothing was heard of the node, as far as this leader can say.</summary>
    public TimeSpan SilenceOf(NodeId node, TimeSpan now) =>
        now - (Find(node) is { } known && known.HeardAt > ListeningSince ? known.HeardAt : ListeningSince);

    /// <summary>For how much of that time it was to report.</summary>
    public TimeSpan OverdueOf(NodeId node, TimeSpan now)
    {
        var silence = SilenceOf(node, now);
        return Awaited.TryGetValue(node, out var since) && now - since < silence ? now - since : silence;
    }

    /// <summary>
    /// Whether the node, which was told not to run the instance, says that it does not: it has read that order and the last record
    /// of the instance, names no other state than the recorded one, and claims no lease for it.
    /// </summary>
    public bool IsStopped(Assignment assignment, InstanceStatus? status) =>
        !assignment.Wanted
        && (status is null or { State: InstanceState.Stopped } || (status.State == InstanceState.DataLost && assignment.Rollback.BlocksStart))
        && Find(assignment.Node) is { } node
        && node.Applied >= Math.Max(assignment.Changed.Value, status?.Changed.Value ?? 0)
        && !node.IsPartial
        && !node.Differing.Contains(assignment.Instance)
        && !node.Claimed.Contains(assignment.Instance);
}
