using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Starts a switchover job for a primary that must go away (H3), because its node is draining or because the number of replicas
/// was reduced.
/// </summary>
public static class Yielding
{
    /// <summary>Delay after a job that failed or was cancelled.</summary>
    private const long PauseMs = 60_000;

    /// <summary>Whether the primary must go away and a healthy replica that stays can take over.</summary>
    public static bool IsDue(ClusterState state, Assignment held) =>
        held is { Role: InstanceRole.Primary, Wanted: true }
        && (!IsOfCount(state, held) || state.Nodes.Find(held.Node)?.State == NodeState.Draining)
        && state.Running.Assignments.CopiesOf(held.Instance).Any(copy => copy.Role == InstanceRole.Follower && Stays(state, copy) && state.Running.IsServing(copy));

    /// <summary>Whether a switchover is due or running. The new primary may not have started yet.</summary>
    public static bool IsUnderWay(ClusterState state, Assignment held) =>
        IsDue(state, held) || (held.Role != InstanceRole.Alone && state.Jobs.Values.Any(job => job.IsOpen && job.Kind == SwitchoverJob.Kind.Name && job.Subjects[0] == JobRules.SubjectOf(held.Instance)));

    /// <summary>Returns the jobs that may start now, at most one per component.</summary>
    /// <param name="timeMs">The cluster time.</param>
    public static IEnumerable<Job> Due(ClusterState state, long timeMs) => state.Running.Assignments.All
        .Where(held => IsDue(state, held) && !IsBusy(state, held, timeMs))
        .DistinctBy(held => held.Instance.Component)
        .Select(held => SwitchoverJob.Of(held.Instance, Others(state, held), to: null));

    /// <summary>Whether a replica will stay where it is, and so is a suitable primary.</summary>
    public static bool Stays(ClusterState state, Assignment copy) => IsOfCount(state, copy) && state.Nodes.Find(copy.Node)?.State == NodeState.Ready;

    public static IEnumerable<InstanceId> Others(ClusterState state, Assignment held) =>
        state.Running.Assignments.CopiesOf(held.Instance).Select(copy => copy.Instance).Where(copy => copy != held.Instance);

    private static bool IsOfCount(ClusterState state, Assignment copy) =>
        state.Running.Components.GetValueOrDefault(copy.Instance.Component) is { Deleting: false } component && component.Spec.Has(copy.Instance);

    private static bool IsBusy(ClusterState state, Assignment held, long timeMs)
    {
        var subjects = Others(state, held).Prepend(held.Instance).Select(JobRules.SubjectOf).ToList();
        return state.Jobs.Values.Any(job => (job.IsOpen || (job.State != JobState.Done && timeMs - state.PastMs(job.ChangedMs) < PauseMs)) && job.Subjects.Any(subjects.Contains));
    }
}
