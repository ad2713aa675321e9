using Pryvd.Model.Components;

namespace Pryvd.Model.Copies;

/// <summary>Whether an instance may fail over automatically to the standby copy of its data, and if not, why.</summary>
public enum StandbyVerdict
{
    Allowed,

    /// <summary>The standby copy has never been completely synced.</summary>
    Incomplete,

    /// <summary>The standby copy is from before the instance's data was replaced, for example by a restore.</summary>
    Replaced,

    /// <summary>Standby syncs have failed for so long that a failover would lose more data than the operator expects.</summary>
    TooOld,

    /// <summary>
    /// The standby copy may be older than the instance's own data, even though that data comes from a restored disk image.
    /// </summary>
    OlderThanHome,
}

/// <summary>Decides which copy of its data an instance may start from, and which copies may be overwritten.</summary>
public static partial class CopyPolicy
{
    private const long DefaultMaxStandbyAgeMs = 3_600_000;
    private const long MaxMissedRounds = 3;

    /// <summary>
    /// Returns true if the instance may start from a data folder, false if the folder is an outdated copy. The job id and
    /// generation are read from the folder's marker file.
    /// </summary>
    public static bool MayStartFromHome(Assignment assignment, long job, long generation) =>
        job >= assignment.HomeJob && generation >= assignment.HomeFrom;

    public static StandbyVerdict MayStartFromStandby(ClusterState state, Assignment assignment, StandbyCopy? copy, long nowMs)
    {
        if (copy is not { IsComplete: true } || copy.Term != assignment.History.StandbyTerm)
        {
            return StandbyVerdict.Incomplete;
        }

        if (copy.Lineage != assignment.History.Lineage)
        {
            return StandbyVerdict.Replaced;
        }

        if (assignment.History.Sync.HasAllWrites)
        {
            return StandbyVerdict.Allowed;
        }

        var maxAgeMs = Math.Max(DefaultMaxStandbyAgeMs, MaxMissedRounds * Standbys.IntervalMs(state.Settings, assignment.Spec));
        if (nowMs - copy.SnapshotTimeMs > Math.Max(maxAgeMs, StandbyLoss.MaxMs(state, assignment) ?? 0))
        {
            return StandbyVerdict.TooOld;
        }

        var mayHomeBeNewer =
            assignment.HomeFrom > 0 && state.Nodes.Find(assignment.Node)?.OldDisk?.IsBefore(copy.SnapshotTimeMs) != true;
        return mayHomeBeNewer ? StandbyVerdict.OlderThanHome : StandbyVerdict.Allowed;
    }

    /// <summary>
    /// Returns true if an instance may fail over to this node, which stores the standby copy of its data. Draining nodes and
    /// nodes in maintenance also qualify, because no other node stores that copy.
    /// </summary>
    public static bool AcceptsFailover(Node standbyNode) =>
        standbyNode.State is NodeState.Ready or NodeState.Draining or NodeState.Maintenance;

    /// <summary>
    /// Returns true if the standby copy is complete and still valid. Replacing the instance's data or choosing its standby node
    /// again invalidates the copy until the next sync.
    /// </summary>
    public static bool IsCurrent(Assignment assignment, StandbyCopy? copy) =>
        copy is { IsComplete: true } && copy.Lineage == assignment.History.Lineage && copy.Term == assignment.History.StandbyTerm;

    /// <summary>
    /// Returns true if a sync may overwrite the standby copy on the given node. The sender must know that its disk is not an old
    /// image, or it could overwrite newer data. The caller must also check the data folder with <see cref="MayStartFromHome"/>.
    /// </summary>
    public static bool MayOverwriteStandby(Assignment assignment, NodeId standbyNode, bool isDiskVerified) =>
        isDiskVerified && assignment.Standby == standbyNode;

    /// <summary>
    /// Returns a copy that a new mirrored standby may overwrite, so that only the differences are sent. This is the data folder
    /// that a swap of roles left behind, or that of a lossless failover once the instance has been healthy without it.
    /// </summary>
    public static DataCopy? FindMirrorSeed(ClusterState state, Assignment assignment, IEnumerable<DataCopy> copies) =>
        copies
            .OrderByDescending(copy => copy.Job)
            .FirstOrDefault(copy =>
                copy is { Role: CopyRole.Retired, Reason: CopyReason.Moved, MountPoint: "" }
                && copy.Instance == assignment.Instance
                && !OpenJobsOn(state, assignment.Instance).Any(open => open.Id != assignment.HomeJob)
                && !IsBeingCloned(state, assignment.Instance)
                && state.Jobs.GetValueOrDefault(copy.Job) is { } job
                && LeavesMirrorSeed(job)
                && (job.Get(Jobs.Job.SwapsRoles) || !copy.AwaitsHealth || HasBeenHealthy(state, copy))
            );

    /// <summary>Whether the job's former home has no write that exists nowhere else, and no operator has asked to keep it.</summary>
    internal static bool LeavesMirrorSeed(Jobs.Job job) =>
        job.Get(Jobs.Job.SwapsRoles)
            ? job.Get(Jobs.Job.Keep) is null
            : job.Get(Jobs.Job.Lossless) && !job.Get(Jobs.Job.Unverified);

    /// <summary>Returns the node that the instance has last left, if its data there can become the standby.</summary>
    internal static Node? FindFormerHome(ClusterState state, Assignment assignment) =>
        state.Jobs.GetValueOrDefault(assignment.HomeJob) is { } job && LeavesMirrorSeed(job)
            ? state.Nodes.FindActive(job.Get(Jobs.Job.From))
            : null;

    /// <summary>
    /// Returns true if the instance has standbys, replicas or backups. These may hold newer data than a node that was restored
    /// from an old disk image. A user's replica that has taken over is newer than any disk.
    /// </summary>
    public static bool MayHaveNewerCopy(ClusterState state, Assignment assignment)
    {
        if (!assignment.Spec.KeepsData || assignment.Role == InstanceRole.Follower)
        {
            return false;
        }

        return assignment.Standby is not null
            || assignment.Spec.IsReplicated
            || Standbys.IntervalMs(state.Settings, assignment.Spec) > 0
            || LastBackupMs(state, assignment.Instance) > 0
            || Users.UserReplicaRules.MayBeTakenOver(state, assignment.Instance);
    }

    /// <summary>
    /// Returns true if the standby copy is newer than the instance's own data. This proves that the instance's node was restored
    /// from an older disk image.
    /// </summary>
    /// <param name="homesMs">
    /// When the node last used its instance data, as recorded on its disk. Every standby sync updates this time before it
    /// completes.
    /// </param>
    public static bool ProvesOldDisk(ClusterState state, NodeId node, InstanceId instance, long homesMs, long standbyMs)
    {
        var disk = new OldDisk(homesMs, 0, default);
        var isAlreadyRecorded = state.Nodes.Find(node)?.OldDisk?.SinceMs >= standbyMs;
        if (!disk.IsBefore(standbyMs))
        {
            return false;
        }

        if (state.Running.Assignments.Find(instance) is not { } assignment)
        {
            return !isAlreadyRecorded
                && state.Running.OrphanedHomes.GetValueOrDefault(instance) is { From: 0 } orphaned
                && orphaned.Node == node;
        }

        // The record of the old disk is not enough, because the leader may not have known of the standby's last sync.
        if (isAlreadyRecorded && assignment.History.ReplacedMs >= standbyMs)
        {
            return false;
        }

        // Ignore a standby sync that happened before the instance moved to this node. That sync was recorded on the previous
        // node's disk, so it says nothing about the age of this node's disk.
        var job = state.Jobs.GetValueOrDefault(assignment.HomeJob);
        var isFromPreviousHome = job is not null && (job.IsOpen || !(disk with { Ms = job.ChangedMs }).IsBefore(standbyMs));
        return assignment.Node == node && !isFromPreviousHome && !HasLostHome(state, assignment);
    }

    /// <summary>
    /// After a node's disk was restored from an older image, decides whether an instance's data on that disk is unsafe to use.
    /// True if newer or different data may exist elsewhere.
    /// </summary>
    /// <param name="standbyMs">
    /// When the instance's standby copy was taken. Null if unknown, in which case it may be newer than the disk.
    /// </param>
    public static bool IsOutdated(ClusterState state, Assignment assignment, OldDisk disk, long? standbyMs)
    {
        var isStandbyNewer =
            IsMember(state, assignment.Standby) && (standbyMs is not { } snapshotTimeMs || disk.IsBefore(snapshotTimeMs));
        var hasArrivedLater = state.Jobs.GetValueOrDefault(assignment.HomeJob) is { } job && disk.MayLack(job.ChangedMs);
        var hasReplica = state
            .Running.Assignments.CopiesOf(assignment.Instance)
            .Any(copy => copy.Instance != assignment.Instance && copy.HomeMade && IsMember(state, copy.Node));
        return isStandbyNewer
            || hasArrivedLater
            || hasReplica
            || IsOutdated(state, assignment.Instance, assignment.History, disk);
    }

    /// <summary>
    /// Returns true if a removed instance's data came from an old disk image and is outdated. Its standby copy or replicas may
    /// have newer writes, up to the time of the removal.
    /// </summary>
    public static bool IsOutdated(ClusterState state, OrphanedHome orphaned, OldDisk disk)
    {
        var hasOtherCopy = IsMember(state, orphaned.Standby) || (orphaned.WasPrimary && HasOrphanedReplica(state, orphaned));
        var isOtherCopyNewer = hasOtherCopy && orphaned.History.UsedMs > 0 && disk.MayLack(orphaned.History.UsedMs);
        return isOtherCopyNewer || IsOutdated(state, orphaned.Instance, orphaned.History, disk);
    }

    /// <summary>
    /// Returns true if a copy of a removed instance's data still exists. In that case the instance must not start empty when it
    /// is recreated.
    /// </summary>
    public static bool HasSurvivingCopy(ClusterState state, OrphanedHome orphaned) =>
        orphaned.From > 0 || IsMember(state, orphaned.Standby) || LastBackupMs(state, orphaned.Instance) > 0;

    /// <summary>Returns true if the instance's data folder is unreachable or lost, so that at most copies of it remain.</summary>
    public static bool IsHomeUnavailable(ClusterState state, Assignment assignment) =>
        !IsAnswering(state, assignment.Node) || HasLostHome(state, assignment);

    private static bool IsOutdated(ClusterState state, InstanceId instance, DataHistory history, OldDisk disk) =>
        disk.IsBefore(LastBackupMs(state, instance))
        || IsMember(state, history.PreviousStandby)
        || (history.ReplacedMs > 0 && disk.MayLack(history.ReplacedMs));

    private static bool HasOrphanedReplica(ClusterState state, OrphanedHome orphaned) =>
        state.Running.OrphanedHomes.Values.Any(other =>
            other.Instance != orphaned.Instance && other.Instance.First == orphaned.Instance.First && IsMember(state, other.Node)
        );

    private static bool HasLostHome(ClusterState state, Assignment assignment) =>
        assignment.HomeFrom > 0 || state.Running.StatusOf(assignment) is { State: InstanceState.DataLost };

    private static long LastBackupMs(ClusterState state, InstanceId instance) =>
        state.Backups.GetValueOrDefault($"{instance.First}");

    private static bool IsMember(ClusterState state, NodeId? node) =>
        node is { } id && state.Nodes.Find(id) is { IsRemoved: false };

    private static bool IsAnswering(ClusterState state, NodeId? node) =>
        node is { } id && state.Nodes.Find(id) is { IsRemoved: false, IsUnresponsive: false };
}
