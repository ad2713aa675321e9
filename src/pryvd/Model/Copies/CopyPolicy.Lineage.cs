using Pryvd.Model.Components;

namespace Pryvd.Model.Copies;

/// <summary>Whether a standby may become the home without a person's decision, or why not.</summary>
public enum StandbyVerdict
{
    Allowed,

    /// <summary>No round has completed yet.</summary>
    Incomplete,

    /// <summary>The copy is from before the instance's data was replaced.</summary>
    Replaced,

    /// <summary>Rounds have failed for so long that a failover would lose more than the operator expects.</summary>
    TooOld,

    /// <summary>The home is on an older disk, which may still be newer than the copy.</summary>
    OlderThanHome,
}

/// <summary>Which copy an instance may start from, and which copy may be overwritten.</summary>
public static partial class CopyPolicy
{
    private const long DefaultMaxStandbyAgeMs = 3_600_000;
    private const long MaxMissedRounds = 3;

    /// <summary>Whether a folder with this marker is the current home, and not an older copy.</summary>
    public static bool MayStartFromHome(Assignment order, long job, long generation) =>
        job >= order.HomeJob && generation >= order.HomeFrom;

    public static StandbyVerdict MayStartFromStandby(ClusterState state, Assignment held, StandbyCopy? copy, long nowMs)
    {
        if (copy is not { IsComplete: true } || copy.Term != held.History.StandbyTerm)
        {
            return StandbyVerdict.Incomplete;
        }

        if (copy.Lineage != held.History.Lineage)
        {
            return StandbyVerdict.Replaced;
        }

        var maxAgeMs = Math.Max(DefaultMaxStandbyAgeMs, MaxMissedRounds * Standbys.IntervalMs(state.Settings, held.Spec));
        if (nowMs - copy.SnapshotTimeMs > maxAgeMs)
        {
            return StandbyVerdict.TooOld;
        }

        var mayHomeBeNewer = held.HomeFrom > 0 && state.Nodes.Find(held.Node)?.OldDisk?.IsBefore(copy.SnapshotTimeMs) != true;
        return mayHomeBeNewer ? StandbyVerdict.OlderThanHome : StandbyVerdict.Allowed;
    }

    /// <summary>A node that takes no new instances still takes over those whose standby it has: no other node can.</summary>
    public static bool AcceptsFailover(Node keeper) =>
        keeper.State is NodeState.Ready or NodeState.Draining or NodeState.Maintenance;

    /// <summary>Whether the copy is complete, of the current lineage, and made in the current term of its node.</summary>
    public static bool IsCurrent(Assignment held, StandbyCopy? copy) =>
        copy is { IsComplete: true } && copy.Lineage == held.History.Lineage && copy.Term == held.History.StandbyTerm;

    /// <summary>
    /// Whether a home may be copied over the standby on a node. The home must also pass <see cref="MayStartFromHome"/>.
    /// An unverified disk may be an older image, whose state does not know that the standby is newer.
    /// </summary>
    public static bool MayOverwriteStandby(Assignment held, NodeId keeper, bool isDiskVerified) =>
        isDiskVerified && held.Standby == keeper;

    /// <summary>Whether the cluster makes copies of the instance, which would be newer if its node's disk were an old image.</summary>
    public static bool MayHaveNewerCopy(ClusterState state, Assignment held)
    {
        if (!held.Spec.KeepsData || held.Role == InstanceRole.Follower)
        {
            return false;
        }

        return held.Standby is not null
            || held.Spec.IsReplicated
            || Standbys.IntervalMs(state.Settings, held.Spec) > 0
            || LastBackupMs(state, held.Instance) > 0;
    }

    /// <summary>Whether a standby of this moment proves that the disk of the home is an older image.</summary>
    /// <param name="homesMs">Until when that disk says it was in use. Every round records this before its copy counts.</param>
    public static bool ProvesOldDisk(ClusterState state, NodeId node, InstanceId instance, long homesMs, long standbyMs)
    {
        var disk = new OldDisk(homesMs, 0, default);
        var isAlreadyRecorded = state.Nodes.Find(node)?.OldDisk?.SinceMs >= standbyMs;
        if (!disk.IsBefore(standbyMs) || isAlreadyRecorded)
        {
            return false;
        }

        if (state.Running.Assignments.Find(instance) is not { } held)
        {
            return state.Running.OrphanedHomes.GetValueOrDefault(instance) is { From: 0 } left && left.Node == node;
        }

        // A round from before the home arrived here was recorded on the disk of another node.
        var job = state.Jobs.GetValueOrDefault(held.HomeJob);
        var isFromFormerHome = job is not null && (job.IsOpen || !(disk with { Ms = job.ChangedMs }).IsBefore(standbyMs));
        return held.Node == node && !isFromFormerHome && !HasLostHome(state, held);
    }

    /// <summary>Whether a home on an older disk must not be started from, because newer or other data may exist.</summary>
    /// <param name="standbyMs">Moment of its standby; null if unknown, in which case the standby may be newer.</param>
    public static bool IsOutdated(ClusterState state, Assignment held, OldDisk disk, long? standbyMs)
    {
        var isStandbyNewer = IsMember(state, held.Standby) && (standbyMs is not { } momentMs || disk.IsBefore(momentMs));
        var hasArrivedLater = state.Jobs.GetValueOrDefault(held.HomeJob) is { } job && disk.MayLack(job.ChangedMs);
        var hasReplica = state
            .Running.Assignments.CopiesOf(held.Instance)
            .Any(copy => copy.Instance != held.Instance && copy.HomeMade && IsMember(state, copy.Node));
        return isStandbyNewer || hasArrivedLater || hasReplica || IsOutdated(state, held.Instance, held.History, disk);
    }

    /// <summary>
    /// Whether an old disk image has an outdated home of a removed instance. Its other copies can be as new as the removal.
    /// </summary>
    public static bool IsOutdated(ClusterState state, OrphanedHome left, OldDisk disk)
    {
        var hasOtherCopy = IsMember(state, left.Standby) || (left.WasPrimary && HasLeftReplica(state, left));
        var isOtherCopyNewer = hasOtherCopy && left.History.UsedMs > 0 && disk.MayLack(left.History.UsedMs);
        return isOtherCopyNewer || IsOutdated(state, left.Instance, left.History, disk);
    }

    /// <summary>Whether a removed instance must not start empty when it is placed again, because a copy of its data exists.</summary>
    public static bool HasSurvivingCopy(ClusterState state, OrphanedHome left) =>
        left.From > 0 || IsMember(state, left.Standby) || LastBackupMs(state, left.Instance) > 0;

    /// <summary>Whether the home cannot be read now, so that its other copies may be all that is left.</summary>
    public static bool IsHomeUnavailable(ClusterState state, Assignment held) =>
        !IsAnswering(state, held.Node) || HasLostHome(state, held);

    private static bool IsOutdated(ClusterState state, InstanceId instance, DataHistory history, OldDisk disk) =>
        disk.IsBefore(LastBackupMs(state, instance))
        || IsMember(state, history.FormerStandby)
        || (history.ReplacedMs > 0 && disk.MayLack(history.ReplacedMs));

    private static bool HasLeftReplica(ClusterState state, OrphanedHome left) =>
        state.Running.OrphanedHomes.Values.Any(other =>
            other.Instance != left.Instance && other.Instance.First == left.Instance.First && IsMember(state, other.Node)
        );

    private static bool HasLostHome(ClusterState state, Assignment held) =>
        held.HomeFrom > 0 || state.Running.StatusOf(held) is { State: InstanceState.DataLost };

    private static long LastBackupMs(ClusterState state, InstanceId instance) =>
        state.Backups.GetValueOrDefault($"{instance.First}");

    private static bool IsMember(ClusterState state, NodeId? node) =>
        node is { } id && state.Nodes.Find(id) is { IsRemoved: false };

    private static bool IsAnswering(ClusterState state, NodeId? node) =>
        node is { } id && state.Nodes.Find(id) is { IsRemoved: false, IsUnresponsive: false };
}
