using Pryv.Consensus;
using Pryvd.Model.Copies;

namespace Pryvd.Model.Components;

/// <summary>Assigns an instance to a node. Only that node's agent acts on the assignment.</summary>
public sealed record Assignment
{
    public required InstanceId Instance { get; init; }

    /// <summary>
    /// If this assignment is for one service (part) of a multi-service instance, the assignment of the whole instance. Otherwise
    /// null.
    /// </summary>
    public Assignment? Parent { get; init; }

    private readonly InstanceId? _owner;

    /// <summary>
    /// The instance whose folders and variables this assignment uses. Normally this is the assigned instance. For a temporary
    /// helper process, it is the instance that the helper belongs to (see <see cref="ReleaseAssignment"/> and
    /// <see cref="StandIns"/>).
    /// </summary>
    public InstanceId Owner
    {
        get => _owner ?? Instance;
        init => _owner = value;
    }

    /// <summary>
    /// Whether this assignment is for a temporary helper process that runs alongside the instance named in <see cref="Owner"/>.
    /// </summary>
    public bool IsAuxiliary => Owner != Instance;

    public bool IsRelease => IsAuxiliary && Instance.Part == HookNames.Release;

    public bool IsStandIn => IsAuxiliary && Instance.Part.EndsWith(StandIns.Name, StringComparison.Ordinal);

    public required NodeId Node { get; init; }

    /// <summary>
    /// Log index of the command that assigned the instance to this node. The value never decreases. Together with the cluster's
    /// epoch, it forms the fencing token (invariant 7 in docs/promises.md).
    /// </summary>
    public required long Generation { get; init; }

    /// <summary>
    /// The generation (fencing token) with which the instance was first assigned to this node. A change of replica role creates a
    /// new generation, so the first one is saved here. 0 if the role has not changed.
    /// </summary>
    public long ArrivalGeneration { get; init; }

    /// <summary>The role of this replica, such as primary or follower.</summary>
    public InstanceRole Role { get; init; }

    /// <summary>
    /// True if this follower has caught up with its primary, and the primary has not continued without it since then. Only an
    /// in-sync follower may be promoted automatically. An in-sync follower that is unreachable may have newer data than all other
    /// replicas.
    /// </summary>
    public bool InSync { get; init; }

    /// <summary>Cluster time at which <see cref="InSync"/> last changed, or 0 if the replica was never in sync.</summary>
    public long SyncMs { get; init; }

    /// <summary>
    /// For a failed primary: the cluster time at which the failover began to wait for the other replicas. The value is ignored if
    /// the primary's status changed after this time.
    /// </summary>
    public long AwaitingMs { get; init; }

    /// <summary>
    /// True if this primary was in a crash loop or had lost its data when it was stopped. It could then not pass its last writes
    /// to its followers.
    /// </summary>
    public bool StoppedAfterFailure { get; init; }

    /// <summary>The spec version that this instance was most recently told to run.</summary>
    public required long SpecVersion { get; init; }

    /// <summary>
    /// The earliest spec version whose runtime settings equal those of the assigned spec (<see cref="RuntimeSpec"/>). A process
    /// started with that version needs no restart.
    /// </summary>
    public required long RunVersion { get; init; }

    /// <summary>
    /// The instance's services (parts) that keep running during an update, because their runtime settings last changed before
    /// <see cref="RunVersion"/>. Maps each part name to the spec version in which the part last changed.
    /// </summary>
    public IReadOnlyDictionary<string, long> Unchanged { get; init; } = NoParts;

    /// <summary>The spec of <see cref="SpecVersion"/>. The component may already have a newer one.</summary>
    public required ComponentSpec Spec { get; init; }

    public static readonly IReadOnlyDictionary<string, long> NoParts = new SortedDictionary<string, long>(StringComparer.Ordinal);

    /// <summary>
    /// Returns the spec version in which the runtime settings of one service (part) of the instance last changed.
    /// </summary>
    public long RunVersionOf(string part) => Unchanged.GetValueOrDefault(part, RunVersion);

    /// <summary>
    /// Returns true if a process that was started with the given generation (fencing token) belongs to this assignment. Several
    /// generations can match, because a change of replica role creates a new generation while the process may keep running.
    /// </summary>
    public bool Covers(long generation) =>
        generation == Generation || (ArrivalGeneration > 0 && generation >= ArrivalGeneration && generation < Generation);

    /// <summary>
    /// Returns this assignment with a different replica role. A follower may start with older data, because a follower fetches
    /// missing data from its primary.
    /// </summary>
    public Assignment WithRole(InstanceRole role, long generation) =>
        this with
        {
            Role = role,
            Generation = generation,
            ArrivalGeneration = ArrivalGeneration > 0 ? ArrivalGeneration : Generation,
            InSync = false,
            AwaitingMs = 0,
            StoppedAfterFailure = false,
            HomeFrom = 0,
        };

    /// <summary>
    /// Whether the instance needs a lease to run (invariant 7 in docs/promises.md). A follower needs no lease: it accepts no
    /// writes, so running it twice is harmless.
    /// </summary>
    public bool IsLeased => Spec.IsLeased && Role != InstanceRole.Follower;

    /// <summary>Whether the instance should run. A stopped instance keeps its data folder.</summary>
    public required bool Wanted { get; init; }

    /// <summary>
    /// True once the instance's data folder has been created. From then on, the data counts as lost if the file that identifies
    /// the folder (its marker file) is missing (invariant 11 in docs/promises.md).
    /// </summary>
    public required bool HomeMade { get; init; }

    /// <summary>
    /// Id of the job that moved the data folder to this node, or 0 if the folder was created on this node. A data folder with a
    /// lower job id is outdated.
    /// </summary>
    public long HomeJob { get; init; }

    /// <summary>
    /// The lowest assignment generation that a data folder must have for the instance to start from it. A folder with a lower
    /// generation comes from a disk that was restored from an old image. The value is 0 if no such folder exists, and is reset to
    /// 0 once the instance is healthy again.
    /// </summary>
    public long HomeFrom { get; init; }

    /// <summary>
    /// The node that stores the standby copy of the instance's data, or null. This is never the node on which the instance runs.
    /// </summary>
    public NodeId? Standby { get; init; }

    public RollbackData Rollback { get; init; } = RollbackData.None;

    /// <summary>
    /// Whether this instance belongs to a cloned component and must not start until the original's data has been copied.
    /// </summary>
    public bool AwaitsCloneData => Spec is { Cloned: not null, KeepsData: true } && History.Lineage == 0;

    public DataHistory History { get; init; } = DataHistory.None;

    /// <summary>Increased to request a restart. The agent restarts an instance that was started with a lower value.</summary>
    public required long Restart { get; init; }

    /// <summary>
    /// True if the restart was requested because variables or files changed. In that case, only those services (parts) of the
    /// instance that use the changed variables or files are restarted.
    /// </summary>
    public bool RestartsChanged { get; init; }

    /// <summary>Returns true if the component's rolling restart has not reached this instance yet.</summary>
    public bool IsRestartPending(Component component) =>
        Wanted && Math.Max(Restart, ArrivalGeneration > 0 ? ArrivalGeneration : Generation) < component.RestartFrom;

    /// <summary>Cluster time at which the current spec version was assigned, or 0 if no update policy needs this time.</summary>
    public long VersionAssignedMs { get; init; }

    /// <summary>
    /// The spec version (see <see cref="RunVersion"/>) for which this instance must run the update's verification check, or 0.
    /// </summary>
    public long Verify { get; init; }

    /// <summary>The spec version whose <c>release</c> hook must run on this instance before the version starts, or 0.</summary>
    public long Release { get; init; }

    /// <summary>
    /// Cluster time up to which the component's cron schedule has been processed, or 0 if there is no schedule. The instance next
    /// runs at the first scheduled time after this value. While the instance is running, the value is the start time of that
    /// execution.
    /// </summary>
    public long ScheduleCheckedMs { get; init; }

    /// <summary>The most recent scheduled runs, newest last.</summary>
    public IReadOnlyList<PastRun> Runs { get; init; } = [];

    /// <summary>Port numbers by name, both fixed and assigned by the cluster.</summary>
    public required IReadOnlyDictionary<string, int> Ports { get; init; }

    /// <summary>
    /// The port numbers reserved for the temporary processes that serve requests during an update (<see cref="StandIns"/>).
    /// </summary>
    public IReadOnlyDictionary<string, int> SparePorts { get; init; } = NoPorts;

    public static readonly IReadOnlyDictionary<string, int> NoPorts = new SortedDictionary<string, int>(StringComparer.Ordinal);

    /// <summary>All port numbers that the instance occupies on its node.</summary>
    public IReadOnlyDictionary<string, int> AllPorts => SparePorts.Count == 0 ? Ports : Ports.Concat(SparePorts).ToDictionary();

    /// <summary>
    /// During an update that starts the new version alongside the old one, the record of the old version. Otherwise null.
    /// </summary>
    public PreviousRun? Previous { get; init; }

    /// <summary>Why the instance was placed on this node.</summary>
    public required string Reason { get; init; }

    /// <summary>
    /// Log index of the command that last changed the assignment. A decision that was based on an older version of the assignment
    /// is rejected.
    /// </summary>
    public required LogIndex Changed { get; init; }
}
