using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Finds the instances with <c>home: standby</c> that fail over automatically, because their node has been unresponsive or
/// without their data for too long (S8).
/// </summary>
public static class Failovers
{
    /// <summary>Maximum number of failovers that start at once. The rest follow shortly after.</summary>
    private const int AtOnce = 20;

    /// <summary>Delay after a failover that failed or was cancelled.</summary>
    private const long PauseMs = 30_000;

    /// <param name="silenceOf">Returns the time since the leader last heard from a node.</param>
    /// <param name="copyOf">Returns the reported status of an instance's standby, or null if there is none.</param>
    /// <param name="timeMs">The cluster time.</param>
    public static IEnumerable<Assignment> Due(ClusterState state, Func<NodeId, TimeSpan> silenceOf, Func<Assignment, StandbyCopy?> copyOf, long timeMs) =>
        state.Running.Assignments.All.Where(held => held is { Spec.Home: HomePolicy.Standby, HomeMade: true, Standby: not null } && IsWanted(state, held) && (IsAway(state, held, silenceOf) || HasLost(state, held, timeMs)) && CopyPolicy.MayStartFromStandby(state, held, copyOf(held), timeMs) == StandbyVerdict.Allowed && !CleanShutdown.LacksLastWrites(state, held, copyOf(held)) && IsRested(state, held, timeMs)).Take(AtOnce);

    /// <summary>Creates the failover job that the leader starts automatically.</summary>
    public static Job Of(Assignment held) => FailoverJob.Of(held.Instance, machineOff: false).With(FailoverJob.ByItself, "yes");

    private static bool IsWanted(ClusterState state, Assignment held) =>
        state.Running.Components.GetValueOrDefault(held.Instance.Component) is { Stopped: false, Deleting: false } component && component.Spec.Has(held.Instance)
        && !(component.Spec.Schedule is null && held.RunVersion == component.RunVersion && RunOnce.IsDone(held, state.Running.StatusOf(held)));

    private static bool IsAway(ClusterState state, Assignment held, Func<NodeId, TimeSpan> silenceOf) =>
        state.Nodes.Find(held.Node) is null or { IsGone: true } || (state.Nodes.Find(held.Node)!.State == NodeState.Dead && silenceOf(held.Node) >= TimeSpan.FromMilliseconds(state.Settings.StandbyAfterMs));

    private static bool HasLost(ClusterState state, Assignment held, long timeMs) =>
        state.Running.StatusOf(held) is { State: InstanceState.DataLost } lost && timeMs - state.PastMs(lost.SinceMs) >= state.Settings.StandbyAfterMs;

    /// <summary>An open job is no obstacle if it gives way. A failover that did not move the instance is retried after a pause.</summary>
    private static bool IsRested(ClusterState state, Assignment held, long timeMs)
    {
        if (JobRules.OpenJobOn(state, held.Instance) is not null && JobPreemption.BlockingJob(state, held) is null)
        {
            return false;
        }

        var subject = JobRules.SubjectOf(held.Instance);
        return state.Jobs.Values
            .Where(job => job.Kind == FailoverJob.Kind.Name && job.Id > held.HomeJob && job.Subjects.Contains(subject))
            .All(job => timeMs - state.PastMs(job.ChangedMs) >= PauseMs);
    }
}
