using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Decides when a node syncs the standby copies that it stores for other nodes' instances. The code calls one sync a "round".
/// </summary>
public static class StandbySchedule
{
    /// <summary>
    /// Maximum number of standby copies that are updated at the same time, because each update is I/O-intensive. For urgent
    /// updates, the limit is doubled.
    /// </summary>
    public const int MaxParallelRounds = 2;

    /// <summary>
    /// Number of consecutive failed standby syncs that are retried at the normal interval, before backoff begins.
    /// </summary>
    private const int FailuresWithoutBackoff = 2;

    private const int MaxBackoffFactor = 8;

    private const int HistoryDelayFactor = 10;

    /// <summary>
    /// How long the instance's node waits for a change of its data before it confirms that a continuous standby is current. A node
    /// that cannot detect changes asks for a sync after this time.
    /// </summary>
    public static readonly TimeSpan ChangeTimeout = TimeSpan.FromMilliseconds(Standbys.MaxContinuousLagMs / 2);

    /// <summary>A continuous standby is synced this often even without changes, which keeps the snapshot on the sender.</summary>
    public static readonly TimeSpan MaxTimeWithoutSync = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan MinContinuousHistoryDelay = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan SlowHistorySnapshot = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMinutes(10);

    /// <summary>How long a standby sync may keep an already stopped instance paused. No longer pause is supported.</summary>
    public static readonly TimeSpan MaxHoldOfStopped = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Whether a scheduled sync of the instance's standby copy may start. Syncs are allowed during slow job steps, so that the
    /// copy stays recent.
    /// </summary>
    public static bool MayCopy(ClusterState state, Assignment assignment) =>
        state.Nodes.Find(assignment.Node) is { IsRemoved: false, IsUnresponsive: false }
        && (JobRules.OpenJobOn(state, assignment.Instance) is not { } job || AllowsRounds(job, assignment));

    /// <summary>
    /// Whether the standby's node may run a round. A mirror follows the data through every job, and its status counts most when the
    /// instance's node is down. A first sync waits for an instance that is about to start with a mirror.
    /// </summary>
    public static bool MayRunRound(ClusterState state, Assignment assignment)
    {
        if (assignment.History.Sync.IsMirrored)
        {
            var job = JobRules.OpenJobOn(state, assignment.Instance);
            var isPromoted =
                job is { Work.Action: JobWork.Take } || (job?.Get(Job.SwapsRoles) == true && MoveJob.IsFinalPass(job));
            return !isPromoted;
        }

        var isStarting =
            assignment.Wanted
            && state.Running.StatusOf(assignment)?.State
                is null
                    or InstanceState.Pending
                    or InstanceState.Fetching
                    or InstanceState.Preparing;
        return MayCopy(state, assignment) && !(isStarting && Standbys.WantsMirror(assignment.Spec));
    }

    /// <summary>When the instance was recorded as stopped, in cluster time; null if it may be running.</summary>
    public static long? StoppedAtMs(ClusterState state, Assignment assignment) =>
        state.Running.StatusOf(assignment) is { State: InstanceState.Stopped } status ? state.PastMs(status.SinceMs) : null;

    /// <summary>
    /// Decides whether the result of the next standby sync must be kept as the snapshot from before an update. Returns the
    /// component version of that update, or null if no snapshot is needed. Pass the cluster state from before the sync.
    /// </summary>
    public static long? VersionToKeep(ClusterState state, Assignment assignment, PreUpdateSnapshot? preUpdate)
    {
        if (
            state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is not { } component
            || DataRollbacks.IsCopyFor(assignment, component.Version, preUpdate)
        )
        {
            return null;
        }

        // Compare the spec versions, so that a "stopped" status left over from an earlier update does not count.
        var hasStopped =
            state.Running.StatusOf(assignment) is { State: InstanceState.Stopped } status
            && status.SpecVersion == assignment.RunVersion;
        return hasStopped && DataRollbacks.AwaitsCopy(component, assignment) ? component.Version : null;
    }

    /// <summary>Whether a component update is waiting for the next sync of the instance's standby copy.</summary>
    public static bool IsAwaitedByUpdate(ClusterState state, Assignment assignment, StandbyCopy? standby)
    {
        if (VersionToKeep(state, assignment, standby?.PreUpdate) is not null)
        {
            return true;
        }

        return state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is { } component
            && DataRollbacks.AwaitsCatchUp(state, component, assignment, standby);
    }

    /// <summary>
    /// Whether automatic failover must wait for the next sync of the standby copy. This happens if the instance's data was
    /// replaced, or a different standby node was chosen, since the last sync.
    /// </summary>
    public static bool IsAwaitedByFailover(ClusterState state, Assignment assignment, StandbyCopy? standby) =>
        standby is { IsComplete: true }
        && !CopyPolicy.IsCurrent(assignment, standby)
        && Standbys.IntervalMs(state.Settings, assignment.Spec) > 0;

    /// <summary>
    /// Returns how long the instance may be paused while its last changes are copied to the standby. A stopped instance has a
    /// higher limit, because no requests are delayed.
    /// </summary>
    public static TimeSpan MaxHold(ClusterState state, bool isRunning) =>
        isRunning ? TimeSpan.FromMilliseconds(state.Settings.PauseLimitMs) : MaxHoldOfStopped;

    /// <summary>Returns how long to wait before retrying a failed update of a standby copy.</summary>
    /// <param name="urgentInterval">
    /// Set if something waits for the sync. The first retries then come sooner, but the delay grows to the same maximum, because
    /// each attempt may pause the instance.
    /// </param>
    public static TimeSpan Backoff(TimeSpan interval, int failures, TimeSpan? urgentInterval = null)
    {
        if (failures <= FailuresWithoutBackoff)
        {
            return TimeSpan.Zero;
        }

        var maxSeconds = Math.Min(MaxBackoff.TotalSeconds, interval.TotalSeconds * MaxBackoffFactor);
        var seconds = (urgentInterval ?? interval).TotalSeconds * Math.Pow(2, failures - FailuresWithoutBackoff);
        return TimeSpan.FromSeconds(Math.Min(seconds, maxSeconds > 0 ? maxSeconds : MaxBackoff.TotalSeconds));
    }

    /// <summary>
    /// Returns how long standby syncs take no history snapshot after one that took the given time. The next sync waits for a
    /// snapshot, and on XFS a snapshot clones every file. Without a delay, every sync of many files would be late.
    /// </summary>
    public static TimeSpan HistoryDelay(TimeSpan took, bool isContinuous = false)
    {
        if (took > SlowHistorySnapshot)
        {
            return took * HistoryDelayFactor;
        }

        return isContinuous ? MinContinuousHistoryDelay : TimeSpan.Zero;
    }

    /// <summary>Selects the standby refreshes to start now: urgent refreshes first, then the oldest standbys.</summary>
    /// <param name="running">The number of standby syncs in progress.</param>
    public static IEnumerable<DueRound> Choose(IEnumerable<DueRound> due, int running)
    {
        // The round of a mirror copies nothing, so it never waits.
        var byKind = due.ToLookup(round => round.Assignment.History.Sync.IsMirrored);
        return byKind[true].Concat(ChooseSyncs(byKind[false], running));
    }

    private static IEnumerable<DueRound> ChooseSyncs(IEnumerable<DueRound> due, int running) =>
        due.OrderByDescending(round => round.IsUrgent)
            .ThenByDescending(round => round.IsContinuous)
            .ThenBy(round => round.SnapshotTimeMs)
            .TakeWhile(
                (round, position) => running + position < MaxParallelRounds * (round.IsUrgent || round.IsContinuous ? 2 : 1)
            );

    /// <summary>
    /// Whether the standby copy may be synced during the job's current step. It may not during steps that modify the instance's
    /// data or fail over to the standby copy.
    /// </summary>
    private static bool AllowsRounds(Job job, Assignment assignment)
    {
        // Do not sync the standby copy while a restore may be reading from it.
        if (job.Step == "fetch" && RestoreJob.SourceOf(job) is { } source)
        {
            return source.Node != assignment.Standby;
        }

        return job.Kind == BackupJob.Kind.Name || job.Step is "fetch" or "copy" or "start";
    }
}

/// <summary>A standby copy that is due to be synced.</summary>
/// <param name="SnapshotTimeMs">When the current standby copy was taken, or 0 if there is none.</param>
/// <param name="IsUrgent">Whether an update or a job is waiting for the refresh.</param>
public sealed record DueRound(Assignment Assignment, long SnapshotTimeMs, bool IsUrgent)
{
    /// <summary>Whether this is a short sync of a continuous standby, which must not wait for first copies of other instances.</summary>
    public bool IsContinuous => SnapshotTimeMs > 0 && Standbys.IsContinuous(Assignment.Spec);
}
