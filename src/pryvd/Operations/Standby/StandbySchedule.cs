using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>Decides when a node makes the rounds of its standbys.</summary>
public static class StandbySchedule
{
    /// <summary>A round reads and writes a lot. Urgent rounds have as many slots again.</summary>
    public const int MaxParallelRounds = 2;

    /// <summary>Failures in a row that are retried at the normal interval.</summary>
    private const int FailuresWithoutBackoff = 2;

    private const int MaxBackoffFactor = 8;

    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMinutes(10);

    /// <summary>The longest hold that the guard grants.</summary>
    private static readonly TimeSpan MaxHoldOfStopped = TimeSpan.FromMinutes(1);

    /// <summary>Whether a regular round may start. Rounds continue during the long steps of jobs, so the standby stays recent.</summary>
    public static bool MayCopy(ClusterState state, Assignment assignment) =>
        state.Nodes.Find(assignment.Node) is { IsRemoved: false, IsUnresponsive: false }
        && (JobRules.OpenJobOn(state, assignment.Instance) is not { } job || AllowsRounds(job, assignment));

    /// <summary>When the instance was recorded as stopped, in cluster time; null if it may be running.</summary>
    public static long? StoppedAtMs(ClusterState state, Assignment assignment) =>
        state.Running.StatusOf(assignment) is { State: InstanceState.Stopped } status ? state.PastMs(status.SinceMs) : null;

    /// <summary>
    /// The version for which the next complete round is kept as the pre-update copy; null if none is wanted now. The caller
    /// passes the state from before that round.
    /// </summary>
    public static long? VersionToKeep(ClusterState state, Assignment assignment, PreUpdateSnapshot? kept)
    {
        if (
            state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is not { } component
            || DataRollbacks.IsCopyFor(assignment, component.Version, kept)
        )
        {
            return null;
        }

        if (!DataRollbacks.AreRecorded(state))
        {
            return Standbys.NeedsPreUpdateCopy(component, assignment) ? component.Version : null;
        }

        // The version in the status shows that the node has obeyed this stop, and not an earlier one.
        var hasStopped =
            state.Running.StatusOf(assignment) is { State: InstanceState.Stopped } status
            && status.SpecVersion == assignment.RunVersion;
        return hasStopped && DataRollbacks.AwaitsCopy(component, assignment) ? component.Version : null;
    }

    /// <summary>Whether an update is waiting for the next round.</summary>
    public static bool IsAwaitedByUpdate(ClusterState state, Assignment assignment, StandbyCopy? standby)
    {
        if (VersionToKeep(state, assignment, standby?.PreUpdate) is not null)
        {
            return true;
        }

        return state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is { } component
            && DataRollbacks.AwaitsCatchUp(state, component, assignment, standby);
    }

    /// <summary>Whether the copy is of an earlier lineage or term, so that no failover is automatic before the next round.</summary>
    public static bool IsAwaitedByFailover(ClusterState state, Assignment assignment, StandbyCopy? standby) =>
        standby is { IsComplete: true }
        && !CopyPolicy.IsCurrent(assignment, standby)
        && Standbys.IntervalMs(state.Settings, assignment.Spec) > 0;

    /// <summary>Whether a new pre-update copy replaces the previous one. Until 0.6 the standby node may have to decide that.</summary>
    public static bool ReplacesKeptCopy(ClusterState state, Assignment assignment) =>
        DataRollbacks.AreRecorded(state)
        || state.Running.Versions.Find(assignment.Instance.Component, assignment.SpecVersion)
            is not { Fate: not VersionOutcome.Ran };

    /// <summary>Time limit for a round's last pass. Pausing an instance that is not running delays no requests.</summary>
    public static TimeSpan MaxHold(ClusterState state, bool isRunning) =>
        isRunning ? TimeSpan.FromMilliseconds(state.Settings.PauseLimitMs) : MaxHoldOfStopped;

    /// <summary>The pause after the end of a failed round.</summary>
    public static TimeSpan Backoff(TimeSpan interval, int failures)
    {
        if (failures <= FailuresWithoutBackoff)
        {
            return TimeSpan.Zero;
        }

        var backoff = interval * Math.Min(MaxBackoffFactor, Math.Pow(2, failures - FailuresWithoutBackoff));
        return backoff < MaxBackoff ? backoff : MaxBackoff;
    }

    /// <summary>The rounds that start now: urgent ones first, then the oldest copies.</summary>
    /// <param name="running">The number of rounds in progress.</param>
    public static IEnumerable<DueRound> Choose(IEnumerable<DueRound> due, int running) =>
        due.OrderByDescending(round => round.IsUrgent)
            .ThenBy(round => round.MomentMs)
            .TakeWhile((round, position) => running + position < MaxParallelRounds * (round.IsUrgent ? 2 : 1));

    /// <summary>These steps neither change the home nor take the standby.</summary>
    private static bool AllowsRounds(Job job, Assignment assignment)
    {
        // The restore may be reading the standby itself, which rounds would overwrite.
        if (job.Step == "fetch" && RestoreJob.SourceOf(job) is { } source)
        {
            return source.Node != assignment.Standby;
        }

        return job.Kind == BackupJob.Kind.Name || job.Step is "fetch" or "copy" or "start";
    }
}

/// <param name="MomentMs">The time of the present copy; 0 if there is none.</param>
/// <param name="IsUrgent">Whether an update or a job is waiting for the round.</param>
public sealed record DueRound(Assignment Assignment, long MomentMs, bool IsUrgent);
