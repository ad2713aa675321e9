using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Moves instances together with their data off a draining node, if their component file sets <c>home: move</c> or <c>home:
/// standby</c>. Each instance is moved by a separate job, and only a few jobs run at a time.
/// </summary>
public static class DrainMoves
{
    private const int MaxConcurrentMoves = 2;

    /// <summary>Set for a job that the leader has started.</summary>
    internal static readonly JobField<bool> Automatic = JobField.Flag("by_itself");

    /// <summary>How long to wait before retrying a move that failed or was cancelled.</summary>
    private const long RetryDelayMs = 60_000;

    /// <summary>Returns true if the instance's data is moved together with the instance when its node is drained.</summary>
    public static bool MovesWithData(Assignment assignment) =>
        assignment is { Spec.Home: HomePolicy.Move or HomePolicy.Standby, HomeMade: true, Role: not InstanceRole.Primary }
        && MachineNeeds.FindTie(assignment.Spec) is null;

    public static bool IsMoving(ClusterState state, Assignment assignment) => FindLastMove(state, assignment) is { IsOpen: true };

    /// <summary>Returns the instances that may start moving now, at most one per component.</summary>
    /// <param name="timeMs">The cluster time.</param>
    public static IEnumerable<Assignment> Due(ClusterState state, long timeMs) => Due(state, timeMs, _ => true);

    /// <inheritdoc cref="Due(ClusterState, long)"/>
    /// <param name="mayMove">Whether the instance has a destination and may be stopped.</param>
    internal static IEnumerable<Assignment> Due(ClusterState state, long timeMs, Func<Assignment, bool> mayMove)
    {
        var all = state
            .Nodes.Active.Where(node => node.State == NodeState.Draining)
            .SelectMany(node => state.Running.Assignments.On(node.Id))
            .Where(MovesWithData)
            .ToList();
        var moving = all.Where(assignment => IsMoving(state, assignment))
            .Select(assignment => assignment.Instance.Component)
            .ToList();
        return all.Where(assignment => !moving.Contains(assignment.Instance.Component) && IsRetryDue(state, assignment, timeMs))
            .Where(mayMove)
            .DistinctBy(assignment => assignment.Instance.Component)
            .Take(MaxConcurrentMoves - moving.Count);
    }

    /// <summary>Creates the move job that the leader starts automatically.</summary>
    public static Job CreateJob(Assignment assignment) => MoveJob.Create(assignment.Instance, to: null).With(Automatic, true);

    /// <summary>
    /// Whether the drain may try again to move the instance. The retry delay applies only if the last move was automatic, not if
    /// an operator requested it.
    /// </summary>
    private static bool IsRetryDue(ClusterState state, Assignment assignment, long timeMs) =>
        FindLastMove(state, assignment) is not { State: not JobState.Done } last
        || (
            !last.IsOpen
            && (
                !last.Get(Automatic)
                || IsOfEarlierDrain(state, last, assignment)
                || timeMs - state.PastMs(last.ChangedMs) >= RetryDelayMs
            )
        );

    private static bool IsOfEarlierDrain(ClusterState state, Job move, Assignment assignment) =>
        state.Nodes.Find(assignment.Node) is { } node
        && state.Jobs.Values.Any(job => job.Id > move.Id && job.Subjects.Contains($"node/{node.Name}"));

    /// <summary>Returns the instance's latest move if it belongs to the current drain and has failed.</summary>
    internal static Job? FindFailedMove(ClusterState state, Assignment assignment) =>
        FindLastMove(state, assignment) is { State: JobState.Failed } last
        && last.Get(Automatic)
        && !IsOfEarlierDrain(state, last, assignment)
            ? last
            : null;

    /// <summary>Whether the job moves an instance for a drain that has been cancelled.</summary>
    internal static bool IsOrphaned(ClusterState state, Job job) =>
        job.Kind == MoveJob.Kind.Name
        && job.Get(Automatic)
        && state.Running.Assignments.Find(MoveJob.InstanceOf(job)) is { } assignment
        && state.Nodes.Find(assignment.Node) is { IsRemoved: false } node
        && PreviousNodeState.Desired(node) is NodeState.Ready or NodeState.Maintenance;

    /// <summary>Returns the latest move job of the instance, which may still be running.</summary>
    internal static Job? FindLastMove(ClusterState state, Assignment assignment)
    {
        var subject = JobRules.SubjectOf(assignment.Instance);
        return state.Jobs.Values.LastOrDefault(job => job.Kind == MoveJob.Kind.Name && job.Subjects[0] == subject);
    }
}
