using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Moves instances with <c>home: move</c> or <c>standby</c> off a draining node. Each gets its own job, and only a few run at a
/// time.
/// </summary>
public static class DrainMoves
{
    private const int AtOnce = 2;
    private const string ByItself = "by_itself";

    /// <summary>Delay after a move that failed or was cancelled.</summary>
    private const long PauseMs = 60_000;

    /// <summary>Whether the instance takes its data along when it leaves a draining node.</summary>
    public static bool Follows(Assignment held) => held is { Spec.Home: HomePolicy.Move or HomePolicy.Standby, HomeMade: true, Role: not InstanceRole.Primary };

    public static bool IsUnderWay(ClusterState state, Assignment held) => Find(state, held) is { IsOpen: true };

    /// <summary>Returns the instances that may start moving now, at most one per component.</summary>
    /// <param name="timeMs">The cluster time.</param>
    public static IEnumerable<Assignment> Due(ClusterState state, long timeMs)
    {
        var all = state.Nodes.Living.Where(node => node.State == NodeState.Draining).SelectMany(node => state.Running.Assignments.On(node.Id)).Where(Follows).ToList();
        var moving = all.Where(held => IsUnderWay(state, held)).Select(held => held.Instance.Component).ToList();
        return all.Where(held => !moving.Contains(held.Instance.Component) && IsRested(state, Find(state, held), timeMs))
            .DistinctBy(held => held.Instance.Component).Take(AtOnce - moving.Count);
    }

    /// <summary>Creates the move job that the leader starts automatically.</summary>
    public static Job Of(Assignment held) => MoveJob.Of(held.Instance, to: null, (ByItself, "yes"));

    /// <summary>
    /// The retry delay applies only after automatic moves. An earlier move that an operator requested is unrelated to this drain.
    /// </summary>
    private static bool IsRested(ClusterState state, Job? last, long timeMs) =>
        last is null or { State: JobState.Done } || (!last.IsOpen && (last[ByItself].Length == 0 || timeMs - state.PastMs(last.ChangedMs) >= PauseMs));

    /// <summary>Returns the latest move job of the instance, which may still be running.</summary>
    private static Job? Find(ClusterState state, Assignment held)
    {
        var subject = JobRules.SubjectOf(held.Instance);
        return state.Jobs.Values.LastOrDefault(job => job.Kind == MoveJob.Kind.Name && job.Subjects[0] == subject);
    }
}
