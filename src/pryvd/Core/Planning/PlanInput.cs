using System.Collections.Immutable;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>Everything that the planner reads to decide where instances run.</summary>
public sealed record PlanInput
{
    public required ClusterState State { get; init; }

    public required ClusterView View { get; init; }

    public required LeaseTable Leases { get; init; }

    public required TimeSpan Now { get; init; }

    /// <summary>
    /// This input includes everything committed before this time. The planner uses the time to decide whether a lease has
    /// expired.
    /// </summary>
    public required TimeSpan FreshAsOf { get; init; }

    /// <summary>
    /// The current cluster time in milliseconds since 1970-01-01 UTC. Timestamps in records are compared with it.
    /// </summary>
    public required long TimeMs { get; init; }

    /// <summary>The requests of the components whose updates are watched. A component is absent until the proxies were asked.</summary>
    internal ImmutableDictionary<string, VersionRequests[]> Requests { get; init; } = [];

    /// <summary>The instances that pending proposals are about to stop.</summary>
    internal IReadOnlyCollection<InstanceId> Stopping { get; init; } = [];

    /// <summary>Null if the plan is not made for a leader.</summary>
    internal NodeId? Leader { get; init; }

    /// <inheritdoc cref="DefaultStandbys.FindOnlyVoter"/>
    internal NodeId? OnlyVoter => DefaultStandbys.FindOnlyVoter(State, Leader);

    public HealthTiming Timing => HealthTiming.From(State);

    public ComponentTables Running => State.Running;

    /// <summary>
    /// Whether the instance's lease on its current node is certain to have expired. Also true if the instance uses no lease.
    /// </summary>
    public bool LeaseHasExpired(Assignment assignment) =>
        !assignment.IsLeased || (HaveGrantsExpired(assignment) && !MayRunOnPromises(assignment));

    /// <summary>Whether all leases that leaders have granted for the instance have expired, so that no process can start.</summary>
    public bool HaveGrantsExpired(Assignment assignment) =>
        Leases.HasExpired(
            assignment.Instance,
            Timing,
            TimeSpan.FromMilliseconds(Running.Graces.GetValueOrDefault(assignment.Node)),
            FreshAsOf
        );

    /// <summary>Promises extend only the leases of running processes, so a node's report that it has none settles the question.</summary>
    private bool MayRunOnPromises(Assignment assignment)
    {
        var hasStopped =
            !assignment.Wanted
            && View.Find(assignment.Node) is { } node
            && node.Applied >= assignment.Changed.Value
            && !node.Claimed.Contains(assignment.Instance);
        return Running.PromiseGroups.ContainsKey(assignment.Node) && !hasStopped;
    }

    public bool IsStopped(Assignment assignment) => View.IsStopped(assignment, Running.StatusOf(assignment));

    /// <summary>
    /// Returns the replication position that the replica last reported in its current role, or null if there is no such report.
    /// </summary>
    public ReplicaPosition? PositionOf(Assignment copy) =>
        View.Find(copy.Node)?.Positions.GetValueOrDefault(copy.Instance) is { } reported && copy.Covers(reported.Generation)
            ? reported
            : null;

    /// <summary>Returns the restarts that the instance's node reports, or null if there were none.</summary>
    public Restarts? RestartsOf(Assignment assignment) =>
        View.Find(assignment.Node)?.Restarts.GetValueOrDefault(assignment.Instance);

    /// <summary>
    /// Returns the status that the standby node reports for an instance, or null if there is no standby or no report yet.
    /// </summary>
    public StandbyCopy? StandbyOf(Assignment assignment)
    {
        var copy = assignment.Standby is { } standbyNode ? ReportedBy(standbyNode) : null;
        if (copy is not null && copy.Term != assignment.History.StandbyTerm)
        {
            // This copy dates from an earlier time when this node held the standby. Other nodes have held newer copies since, so
            // ignore it.
            copy = new StandbyCopy(0, 0, copy.Error) { Term = assignment.History.StandbyTerm };
        }

        // Look for the snapshot from before the update on both the instance's node and its standby node, and use the newer one.
        // The instance may have moved to the node that took the snapshot.
        return
            ReportedBy(assignment.Node)?.PreUpdate is { } preUpdate
            && !(copy?.PreUpdate?.SnapshotTimeMs >= preUpdate.SnapshotTimeMs)
            ? (copy ?? new StandbyCopy(0, 0, "")) with
            {
                PreUpdate = preUpdate,
            }
            : copy;

        StandbyCopy? ReportedBy(NodeId node) => View.Find(node)?.Standbys.GetValueOrDefault(assignment.Instance);
    }

    /// <summary>
    /// Returns the replication position from the replica's second-to-last report. If the replica's role has changed since then,
    /// returns the latest position instead.
    /// </summary>
    public ReplicaPosition? PreviousPositionOf(Assignment copy) =>
        View.Find(copy.Node)?.PreviousPositions.GetValueOrDefault(copy.Instance) is { } reported
        && copy.Covers(reported.Generation)
            ? reported
            : PositionOf(copy);

    /// <summary>
    /// Returns the replication position that the replica had at least 30 seconds ago. Returns null if that position is unknown,
    /// or if the replica's position has been reset since then.
    /// </summary>
    public long? OldPositionOf(Assignment copy) =>
        View.Find(copy.Node)?.OldPositions?.GetValueOrDefault(copy.Instance) is { } reported
        && copy.Covers(reported.Generation)
        && reported.Value <= PositionOf(copy)?.Value
            ? reported.Value
            : null;

    /// <summary>Returns what the replica reported at least 30 seconds ago, or null.</summary>
    public ReplicaPosition? OldReportOf(Assignment copy) => View.Find(copy.Node)?.OldPositions?.GetValueOrDefault(copy.Instance);

    /// <summary>Returns the score that a node has reported, from 100 down to 0 under full pressure, or null without a report.</summary>
    internal int? ScoreOf(NodeId node) => View.Find(node)?.Score;

    public string NameOf(NodeId node) => State.Nodes.Find(node)?.Name ?? node.Value;
}
