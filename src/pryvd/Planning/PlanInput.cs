using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>Everything that a plan is made from.</summary>
public sealed record PlanInput
{
    public required ClusterState State { get; init; }

    public required ClusterView View { get; init; }

    public required LeaseBook Leases { get; init; }

    public required TimeSpan Now { get; init; }

    /// <summary>The state includes everything that was committed before this moment. Leases are judged as of then.</summary>
    public required TimeSpan FreshAsOf { get; init; }

    /// <summary>The cluster's time now, in milliseconds since 1970-01-01 UTC: what records say of moments is compared with it.</summary>
    public required long TimeMs { get; init; }

    public HealthTiming Timing => HealthTiming.Of(State);

    public ComponentTables Running => State.Running;

    /// <summary>Whether the present node can no longer run the instance under a lease.</summary>
    public bool LeaseHasEnded(Assignment assignment) =>
        !assignment.IsLeased
        || Leases.HasEnded(assignment.Instance, Timing, TimeSpan.FromMilliseconds(Running.Graces.GetValueOrDefault(assignment.Node)), FreshAsOf);

    public bool IsStopped(Assignment assignment) => View.IsStopped(assignment, Running.StatusOf(assignment));

    /// <summary>What the copy said last of how far it is, in its present role; null when it has said nothing.</summary>
    public Position? PositionOf(Assignment copy) =>
        View.Find(copy.Node)?.Positions.GetValueOrDefault(copy.Instance) is { } told && copy.Covers(told.Generation) ? told : null;

    /// <summary>As the node that has the instance says; null for never.</summary>
    public Restarts? RestartsOf(Assignment held) => View.Find(held.Node)?.Restarts.GetValueOrDefault(held.Instance);

    /// <summary>What the node says that keeps the standby of an instance; null where there is none, or nothing was heard of it yet.</summary>
    public StandbyCopy? StandbyOf(Assignment held)
    {
        var copy = held.Standby is { } keeper ? ToldBy(keeper) : null;
        if (copy is not null && copy.Term != held.History.StandbyTerm)
        {
            // The node kept it in an earlier term, and other nodes have had newer copies since.
            copy = new StandbyCopy(0, 0, copy.Problem) { Term = held.History.StandbyTerm };
        }

        // An instance that has moved to that node meanwhile finds the copy from before its update there, or an older one.
        return ToldBy(held.Node)?.Kept is { } kept && !(copy?.Kept?.MomentMs >= kept.MomentMs) ? (copy ?? new StandbyCopy(0, 0, "")) with { Kept = kept } : copy;

        StandbyCopy? ToldBy(NodeId node) => View.Find(node)?.Standbys.GetValueOrDefault(held.Instance);
    }

    /// <summary>What the copy had said at the report before, as far as it was in the same role.</summary>
    public Position? FormerPositionOf(Assignment copy) =>
        View.Find(copy.Node)?.FormerPositions.GetValueOrDefault(copy.Instance) is { } told && copy.Covers(told.Generation) ? told : PositionOf(copy);

    /// <summary>How far the copy was half a minute ago or longer; null when that is not known, or when it has begun to count anew since.</summary>
    public long? OldPositionOf(Assignment copy) =>
        View.Find(copy.Node)?.OldPositions?.GetValueOrDefault(copy.Instance) is { } told && copy.Covers(told.Generation) && told.Value <= PositionOf(copy)?.Value ? told.Value : null;

    public string NameOf(NodeId node) => State.Nodes.Find(node)?.Name ?? node.Value;
}
