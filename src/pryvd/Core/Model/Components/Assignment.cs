using System.Collections.Immutable;
using Pryv.Consensus;
using Pryvd.Model.Copies;

namespace Pryvd.Model.Components;

/// <summary>Assigns an instance to a node. Only that node acts on the assignment.</summary>
public sealed record Assignment
{
    public required InstanceId Instance { get; init; }

    /// <summary>
    /// If this assignment is for one of an instance's several programs, the assignment of the whole instance. Otherwise null.
    /// </summary>
    public Assignment? Parent { get; init; }

    private readonly InstanceId? _owner;

    /// <summary>
    /// The instance whose folders and variables are used. This differs from the assigned instance only for temporary helper
    /// processes; see <see cref="ReleaseAssignment"/> and <see cref="StandIns"/>.
    /// </summary>
    public InstanceId Owner
    {
        get => _owner ?? Instance;
        init => _owner = value;
    }

    /// <summary>
    /// Whether this assignment is for a temporary helper process, such as the 'release' hook. <see cref="Owner"/> is the instance
    /// that it belongs to.
    /// </summary>
    public bool IsAuxiliary => Owner != Instance;

    public bool IsRelease => IsAuxiliary && Instance.Part == HookNames.Release;

    public bool IsOneOff => IsAuxiliary && OneOffs.Names.Contains(Instance.Part);

    public bool IsStandIn => IsAuxiliary && Instance.Part.EndsWith(StandIns.Name, StringComparison.Ordinal);

    /// <summary>Which of its part's processes this is: 1 for <c>web</c>, 2 for <c>web-2</c>.</summary>
    internal int PartCopy { get; init; } = 1;

    /// <summary>The part that this process runs: <c>web</c> for <c>web-2</c> and for the stand-in of <c>web</c>.</summary>
    internal string Service => PartCopy == 1 ? Owner.Part : Owner.Part[..Owner.Part.LastIndexOf('-')];

    public required NodeId Node { get; init; }

    /// <summary>
    /// Raft log index of the command that assigned the instance to this node. It never decreases. Together with the cluster's
    /// epoch, it serves as the fencing token (invariant 7 in docs/contributing/promises.md).
    /// </summary>
    public required long Generation { get; init; }

    /// <summary>
    /// The fencing token with which the instance first arrived on this node. Saved here because a change of replica role issues a
    /// new token. 0 if the role has not changed.
    /// </summary>
    public long ArrivalGeneration { get; init; }

    /// <summary>The role of this replica, such as primary or follower.</summary>
    public InstanceRole Role { get; init; }

    /// <summary>
    /// True if this follower has caught up with its primary, and the primary has not gone on without it since. Only such a
    /// follower may be promoted automatically. Even while unreachable, it may have newer data than all other replicas.
    /// </summary>
    public bool InSync { get; init; }

    /// <summary>Cluster time at which <see cref="InSync"/> last changed, or 0 if the replica was never in sync.</summary>
    public long SyncMs { get; init; }

    /// <summary>For a synchronous primary: where its commits are. <see cref="SyncMs"/> is the time of the last change.</summary>
    public CommitQuorum Quorum { get; init; }

    /// <summary>
    /// For a failed primary: the cluster time since which the failover has waited for the other replicas. Ignored if the
    /// primary's status has changed since then.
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
    /// The earliest version that runs the program in the same way as the assigned one (<see cref="RuntimeSpec"/>). A process
    /// started with that version needs no restart.
    /// </summary>
    public required long RunVersion { get; init; }

    /// <summary>
    /// The instance's services that keep running during an update, because it does not change them. Maps each name to the version
    /// in which the service last changed, which is older than <see cref="RunVersion"/>.
    /// </summary>
    public IReadOnlyDictionary<string, long> Unchanged { get; init; } = NoParts;

    /// <summary>The spec of <see cref="SpecVersion"/>. The component may already have a newer one.</summary>
    public required ComponentSpec Spec { get; init; }

    public static readonly IReadOnlyDictionary<string, long> NoParts = new SortedDictionary<string, long>(StringComparer.Ordinal);

    /// <summary>Returns the last spec version that changed how the given service of the instance runs.</summary>
    public long RunVersionOf(string part) => Unchanged.GetValueOrDefault(part, RunVersion);

    /// <summary>
    /// Returns true if a process with the given generation (fencing token) belongs to this assignment. Older generations may
    /// match too, because a change of replica role increases the generation while the process may keep running.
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
            Quorum = default,
            AwaitingMs = 0,
            StoppedAfterFailure = false,
            HomeFrom = 0,
        };

    /// <summary>
    /// Whether the instance needs a lease to run (invariant 7 in promises.md). A follower needs no lease: it accepts no
    /// writes, so running it twice is harmless.
    /// </summary>
    public bool IsLeased => Spec.IsLeased && Role != InstanceRole.Follower;

    public LongLease LongLease { get; init; }

    /// <summary>Whether the instance may keep running on a silent node for any time, although it has a lease.</summary>
    internal bool HasLiftedLease => IsLeased && LongLease.IsLifted;

    /// <summary>Whether the instance stops when its node loses contact with the majority.</summary>
    internal bool NeedsMajority => IsLeased && LongLease.TtlMs != LongLease.Lifted;

    /// <summary>Whether the right to accept writes that a node had in the given generation has passed to another node.</summary>
    public bool Supersedes(NodeId node, long generation) =>
        Generation > generation && (Node != node || Role == InstanceRole.Follower);

    /// <summary>Whether the instance should run. A stopped instance keeps its data folder.</summary>
    public required bool Wanted { get; init; }

    /// <summary>Follows <see cref="Component.StoppedParts"/>.</summary>
    public IReadOnlyList<string> StoppedParts { get; init; } = [];

    /// <summary>
    /// The parts that run once and have finished, as PART:VERSION with spaces between them. Set only for an instance without a data
    /// folder, which would otherwise record them.
    /// </summary>
    public string DoneTasks { get; init; } = "";

    /// <summary>Whether a service of this instance is stopped, or shares the network of a stopped one.</summary>
    public bool IsStopped(string service) =>
        StoppedParts.Count > 0
        && Spec.Parts.Any(part =>
            part.Name == service && (StoppedParts.Contains(service) || StoppedParts.Contains(part.Network))
        );

    /// <summary>Whether this is a stopped service of an instance that keeps running.</summary>
    public bool IsStoppedPart => Parent is { Wanted: true } && !IsAuxiliary && Parent.IsStopped(Service);

    /// <summary>
    /// True once the instance's data folder has been created. From then on, the data counts as lost if the file that identifies
    /// the folder (its marker file) is missing (invariant 11 in docs/contributing/promises.md).
    /// </summary>
    public required bool HomeMade { get; init; }

    /// <summary>
    /// Id of the job that moved the instance's data to this node, or 0 if the data was created here. A data folder that is marked
    /// with a lower job id is outdated.
    /// </summary>
    public long HomeJob { get; init; }

    /// <summary>
    /// The instance must not start from a data folder whose generation is below this value, because such a folder comes from an
    /// old disk image. 0 if there is no such folder. Reset to 0 once the instance is healthy again.
    /// </summary>
    public long HomeFrom { get; init; }

    /// <summary>
    /// The node that stores the standby copy of the instance's data, or null. This is never the node on which the instance runs.
    /// </summary>
    public NodeId? Standby { get; init; }

    /// <summary>The node to which an operator has last moved the instance, or null. A rebalance takes it back there.</summary>
    public NodeId? ChosenNode { get; init; }

    /// <summary>The other node that forwards the instance's published ports, or null. See <see cref="Networking.FollowingPorts"/>.</summary>
    public NodeId? PortNode { get; init; }

    /// <summary>Whether an operator's last switchover made this replica the primary. A rebalance gives it that role back.</summary>
    public bool IsChosenPrimary { get; init; }

    /// <summary>Stays with the instance when it moves, so that the next node knows what to wait for.</summary>
    public KnownPorts KnownPorts { get; init; } = KnownPorts.None;

    public RollbackData Rollback { get; init; } = RollbackData.None;

    /// <summary>
    /// Whether this instance belongs to a cloned component and must not start until the original's data has been copied.
    /// </summary>
    public bool AwaitsCloneData => Spec is { Cloned: not null, KeepsData: true } && History.Lineage == 0;

    public DataHistory History { get; init; } = DataHistory.None;

    /// <summary>Increased to request a restart. The agent restarts an instance that was started with a lower value.</summary>
    public required long Restart { get; init; }

    /// <summary>
    /// True if the restart was requested because variables or files changed. Only the instance's services that use them are then
    /// restarted.
    /// </summary>
    public bool RestartsChanged { get; init; }

    /// <summary>Returns true if the component's rolling restart has not reached this instance yet.</summary>
    public bool IsRestartPending(Component component) =>
        Wanted && Math.Max(Restart, ArrivalGeneration > 0 ? ArrivalGeneration : Generation) < component.RestartFrom;

    /// <summary>
    /// Cluster time at which the instance was told to run its current version on its node. 0 if no deadline applies, as after the
    /// instance has passed its trial.
    /// </summary>
    public long VersionAssignedMs { get; init; }

    /// <summary>
    /// The version (a <see cref="RunVersion"/>) that this instance must test with the update's verification check, or 0.
    /// </summary>
    public long Verify { get; init; }

    /// <summary>
    /// The component version for which the <c>release</c> hook must run on this instance, or 0. That version starts only after
    /// the hook has run.
    /// </summary>
    public long Release { get; init; }

    /// <summary>
    /// The instance next runs at the first scheduled time after this cluster time. While the instance runs, this is its start
    /// time. 0 if the component has no schedule.
    /// </summary>
    public long ScheduleCheckedMs { get; init; }

    /// <summary>The most recent scheduled runs, newest last.</summary>
    public IReadOnlyList<PastRun> Runs { get; init; } = [];

    /// <summary>The runs of the parts that have a schedule of their own, by name. A part that has never run is missing.</summary>
    public ImmutableSortedDictionary<string, PartSchedule> PartSchedules { get; init; } = NoSchedules;

    public static readonly ImmutableSortedDictionary<string, PartSchedule> NoSchedules = ImmutableSortedDictionary.Create<
        string,
        PartSchedule
    >(StringComparer.Ordinal);

    /// <summary>Whether this is a part with a schedule of its own. Such a part does not count for the health of its instance.</summary>
    public bool IsScheduledPart => Parent is not null && Spec.Schedule is not null;

    /// <summary>Port numbers by name, both fixed and assigned by the cluster.</summary>
    public required IReadOnlyDictionary<string, int> Ports { get; init; }

    /// <summary>
    /// The port numbers reserved for the temporary processes that serve requests during an update (see <see cref="StandIns"/>).
    /// </summary>
    public IReadOnlyDictionary<string, int> SparePorts { get; init; } = NoPorts;

    public static readonly IReadOnlyDictionary<string, int> NoPorts = new SortedDictionary<string, int>(StringComparer.Ordinal);

    /// <summary>All port numbers that the instance occupies on its node.</summary>
    public IReadOnlyDictionary<string, int> AllPorts => SparePorts.Count == 0 ? Ports : Ports.Concat(SparePorts).ToDictionary();

    /// <summary>The old version, while an update starts the new one beside it. Otherwise null.</summary>
    public PreviousRun? Previous { get; init; }

    /// <summary>Why the instance was placed on this node.</summary>
    public required string Reason { get; init; }

    /// <summary>
    /// Log index of the command that last changed the assignment. A decision that was based on an older version of the assignment
    /// is rejected.
    /// </summary>
    public required LogIndex Changed { get; init; }
}
