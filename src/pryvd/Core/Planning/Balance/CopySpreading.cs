using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Model.Projects;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <param name="Assignment">A follower, or the instance whose standby moves.</param>
internal sealed record CopyMove(Assignment Assignment, Node To, string Reason);

/// <summary>
/// Chooses the next standby or follower to move from a node with many to one with few. It chooses only moves that restart no
/// project, and during which the project survives the same failure of a machine as before.
/// </summary>
internal sealed class CopySpreading
{
    /// <summary>A mirror's writes wait while its next standby is filled, so larger data would hardly ever get there in time.</summary>
    private const long MaxMirroredBytes = 1L << 30;

    /// <summary>The first sync of the next standby must fit between two syncs of the present one.</summary>
    private const int MinSyncIntervalMs = 30_000;

    /// <summary>A difference of less than this share of the fuller node's copies is not worth a copy.</summary>
    private const double MinGain = 0.1;

    private const int MaxCandidates = 50_000;
    private const long FollowerRetryMs = 24 * 3_600_000;

    private readonly PlanInput _input;
    private readonly IReadOnlySet<NodeId> _stable;
    private readonly Dictionary<NodeId, MachineLoad> _loads;

    private CopySpreading(PlanInput input, IReadOnlySet<NodeId> stable) =>
        (_input, _stable, _loads) = (input, stable, MachineLoads.Score(input.State));

    private ClusterState State => _input.State;

    private PlanBuilder Builder => field ??= new PlanBuilder(_input);

    private MoveRules Rules => field ??= new MoveRules(Builder);

    /// <summary>Whether a copy is moving, or a job is changing the places on which the choice depends.</summary>
    public static bool MustWait(ClusterState state, IReadOnlySet<NodeId> stable) =>
        state.Jobs.Values.Any(job =>
            job.State is JobState.Running or JobState.Cancelling
            && (
                job.Get(BalanceJobs.Spreads)
                || job.Kind is RebalanceJob.Name or Drills.Kind or MaintenanceRuns.Kind
                || job.Kind == RollJob.Kind.Name
            )
        )
        || state.Running.Assignments.All.Any(assignment =>
            (assignment.History.Sync.Next is not null || assignment.History.IsSpreading) && stable.Contains(assignment.Node)
        );

    /// <param name="stable">The nodes that have been ready for long enough.</param>
    public static CopyMove? Choose(PlanInput input, IReadOnlySet<NodeId> stable)
    {
        var spreading = new CopySpreading(input, stable);
        var copies = input
            .Running.Assignments.All.Where(assignment =>
                MachineLoads.CopyNodeOf(assignment) is { } node && stable.Contains(node) && stable.Contains(assignment.Node)
            )
            .ToList();
        return spreading
            .TowardsNamedNodes(copies)
            .Concat(spreading.TowardsEmptierNodes(copies))
            .Take(MaxCandidates)
            .FirstOrDefault(spreading.IsSafe);
    }

    /// <summary>A project can then return to its node without a copy.</summary>
    private IEnumerable<CopyMove> TowardsNamedNodes(List<Assignment> copies) =>
        from assignment in copies
        let node = NamedNodeOf(assignment)
        where node is not null && _stable.Contains(node.Id) && node.Id != assignment.Node && node.Id != assignment.Standby
        select new CopyMove(assignment, node, $"the project belongs on {node.Name}");

    /// <summary>The copies of the fullest node's projects go first, because a rebalance can then swap their roles.</summary>
    private IEnumerable<CopyMove> TowardsEmptierNodes(List<Assignment> copies)
    {
        var targets = State
            .Nodes.Active.Where(node => _stable.Contains(node.Id) && NodeEligibility.FindObstacle(node, _input) is null)
            .OrderBy(node => _loads[node.Id].Copies)
            .ThenBy(node => _loads[node.Id].Projects)
            .ToList();
        return from assignment in copies
            let source = MachineLoads.CopyNodeOf(assignment)!.Value
            let count = _loads[source].Copies
            orderby count descending, assignment.History.Spread.Count, _loads[assignment.Node].Projects descending
            where NamedNodeOf(assignment)?.Id != source
            from target in targets.TakeWhile(node => count - _loads[node.Id].Copies > Math.Max(1, MinGain * count))
            select new CopyMove(
                assignment,
                target,
                $"node {_input.NameOf(source)} has {count} standbys and followers, and {target.Name} has {_loads[target.Id].Copies}"
            );
    }

    private Node? NamedNodeOf(Assignment assignment)
    {
        if (assignment is { Role: InstanceRole.Alone, ChosenNode: { } chosen })
        {
            return State.Nodes.Find(chosen);
        }

        var project = State.Running.Components.GetValueOrDefault(assignment.Spec.ProjectName);
        return project is { Spec.PreferredNode: [_, ..] name } ? State.Nodes.FindActive(name) : null;
    }

    private bool IsSafe(CopyMove move)
    {
        var assignment = move.Assignment;
        var mayLeave = assignment.Role == InstanceRole.Follower ? MayMoveFollower(assignment) : MayMoveStandby(assignment);
        if (!mayLeave || !Rules.IsSettled(assignment) || MachineFaults.Find(move.To) is not null || SeparatesProject(move))
        {
            return false;
        }

        var target = Builder.Pool.Find(move.To.Id)!;
        var fits =
            assignment.Role == InstanceRole.Follower
                ? Rules.Fits(assignment, target)
                : StandbyPlanner.IsAsGood(Builder, assignment, target);
        return fits && JobRules.OpenJobOn(State, assignment.Instance) is null;
    }

    private bool MayMoveStandby(Assignment assignment)
    {
        var (history, copy) = (assignment.History, _input.StandbyOf(assignment));
        if (history.PreviousStandby is not null || !history.Spread.IsRetryDue(State, _input.TimeMs) || copy is not { Error: "" })
        {
            return false;
        }

        if (history.Sync.IsMirrored)
        {
            return history.Sync.InSync
                && !Builder.Space.AwaitsSize(assignment)
                && Builder.Space.SizeOf(assignment).Bytes <= MaxMirroredBytes;
        }

        var intervalMs = Standbys.IntervalMs(State.Settings, assignment.Spec);
        return intervalMs >= MinSyncIntervalMs
            && CopyPolicy.IsCurrent(assignment, copy)
            && _input.TimeMs - copy.SnapshotTimeMs < intervalMs / 4;
    }

    /// <summary>The follower stops for a moment, so another one must be able to take over.</summary>
    private bool MayMoveFollower(Assignment follower)
    {
        var replicas = State.Running.Assignments.CopiesOf(follower.Instance).ToList();
        var lastMove = DrainMoves.FindLastMove(State, follower);
        return MoveRules.MayCopy(follower)
            && follower.ChosenNode != follower.Node
            && !follower.IsChosenPrimary
            && replicas.Count(copy => DrillPlan.IsReadyFollower(State, copy)) > 1
            && replicas.TrueForAll(copy =>
                _stable.Contains(copy.Node) && (copy.Role == InstanceRole.Primary || DrillPlan.IsReadyFollower(State, copy))
            )
            && (
                lastMove is null or { State: JobState.Done }
                || _input.TimeMs - State.PastMs(lastMove.ChangedMs) >= FollowerRetryMs
            );
    }

    /// <summary>Whether the move takes a copy away from the data of the project's other members, so that they could not swap together.</summary>
    private bool SeparatesProject(CopyMove move)
    {
        var others = Project
            .Find(State.Running, move.Assignment.Instance.Component)!
            .Members.Where(member => member.Kind != MemberKind.Spread && member.Name != move.Assignment.Instance.Component)
            .SelectMany(member => State.Running.Assignments.ForComponent(member.Name))
            .SelectMany(other => new[] { other.Node, other.Standby })
            .ToList();
        return others.Contains(MachineLoads.CopyNodeOf(move.Assignment)) && !others.Contains(move.To.Id);
    }
}
