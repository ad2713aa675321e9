using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>All inputs of a plan.</summary>
public sealed record PlanInput
{
    public required ClusterState State { get; init; }

    public required ClusterView View { get; init; }

    public required LeaseBook Leases { get; init; }

    public required TimeSpan Now { get; init; }

    /// <summary>
    /// The state includes everything that was committed before this time. Leases are evaluated as of this time.
    /// </summary>
    public required TimeSpan FreshAsOf { get; init; }

    /// <summary>
    /// The current cluster time in milliseconds since 1970-01-01 UTC. Timestamps in records are compared with it.
    /// </summary>
    public required long TimeMs { get; init; }

    public HealthTiming Timing => HealthTiming.Of(State);

    public ComponentTables Running => State.Running;

    /// <summary>Whether the instance's current node can no longer be running it under a lease.</summary>
    public bool LeaseHasEnded(Assignment assignment) =>
        !assignment.IsLeased
        || Leases.HasEnded(assignment.Instance, Timing, TimeSpan.FromMilliseconds(Running.Graces.GetValueOrDefault(assignment.Node)), FreshAsOf);

    public bool IsStopped(Assignment assignment) => View.IsStopped(assignment, Running.StatusOf(assignment));

    /// <summary>
    /// Returns the position that the replica last reported in its current role, or null if it has reported none.
    /// </summary>
    public Position? PositionOf(Assignment copy) =>
        View.Find(copy.Node)?.Positions.GetValueOrDefault(copy.Instance) is { } told && copy.Covers(told.Generation) ? told : null;

    /// <summary>Returns the restarts that the instance's node reports, or null if there were none.</summary>
    public Restarts? RestartsOf(Assignment held) => View.Find(held.Node)?.Restarts.GetValueOrDefault(held.Instance);

    /// <summary>
    /// Returns the status that the standby node reports for an instance, or null if there is no standby or no report yet.
    /// </summary>
    public StandbyCopy? StandbyOf(Assignment held)
    {
        var copy = held.Standby is { } keeper ? ToldBy(keeper) : null;
        if (copy is not null && copy.Term != held.History.StandbyTerm)
        {
            // The node kept it in an earlier term, and other nodes have had newer copies since.
            copy = new StandbyCopy(0, 0, copy.Problem) { Term = held.History.StandbyTerm };
        }

        // An instance that has since moved to its standby node has the pre-update copy on its own node, though that copy may be
        // an older one.
        return ToldBy(held.Node)?.Kept is { } kept && !(copy?.Kept?.MomentMs >= kept.MomentMs) ? (copy ?? new StandbyCopy(0, 0, "")) with { Kept = kept } : copy;

        StandbyCopy? ToldBy(NodeId node) => View.Find(node)?.Standbys.GetValueOrDefault(held.Instance);
    }

    /// <summary>Returns the position from the replica's previous report, provided that it had the same role then.</summary>
    public Position? FormerPositionOf(Assignment copy) =>
        View.Find(copy.Node)?.FormerPositions.GetValueOrDefault(copy.Instance) is { } told && copy.Covers(told.Generation) ? told : PositionOf(copy);

    /// <summary>
    /// Returns the replica's position of at least half a minute ago, or null if it is unknown or the position has been reset
    /// since.
    /// </summary>
    public long? OldPositionOf(Assignment copy) =>
        View.Find(copy.Node)?.OldPositions?.GetValueOrDefault(copy.Instance) is { } told && copy.Covers(told.Generation) && told.Value <= PositionOf(copy)?.Value ? told.Value : null;

    public string NameOf(NodeId node) => State.Nodes.Find(node)?.Name ?? node.Value;
}
