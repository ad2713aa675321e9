using System.Globalization;
using Pryvd.Model;

namespace Pryvd.Health;

/// <summary>
/// Decides which nodes are unresponsive and which have recovered, based only on the reports that each node sends to this leader.
/// If the leader itself is probably cut off from the network, no node is marked unresponsive.
/// </summary>
public static class FailureDetector
{
    /// <summary>Maximum number of log entries by which a node may lag behind the leader and still count as caught up.</summary>
    private const long MaxLag = 256;

    private const int FewNodes = 3;
    private const int ManyDivisor = 5;

    /// <summary>From this size on, the nodes may need longer than the dead timeout to connect to a new leader.</summary>
    private const int LargeCluster = 50;
    private static readonly TimeSpan MaxReconnectTime = TimeSpan.FromMinutes(2);

    /// <summary>The cause of the transitions of a node that has announced its shutdown.</summary>
    internal const string ShutdownCause = "its machine is shutting down";

    /// <param name="self">The leader's own node.</param>
    /// <param name="applied">The leader's applied index.</param>
    public static Judgement Evaluate(
        ClusterState state,
        ClusterView view,
        NodeId self,
        HealthTiming timing,
        long applied,
        TimeSpan now
    ) => Evaluate(state, view, self, timing, applied, now, inMaintenance: null);

    /// <inheritdoc cref="Evaluate(ClusterState, ClusterView, NodeId, HealthTiming, long, TimeSpan)"/>
    /// <param name="inMaintenance">A node that is monitored although it is in maintenance.</param>
    internal static Judgement Evaluate(
        ClusterState state,
        ClusterView view,
        NodeId self,
        HealthTiming timing,
        long applied,
        TimeSpan now,
        WatchedNode? inMaintenance
    )
    {
        var watched = Watched(state).ToList();
        if (inMaintenance is not null && view.SilenceOf(inMaintenance.Node.Id, now) >= inMaintenance.AllowedSilence)
        {
            watched.Add(inMaintenance.Node);
        }

        var candidates = watched.FindAll(node => !IsReportingNormally(node, view, timing, now));
        List<StateVerdict> verdicts =
        [
            .. candidates.Where(node => HasRecovered(node, view, timing, applied, now)).Select(RecoveredVerdict),
            .. candidates.Where(node => IsShuttingDown(node, view)).Select(ShutdownVerdict),
        ];
        var unresponsive = candidates
            .Where(node =>
                node.State != NodeState.Dead && !IsShuttingDown(node, view) && SilenceOf(node, state, view, now) >= timing.Suspect
            )
            .ToList();
        var expected = watched.Count - candidates.Count(node => IsUnlisted(state, node));
        var unexplained = unresponsive.FindAll(node => !IsUnlisted(state, node));
        if (FindPauseReason(expected, unexplained, view, self, timing, now) is { } paused)
        {
            return new Judgement(verdicts, unresponsive.Count > 0 ? paused : null)
            {
                Silent =
                [
                    .. unresponsive.Where(node => SilenceOf(node, state, view, now) >= timing.Dead).Select(node => node.Id),
                ],
            };
        }

        return new Judgement(
            [
                .. verdicts,
                .. unresponsive.Select(node => Next(node, SilenceOf(node, state, view, now), timing)).OfType<StateVerdict>(),
            ],
            null
        );
    }

    /// <summary>
    /// Whether the node had caught up with the Raft log at its latest report. In a busy cluster every node lags slightly, so it
    /// only needs the entries that were committed before its previous report.
    /// </summary>
    public static bool HasCaughtUp(NodeView node, long applied) => Math.Min(applied, node.Due) - node.Applied < MaxLag;

    /// <summary>Returns the nodes that are expected to send health reports to the leader.</summary>
    public static IEnumerable<Node> Watched(ClusterState state) => state.Nodes.Active.Where(IsWatched);

    public static Liveness LivenessOf(NodeId node, ClusterView view, HealthTiming timing, TimeSpan now) =>
        view.SilenceOf(node, now) switch
        {
            var silence when silence >= timing.Dead => Liveness.Dead,
            var silence when silence >= timing.Unreachable => Liveness.Unreachable,
            var silence when silence >= timing.Suspect => Liveness.Suspect,
            _ => Liveness.Alive,
        };

    /// <summary>Whether so many nodes are unresponsive that a network failure is more likely than node failures.</summary>
    public static bool AreMany(int unresponsive, int watched) => unresponsive > Math.Max(FewNodes, watched / ManyDivisor);

    /// <summary>
    /// Whether the node's machine has left its discovery source. That explains its silence, which is then no sign of a network
    /// failure.
    /// </summary>
    internal static bool IsUnlisted(ClusterState state, Node node) => state.FindMachine(node.Name) is { Machine.IsMissing: true };

    /// <summary>
    /// Whether the node is monitored for failure. Excludes nodes in maintenance, which may be powered off, and nodes that are
    /// joining for the first time.
    /// </summary>
    private static bool IsWatched(Node node) =>
        node.State
            is NodeState.Ready
                or NodeState.Draining
                or NodeState.Decommissioning
                or NodeState.Unreachable
                or NodeState.Dead
        || node is { State: NodeState.Commissioning, Transitions: > 1 };

    /// <summary>
    /// Returns how long the node's report is overdue. Time granted for a planned daemon stop is subtracted until the node reports
    /// again after the restart.
    /// </summary>
    private static TimeSpan SilenceOf(Node node, ClusterState state, ClusterView view, TimeSpan now) =>
        view.Find(node.Id) is { Stopping: false }
            ? view.OverdueOf(node.Id, now)
            : view.OverdueOf(node.Id, now) - TimeSpan.FromMilliseconds(state.Running.Graces.GetValueOrDefault(node.Id));

    private static bool IsReportingNormally(Node node, ClusterView view, HealthTiming timing, TimeSpan now) =>
        node.State is not (NodeState.Unreachable or NodeState.Dead)
        && view.Find(node.Id) is { MachineEnds: false } known
        && now - known.ReceivedAt < timing.Suspect;

    private static bool HasRecovered(Node node, ClusterView view, HealthTiming timing, long applied, TimeSpan now) =>
        node.State is NodeState.Unreachable or NodeState.Dead
        && view.Find(node.Id) is { Stopping: false, MachineEnds: false } known
        && known.ReceivedAt >= view.ListeningSince
        && now - known.ReceivedAt < timing.Suspect
        && HasCaughtUp(known, applied);

    /// <summary>
    /// Whether the node reported that its machine is shutting down. This is checked even while failure detection is paused.
    /// </summary>
    private static bool IsShuttingDown(Node node, ClusterView view) =>
        node.State != NodeState.Dead && view.Find(node.Id) is { MachineEnds: true };

    private static StateVerdict ShutdownVerdict(Node node) =>
        new(node, node.State == NodeState.Unreachable ? NodeState.Dead : NodeState.Unreachable, ShutdownCause);

    /// <summary>A recovered node returns to its previous state, such as draining.</summary>
    private static StateVerdict RecoveredVerdict(Node node) => new(node, node.StateOnReturn, "it reports again");

    private static string? FindPauseReason(
        int watched,
        List<Node> unresponsive,
        ClusterView view,
        NodeId self,
        HealthTiming timing,
        TimeSpan now
    )
    {
        if (now - view.ListeningSince < timing.Dead)
        {
            return string.Create(
                CultureInfo.InvariantCulture,
                $"this leader has been receiving node reports for only {Seconds(now - view.ListeningSince)} s; it marks "
                    + $"no node as unresponsive before {Seconds(timing.Dead)} s"
            );
        }

        if (watched >= LargeCluster && now - view.LastFirstReport < timing.Dead && now - view.ListeningSince < MaxReconnectTime)
        {
            return "the nodes are still connecting to this leader, so it marks none of them as unresponsive";
        }

        if (view.Find(self) is null || view.SilenceOf(self, now) >= timing.Suspect)
        {
            return "this leader receives no reports from its own node, so it marks no node as unresponsive; check the leader's log for agent errors";
        }

        return AreMany(unresponsive.Count, watched)
            ? $"{unresponsive.Count} of {watched} nodes stopped reporting at once, so this leader suspects its own "
                + $"network. It marks no node as dead until they report again. Check the network of node {self}, or put nodes "
                + "that are off into maintenance"
            : null;
    }

    private static StateVerdict? Next(Node node, TimeSpan silence, HealthTiming timing) =>
        node.State switch
        {
            NodeState.Unreachable when silence >= timing.Dead => new(node, NodeState.Dead, $"no report for {Seconds(silence)} s"),
            not (NodeState.Unreachable or NodeState.Dead) when silence >= timing.Unreachable => new(
                node,
                NodeState.Unreachable,
                $"no report for {Seconds(silence)} s"
            ),
            _ => null,
        };

    private static string Seconds(TimeSpan span) => span.TotalSeconds.ToString("0.0", CultureInfo.InvariantCulture);
}

/// <summary>A node that is monitored as usual once it has been silent for the allowed time.</summary>
internal sealed record WatchedNode(Node Node, TimeSpan AllowedSilence);

/// <summary>A node's next state, and why.</summary>
public sealed record StateVerdict(Node Node, NodeState To, string Cause);

/// <summary>The node state changes that one pass of the failure detector decided on.</summary>
/// <param name="Paused">Why failure detection is paused, or null if it is not paused.</param>
public sealed record Judgement(IReadOnlyList<StateVerdict> Verdicts, string? Paused)
{
    /// <summary>The nodes that would be declared dead if failure detection were not paused.</summary>
    public IReadOnlyList<NodeId> Silent { get; init; } = [];
}

/// <summary>The leader's assessment of a node, by the time since its last report.</summary>
public enum Liveness
{
    Alive,

    /// <summary>The node has missed reports. This state exists only on the leader and is not replicated.</summary>
    Suspect,
    Unreachable,
    Dead,
}
