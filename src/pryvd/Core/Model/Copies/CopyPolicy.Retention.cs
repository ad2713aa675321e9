using System.Globalization;
using Pryv.Consensus;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Copies;

/// <summary>Decides when unused copies of instance data are set aside, and when they are finally deleted.</summary>
public static partial class CopyPolicy
{
    /// <summary>The snapshot of a 'data pull' or 'data push' has its cluster time instead of the number of a job.</summary>
    private const long MinSessionNumber = 1_000_000_000_000;

    /// <summary>How long an unused data folder is kept, unless a job or a setting says otherwise.</summary>
    public const long DefaultRetentionMs = LostHome.DefaultRetentionMs;

    /// <summary>The separator in the name of an old data folder: INSTANCE.moved-JOB.</summary>
    public const string RetiredSuffix = ".moved-";

    /// <summary>The separator in the name of a data folder that no job has retired: INSTANCE.former-N.</summary>
    public const string FormerSuffix = ".former-";

    /// <summary>Minimum time for which a data copy is retained after it was last needed.</summary>
    private const long MinRemainingMs = DefaultRetentionMs / 2;

    private const long MsPerHour = 3_600_000;

    private const string MoveKind = "move";
    private const string RehomeKind = "rehome";
    private const string RestoreKind = "restore";
    private const string BackupKind = "backup";

    /// <summary>
    /// Decides which data copies to set aside, to delete, or to give a new expiry time or reason. Deleting is safe only if the
    /// cluster state is up to date.
    /// </summary>
    /// <param name="copies">All data copies on one node.</param>
    /// <param name="runningSinceMs">
    /// Since when the node has run without a clock jump. A copy that expired before then is kept one more day, because the outage
    /// may have destroyed the instance's current data.
    /// </param>
    /// <param name="isDiskShort">
    /// Whether disk space is so low that older standby snapshots must be deleted; see <see cref="IsShortForHistory"/>.
    /// </param>
    /// <param name="grown">If set, only these instances give up their snapshots for the shortage.</param>
    public static IReadOnlyList<RetentionDecision> PlanRetention(
        IReadOnlyList<DataCopy> copies,
        ClusterState state,
        long nowMs,
        long runningSinceMs = 0,
        bool isDiskShort = false,
        IReadOnlyCollection<InstanceId>? grown = null
    )
    {
        var byInstance = copies.ToLookup(copy => copy.Instance);
        var decisions = new List<RetentionDecision>();
        foreach (var copy in copies)
        {
            var home = byInstance[copy.Instance].FirstOrDefault(other => other.Role == CopyRole.Home);
            var preUpdate = byInstance[copy.Instance].FirstOrDefault(other => other.Role == CopyRole.PreUpdate);
            if (DecideRetention(copy, new RetentionContext(state, nowMs, runningSinceMs, home, preUpdate)) is not { } decision)
            {
                continue;
            }

            var isBlocked = copy.MountPoint.Length > 0 && decision.Action != RetentionAction.Update;
            decisions.Add(isBlocked ? new RetentionDecision(copy, RetentionAction.Blocked, copy) : decision);
        }

        var context = new RetentionContext(state, nowMs, runningSinceMs, null, null);
        bool GivesWay(DataCopy copy) => isDiskShort && (grown is null || grown.Contains(copy.Instance!.Value));
        var obsolete = ObsoleteHistory(copies, context, GivesWay)
            .Concat(SurplusSafetyCopies(copies, context, GivesWay))
            .Except(decisions.Select(decision => decision.Copy));
        return [.. decisions, .. obsolete.Where(copy => copy.MountPoint.Length == 0).Select(Deletion)];
    }

    /// <summary>
    /// Whether the instance that this data belongs to now runs on another node. If so, a machine that was removed from the
    /// cluster may delete the data after a waiting period.
    /// </summary>
    /// <param name="elsewhere">The instances that are healthy on other nodes.</param>
    public static bool IsSuperseded(DataCopy copy, IReadOnlyCollection<string> elsewhere) =>
        copy.Role is not (CopyRole.Orphaned or CopyRole.PreUpdate) && elsewhere.Contains($"{copy.Instance}");

    /// <summary>
    /// Returns true if a data folder is older than the last purge of the component's data. The generation number tells when the
    /// folder was created.
    /// </summary>
    public static bool IsPurged(ClusterState state, string component, long generation) =>
        generation < state.Running.EmptyFrom(component);

    /// <summary>Whether the copy is of a purged component, but stays for a while because the purge may be regretted.</summary>
    public static bool IsSpared(ClusterState state, DataCopy copy) =>
        copy is { HasMarker: true, Role: CopyRole.Home or CopyRole.Retired }
        && IsPurged(state, copy.Component, copy.Generation)
        && state.Running.SparedFrom(copy.Component) > 0
        && copy.Generation >= state.Running.SparedFrom(copy.Component);

    /// <summary>Returns the retired copy that a spared home becomes.</summary>
    public static DataCopy RetireSpared(ClusterState state, DataCopy home, long nowMs) =>
        home with
        {
            Role = CopyRole.Retired,
            Folder = string.Create(
                CultureInfo.InvariantCulture,
                $"{home.Instance}{FormerSuffix}{state.Running.EmptyFrom(home.Component)}"
            ),
            Reason = CopyReason.Replaced,
            ExpiresMs = nowMs + (state.Settings.DeletedHours * MsPerHour),
        };

    /// <summary>Returns the id of the job that moved the instance from this node to another node, or null.</summary>
    /// <param name="homeJob">
    /// Id of the job that moved the data to this node. Job ids only increase, so comparing them shows which move came later, even
    /// with an outdated cluster state.
    /// </param>
    public static long? MovedAwayBy(ClusterState state, NodeId self, InstanceId instance, long homeJob) =>
        HomeLocation(state, instance) is var (node, last) && node != self && last > homeJob ? last : null;

    /// <summary>Returns true if the data that a job copied to this node will never become the instance's active data.</summary>
    public static bool IsAbandoned(ClusterState state, NodeId self, InstanceId instance, long job) =>
        IsJobOver(state, job) && HomeLocation(state, instance) != (self, job);

    /// <summary>Returns true if the job has ended. Returns false for a job that is not yet in this cluster state.</summary>
    public static bool IsJobOver(ClusterState state, long job) =>
        job > MinSessionNumber
            ? state.TimeMs - job > DefaultRetentionMs
            : !state.Jobs.IsEmpty && job <= state.Jobs.Keys.Last() && state.Jobs.GetValueOrDefault(job) is not { IsOpen: true };

    /// <summary>
    /// Whether the node must keep the snapshot that it took of the instance's data before an update. This can be true even if the
    /// node no longer stores the instance's standby copy.
    /// </summary>
    public static bool NeedsPreUpdateCopy(ClusterState state, InstanceId instance, NodeId node, long nowMs)
    {
        var data = RollbackDataOf(state, instance);
        if (data?.Copy is not { } copy || copy.Node != node)
        {
            return false;
        }

        return data.ReturnTo > 0 || IsUpdating(state, instance) || nowMs - copy.SnapshotTimeMs < DefaultRetentionMs;
    }

    /// <summary>Returns true if the snapshot taken before an update has expired and may be overwritten.</summary>
    /// <param name="copyMs">When the snapshot from before the update was taken.</param>
    public static bool HasPreUpdateCopyExpired(ClusterState state, InstanceId instance, NodeId node, long copyMs, long nowMs) =>
        nowMs - copyMs > DefaultRetentionMs && !IsUpdating(state, instance) && !NeedsPreUpdateCopy(state, instance, node, nowMs);

    /// <summary>Adds information from the cluster state to the record of a data folder that was found on disk.</summary>
    public static DataCopy Describe(DataCopy copy, ClusterState state, long nowMs)
    {
        if (copy.Instance is not { } instance || copy.Role is not (CopyRole.Home or CopyRole.Standby))
        {
            return copy;
        }

        if (state.Running.Assignments.Find(instance) is null)
        {
            var endsMs = SeparateParts.DeletionOf(state.Running, instance.Component)?.ExpiresMs;
            return copy with { Reason = CopyReason.Unassigned, ExpiresMs = endsMs > 0 ? endsMs : null };
        }

        if (copy.Role == CopyRole.Standby)
        {
            return copy;
        }

        return IsLive(state, copy) ? copy with { TimeMs = nowMs } : copy with { Reason = CopyReason.LeftBehind };
    }

    /// <summary>Returns true if an assigned instance is running on this data copy or will use it at its next start.</summary>
    public static bool IsLive(ClusterState state, DataCopy copy)
    {
        if (AssignmentOfCopy(state, copy) is not { } assignment || assignment.Node != copy.Node)
        {
            return false;
        }

        return copy.Role switch
        {
            CopyRole.Home => MayStartFromHome(assignment, copy.HomeJob, copy.Generation),
            CopyRole.Staging or CopyRole.Standby => copy.Job > 0 && copy.Job == assignment.HomeJob,
            _ => false,
        };
    }

    /// <summary>Returns true if the copy is complete and its metadata file says that it belongs to the instance.</summary>
    public static bool IsGood(DataCopy copy) =>
        copy is { IsComplete: true, HasMarker: true, Role: not (CopyRole.Staging or CopyRole.Trash or CopyRole.Orphaned) };

    /// <summary>Returns true if deleting this data copy may leave the instance with no data, or with only older data.</summary>
    /// <param name="all">The data copies on all nodes that responded.</param>
    public static bool IsLastGood(ClusterState state, DataCopy copy, IEnumerable<DataCopy> all)
    {
        if (copy.Instance is not { } instance || !copy.IsComplete || copy.Role == CopyRole.Trash)
        {
            return false;
        }

        // After a move, the temporary folder on the target node holds the instance's current data. It is renamed only when the
        // instance first starts there.
        if (copy.Role == CopyRole.Staging && HomeLocation(state, instance) != (copy.Node, copy.Job))
        {
            return false;
        }

        // A snapshot stored inside this same folder does not count as another copy, because it is deleted with the folder.
        var others = all.Where(other => other.Instance?.First == instance.First)
            .Where(other => other.Node != copy.Node || other.Folder != copy.Folder || IsStandbyOf(copy, other));
        return !others.Any(other => Replaces(state, other, copy));
    }

    /// <summary>Checks whether an operator may delete the data copy.</summary>
    /// <param name="all">The data copies on all nodes that responded.</param>
    public static DeleteVerdict CheckDelete(ClusterState state, DataCopy copy, IEnumerable<DataCopy> all)
    {
        var assignment = AssignmentOfCopy(state, copy);

        // A running instance keeps using its data folder, even if the file that identifies the folder was deleted or damaged.
        var runsHere =
            assignment?.Node == copy.Node
            && assignment.Wanted
            && copy.Folder == $"{assignment.Instance}"
            && state.Running.StatusOf(assignment)?.State != InstanceState.DataLost;
        if (runsHere || IsLive(state, copy))
        {
            return DeleteVerdict.Live;
        }

        if (IsInUse(state, copy, assignment))
        {
            return DeleteVerdict.InUse;
        }

        if (copy.MountPoint.Length > 0)
        {
            return DeleteVerdict.Mounted;
        }

        return IsLastGood(state, copy, all) ? DeleteVerdict.LastGoodCopy : DeleteVerdict.Allowed;
    }

    private static bool IsStandbyOf(DataCopy preUpdate, DataCopy other) =>
        preUpdate.Role == CopyRole.PreUpdate && other.Role == CopyRole.Standby;

    private static bool Replaces(ClusterState state, DataCopy other, DataCopy copy)
    {
        if (IsLive(state, other))
        {
            return other.IsComplete && !copy.AwaitsHealth && !IsFailing(state, AssignmentOfCopy(state, other)!);
        }

        // A copy of unknown age may be the newest one, so no other inactive copy can replace it.
        return IsGood(other) && !other.IsDamaged && copy.TimeMs > 0 && other.TimeMs >= copy.TimeMs;
    }

    private static bool IsInUse(ClusterState state, DataCopy copy, Assignment? assignment)
    {
        if (copy.Instance is not { } instance)
        {
            return false;
        }

        // A backup follows each restore and can take hours, but reads no retired copy.
        return OpenJobsOn(state, instance).Any(job => job.Kind != BackupKind || copy.Role != CopyRole.Retired)
            || copy.Role switch
            {
                CopyRole.Home => !copy.IsComplete,
                CopyRole.Staging => !IsJobOver(state, copy.Job),
                CopyRole.Standby => assignment?.Standby == copy.Node || IsAwaitedByUpdate(state, copy),
                CopyRole.PreUpdate => IsAwaitedByUpdate(state, copy),
                CopyRole.History or CopyRole.Retired => IsBeingCloned(state, instance),
                _ => false,
            };
    }

    private static RetentionDecision? DecideRetention(DataCopy copy, RetentionContext context)
    {
        if (IsSpared(context.State, copy))
        {
            return copy.Role == CopyRole.Home
                ? new RetentionDecision(copy, RetentionAction.Retire, RetireSpared(context.State, copy, context.NowMs))
                : DecideRetired(copy, context);
        }

        if (copy.Role == CopyRole.Trash || IsCopyPurged(context.State, copy))
        {
            return Deletion(copy);
        }

        return copy.Role switch
        {
            CopyRole.Home => DecideHome(copy, context),
            CopyRole.Staging when IsAbandoned(context.State, copy.Node, copy.Instance!.Value, copy.Job) => Deletion(copy),
            CopyRole.Retired => DecideRetired(copy, context),
            CopyRole.Standby => DecideStandby(copy, context),
            _ => null,
        };
    }

    /// <summary>
    /// Returns true if the data copy belongs to a component whose data was purged. Always returns false for temporary (staging)
    /// folders. Such a folder may hold a backup that is being restored, and the backup's old marker file would make it look like
    /// purged data.
    /// </summary>
    private static bool IsCopyPurged(ClusterState state, DataCopy copy)
    {
        if (copy.Role is not (CopyRole.Home or CopyRole.Standby or CopyRole.History or CopyRole.Retired))
        {
            return false;
        }

        if (copy.HasMarker)
        {
            return IsPurged(state, copy.Component, copy.Generation);
        }

        return !state.Running.Components.ContainsKey(copy.Component)
            && state.Running.Deleted.GetValueOrDefault(copy.Component)?.DataRetention == DataRetention.Purged;
    }

    private static RetentionDecision? DecideHome(DataCopy home, RetentionContext context)
    {
        var state = context.State;
        var instance = home.Instance!.Value;
        if (MovedAwayBy(state, home.Node, instance, home.HomeJob) is not { } job)
        {
            return DecideHomeOfLostJob(home, context);
        }

        var retired = home with
        {
            Role = CopyRole.Retired,
            Folder = string.Create(CultureInfo.InvariantCulture, $"{instance}{RetiredSuffix}{job}"),
            Job = job,
            Reason = CopyReason.LeftBehind,
            ExpiresMs = LeftBehindExpiry(context),
        };
        if (MoveThatCopied(state, home, job) is { } move)
        {
            var keepMs = state.Jobs.GetValueOrDefault(job)?.Get(Job.Keep) ?? DefaultRetentionMs;
            retired = retired with
            {
                Reason = CopyReason.Moved,
                ExpiresMs = context.NowMs + keepMs,
                TimeMs = Math.Min(context.NowMs, move.ChangedMs),
                AwaitsHealth = true,
            };
        }

        return new RetentionDecision(home, RetentionAction.Retire, retired);
    }

    /// <summary>
    /// Retires a home that came to this node in a part of the log that a recovery has discarded. No job has moved the instance
    /// away, so the folder and the writes that only it has would otherwise never be reported.
    /// </summary>
    private static RetentionDecision? DecideHomeOfLostJob(DataCopy home, RetentionContext context)
    {
        var holder = HomeLocation(context.State, home.Instance!.Value).Node;
        var wasRecovered = context.State.Cluster is { } cluster && cluster.Epoch > Epoch.First;
        if (!wasRecovered || home is not { HomeJob: > 0, IsComplete: true } || holder.Value.Length == 0 || holder == home.Node)
        {
            return null;
        }

        var retired = home with
        {
            Role = CopyRole.Retired,
            Folder = string.Create(CultureInfo.InvariantCulture, $"{home.Instance}{FormerSuffix}{home.Generation}"),
            Reason = CopyReason.LeftBehind,
            ExpiresMs = LeftBehindExpiry(context),
        };
        return new RetentionDecision(home, RetentionAction.Retire, retired) { NeedsCurrentState = true };
    }

    private static RetentionDecision? DecideRetired(DataCopy copy, RetentionContext context)
    {
        var state = context.State;
        var instance = copy.Instance!.Value;
        if (copy.Job > 0 && !IsJobOver(state, copy.Job))
        {
            return null;
        }

        if (copy.ExpiresMs is null || (copy.Reason == CopyReason.LeftBehind && LeftBehindExpiry(context) is null))
        {
            return Change(copy, copy with { Reason = CopyReason.LeftBehind, ExpiresMs = LeftBehindExpiry(context) });
        }

        // If the data was moved to another node and then lost there, keep this old folder longer, so that an operator has time to
        // find it.
        var isHomeRemoved = state.Nodes.Find(HomeLocation(state, instance).Node) is { IsRemoved: true };
        if (copy.Job > 0 && copy.Reason != CopyReason.LeftBehind && (isHomeRemoved || WasRehomedAfter(state, instance, copy.Job)))
        {
            var leftBehind = copy with { Reason = CopyReason.LeftBehind, ExpiresMs = LeftBehindExpiry(context) };
            return Change(copy, leftBehind);
        }

        if (copy.AwaitsHealth && HasBeenHealthy(state, copy))
        {
            return Change(copy, copy with { AwaitsHealth = false });
        }

        return DecideExpiry(copy, context);
    }

    private static RetentionDecision? DecideStandby(DataCopy standby, RetentionContext context)
    {
        var assignment = AssignmentOfCopy(context.State, standby);
        var isRetained =
            assignment is null
            || assignment.Standby == standby.Node
            || assignment.History.PreviousStandby == standby.Node
            || assignment.History.Sync.Next == standby.Node;
        if (assignment?.Node == standby.Node)
        {
            var home = context.LocalHome;
            var servesHere = home is not null && IsLive(context.State, home) && context.State.Running.IsServing(assignment);
            isRetained = !servesHere || MayRollBack(standby, context);

            // If the instance's data was replaced after the last sync, the standby copy has writes that exist nowhere else. Keep
            // it until it expires.
            if (!isRetained && (!IsGood(standby) || standby.Lineage == home!.Lineage))
            {
                return Deletion(standby);
            }
        }

        if (isRetained)
        {
            return Change(standby, standby with { Reason = CopyReason.None, ExpiresMs = null });
        }

        if (standby.ExpiresMs is null)
        {
            // The history of a mirror ends with its tree.
            var expiresMs = context.NowMs + Math.Max(DefaultRetentionMs, HistoryMs(context.State));
            return Change(standby, standby with { Reason = CopyReason.FormerStandby, ExpiresMs = expiresMs });
        }

        return DecideExpiry(standby, context);
    }

    /// <summary>
    /// Decides whether to delete an expired copy of the data. If it may still be needed to recover the instance, its expiry is
    /// extended instead. It thus also survives for a while after the recovery.
    /// </summary>
    private static RetentionDecision? DecideExpiry(DataCopy copy, RetentionContext context)
    {
        if (!MayBeNeeded(copy, context) && copy.ExpiresMs >= context.RunningSinceMs)
        {
            return copy.ExpiresMs < context.NowMs && !MayRollBack(copy, context) ? Deletion(copy) : null;
        }

        var isShort = copy.ExpiresMs < context.NowMs + MinRemainingMs;
        return isShort ? Change(copy, copy with { ExpiresMs = context.NowMs + DefaultRetentionMs }) : null;
    }

    /// <summary>
    /// Returns true if this data copy may be the last good copy, because the instance's current data is lost, unreachable or not
    /// working.
    /// </summary>
    private static bool MayBeNeeded(DataCopy copy, RetentionContext context)
    {
        var state = context.State;
        var instance = copy.Instance!.Value;
        var holder = HomeLocation(state, instance).Node;
        return copy.AwaitsHealth
            || state.Nodes.Find(holder) is { IsUnresponsive: true } or { IsRemoved: true }
            || (holder == copy.Node && context.LocalHome is null)
            || (AssignmentOfCopy(state, copy) is { } assignment && IsFailing(state, assignment))
            || OpenJobsOn(state, instance).Any(job => job.Kind == RestoreKind);
    }

    private static bool IsFailing(ClusterState state, Assignment assignment) =>
        HasLostHome(state, assignment) || state.Running.StatusOf(assignment)?.State == InstanceState.CrashLoop;

    /// <summary>
    /// Returns true if the instance has been healthy on its new node since its data was moved out of the given folder.
    /// </summary>
    private static bool HasBeenHealthy(ClusterState state, DataCopy source)
    {
        if (AssignmentOfCopy(state, source) is not { } assignment || assignment.HomeJob < source.Job)
        {
            return false;
        }

        return state.Running.IsServing(assignment)
            || RunOnce.IsDone(assignment, state.Running.StatusOf(assignment))
            || assignment.Runs.Any(run => run.StartMs > source.TimeMs && run.Failure.Length == 0);
    }

    /// <summary>
    /// Returns true if a running or recent update may still need the pre-update snapshot stored in the standby folder.
    /// </summary>
    private static bool MayRollBack(DataCopy standby, RetentionContext context)
    {
        if (standby.Role != CopyRole.Standby || context.PreUpdate is not { } preUpdate)
        {
            return false;
        }

        return IsAwaitedByUpdate(context.State, preUpdate) || context.NowMs < preUpdate.ExpiresMs;
    }

    /// <summary>
    /// Returns true if this folder holds a snapshot from before an update, and a running update or rollback may still need it.
    /// </summary>
    private static bool IsAwaitedByUpdate(ClusterState state, DataCopy copy) =>
        IsUpdating(state, copy.Instance!.Value)
        || (RollbackDataOf(state, copy.Instance.Value) is { ReturnTo: > 0 } data && data.Copy?.Node == copy.Node);

    private static RollbackData? RollbackDataOf(ClusterState state, InstanceId instance) =>
        state.Running.Assignments.Find(instance)?.Rollback ?? state.Running.OrphanedHomes.GetValueOrDefault(instance)?.Rollback;

    private static bool IsUpdating(ClusterState state, InstanceId instance) =>
        state.Running.Components.GetValueOrDefault(instance.Component) is { Update.Stage: not UpdateStage.None };

    /// <summary>
    /// Returns the move or lossless failover that took this data to another node. Returns null if the instance continued on
    /// another node without this data.
    /// </summary>
    private static Job? MoveThatCopied(ClusterState state, DataCopy home, long lastJob) =>
        JobsOn(state, home.Instance!.Value)
            .Where(job =>
                (job.Kind == MoveKind || job.Get(Job.Lossless))
                && job.Id > home.HomeJob
                && state.Nodes.FindActive(job.Get(Job.From))?.Id == home.Node
            )
            .Where(job => job.Id == lastJob || job.State == JobState.Done)
            .FirstOrDefault(job => !WasRehomedAfter(state, home.Instance.Value, job.Id));

    private static bool WasRehomedAfter(ClusterState state, InstanceId instance, long job) =>
        JobsOn(state, instance).Any(later => later.Id > job && later is { Kind: RehomeKind, State: JobState.Done });

    private static IEnumerable<Job> JobsOn(ClusterState state, InstanceId instance)
    {
        var subject = $"instance/{instance}";
        return state.Jobs.Values.Where(job => job.Subjects.Contains(subject));
    }

    private static IEnumerable<Job> OpenJobsOn(ClusterState state, InstanceId instance) =>
        JobsOn(state, instance).Where(job => job.IsOpen);

    /// <summary>
    /// Returns the node that stores the instance's data, and the id of the job that moved the data there. The node id is empty if
    /// no node has the data.
    /// </summary>
    private static (NodeId Node, long Job) HomeLocation(ClusterState state, InstanceId instance)
    {
        if (state.Running.Assignments.Find(instance) is { } assignment)
        {
            return (assignment.Node, assignment.HomeJob);
        }

        return state.Running.OrphanedHomes.GetValueOrDefault(instance) is { } orphaned
            ? (orphaned.Node, orphaned.Job)
            : (new NodeId(""), 0);
    }

    private static Assignment? AssignmentOfCopy(ClusterState state, DataCopy copy) =>
        copy.Instance is { } instance ? state.Running.Assignments.Find(instance) : null;

    private static long? LeftBehindExpiry(RetentionContext context) =>
        context.State.Settings.OrphanedDataHours is > 0 and var hours ? context.NowMs + (hours * MsPerHour) : null;

    private static RetentionDecision Deletion(DataCopy copy) => new(copy, RetentionAction.Delete, copy);

    private static RetentionDecision? Change(DataCopy copy, DataCopy next) =>
        next == copy ? null : new RetentionDecision(copy, RetentionAction.Update, next);

    /// <summary>The inputs to the retention decision for one data copy.</summary>
    /// <param name="LocalHome">The instance's regular data folder, on the node that has the copy.</param>
    /// <param name="PreUpdate">
    /// The snapshot of the instance's data from before its last update, if it is stored on the same node.
    /// </param>
    private sealed record RetentionContext(
        ClusterState State,
        long NowMs,
        long RunningSinceMs,
        DataCopy? LocalHome,
        DataCopy? PreUpdate
    );
}
