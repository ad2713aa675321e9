using Pryv.Consensus;
using Pryvd.Model.Copies;

namespace Pryvd.Model.Components;

/// <summary>Assigns an instance to a node. Only that node's agent acts on the assignment.</summary>
public sealed record Assignment
{
    public required InstanceId Instance { get; init; }

    /// <summary>For a part, the assignment of its instance. Otherwise null.</summary>
    public Assignment? Parent { get; init; }

    private readonly InstanceId? _owner;

    /// <summary>
    /// The instance whose folders and variables are used. This is the instance itself, except for a hook that runs alongside the
    /// instance's process (<see cref="ReleaseAssignment"/>).
    /// </summary>
    public InstanceId Owner
    {
        get => _owner ?? Instance;
        init => _owner = value;
    }

    public bool IsRelease => Owner != Instance;

    public required NodeId Node { get; init; }

    /// <summary>
    /// Index of the command that assigned the instance to this node. It only ever increases, so together with the epoch it is the
    /// fencing token (invariant 7).
    /// </summary>
    public required long Generation { get; init; }

    /// <summary>
    /// If the role has changed since the instance arrived on this node, the generation at arrival. Otherwise 0.
    /// </summary>
    public long ArrivalGeneration { get; init; }

    /// <summary>The role of this copy among the replicas of its instance.</summary>
    public InstanceRole Role { get; init; }

    /// <summary>
    /// For a follower: it had caught up with its primary, and the primary has not continued without it since. Only such a copy
    /// may take over automatically. While it is unreachable, it may have newer data than any other copy.
    /// </summary>
    public bool InSync { get; init; }

    /// <summary>Cluster time at which <see cref="InSync"/> last changed, or 0 if the copy was never in sync.</summary>
    public long SyncMs { get; init; }

    /// <summary>
    /// For a lost primary: the time since which failover has been waiting for other copies. It is valid only while nothing newer
    /// is known about the primary.
    /// </summary>
    public long AwaitingMs { get; init; }

    /// <summary>The version of the spec to run, as most recently decided for this instance.</summary>
    public required long SpecVersion { get; init; }

    /// <summary>
    /// The earliest version whose runtime settings equal those of this spec (<see cref="RuntimeSpec"/>). A process of that version is
    /// not restarted.
    /// </summary>
    public required long RunVersion { get; init; }

    /// <summary>
    /// The run versions of parts that have been unchanged since before <see cref="RunVersion"/>. An update does not restart these
    /// parts.
    /// </summary>
    public IReadOnlyDictionary<string, long> Unchanged { get; init; } = NoParts;

    /// <summary>The spec of <see cref="SpecVersion"/>. The component may already have a newer one.</summary>
    public required ComponentSpec Spec { get; init; }

    public static readonly IReadOnlyDictionary<string, long> NoParts = new SortedDictionary<string, long>(StringComparer.Ordinal);

    /// <summary>Returns the version since which the part's runtime settings are unchanged.</summary>
    public long RunVersionOf(string part) => Unchanged.GetValueOrDefault(part, RunVersion);

    /// <summary>
    /// Returns true if a process started under the given generation belongs to this assignment. A role change creates a new
    /// generation, but the process may keep running.
    /// </summary>
    public bool Covers(long generation) =>
        generation == Generation || (ArrivalGeneration > 0 && generation >= ArrivalGeneration && generation < Generation);

    /// <summary>
    /// Returns this copy with another role. A follower may have older data, because it fetches what it lacks from its primary.
    /// </summary>
    public Assignment WithRole(InstanceRole role, long generation) =>
        this with
        {
            Role = role,
            Generation = generation,
            ArrivalGeneration = ArrivalGeneration > 0 ? ArrivalGeneration : Generation,
            InSync = false,
            AwaitingMs = 0,
            HomeFrom = 0,
        };

    /// <summary>
    /// Whether the copy needs a lease to run (invariant 7). A follower does not: it accepts no writes, so a duplicate is
    /// harmless.
    /// </summary>
    public bool IsLeased => Spec.IsLeased && Role != InstanceRole.Follower;

    /// <summary>Whether the instance should run. A stopped instance keeps its home.</summary>
    public required bool Wanted { get; init; }

    /// <summary>True once the home has been created. From then on, a missing marker means lost data (invariant 11).</summary>
    public required bool HomeMade { get; init; }

    /// <summary>
    /// The job that moved the home to this node, or 0 if it was created here. Data with a lower job number is an older copy.
    /// </summary>
    public long HomeJob { get; init; }

    /// <summary>
    /// Data from before this generation comes from an outdated disk, and the instance must not start on it (M14). 0 if there is
    /// no such data or the instance has run since.
    /// </summary>
    public long HomeFrom { get; init; }

    /// <summary>The standby node, or null. It is never the home node.</summary>
    public NodeId? Standby { get; init; }

    public RollbackData Rollback { get; init; } = RollbackData.None;

    public DataHistory History { get; init; } = DataHistory.None;

    /// <summary>Increased to request a restart. The agent restarts an instance that was started with a lower value.</summary>
    public required long Restart { get; init; }

    /// <summary>
    /// True if the restart was requested because variables or files changed. Parts that read none of them keep running.
    /// </summary>
    public bool RestartsChanged { get; init; }

    /// <summary>Returns true if the component's rolling restart has not reached this instance yet.</summary>
    public bool IsRestartPending(Component component) =>
        Wanted && Math.Max(Restart, ArrivalGeneration > 0 ? ArrivalGeneration : Generation) < component.RestartFrom;

    /// <summary>Cluster time at which the current version was assigned, or 0 if no policy needs it.</summary>
    public long VersionAssignedMs { get; init; }

    /// <summary>The run version to verify on this instance, or 0.</summary>
    public long Verify { get; init; }

    /// <summary>The run version whose <c>release</c> hook runs on this instance before that version starts, or 0.</summary>
    public long Release { get; init; }

    /// <summary>
    /// Cluster time up to which the schedule has been processed. The next run is the first one after this time. During a run it
    /// is the start time. 0 if there is no schedule.
    /// </summary>
    public long ScheduleCheckedMs { get; init; }

    /// <summary>The most recent scheduled runs, newest last.</summary>
    public IReadOnlyList<PastRun> Runs { get; init; } = [];

    /// <summary>Port numbers by name, both fixed and assigned by the cluster.</summary>
    public required IReadOnlyDictionary<string, int> Ports { get; init; }

    /// <summary>Why the instance was placed on this node.</summary>
    public required string Reason { get; init; }

    /// <summary>Index of the command that last changed the assignment. A decision based on an older index is rejected.</summary>
    public required LogIndex Changed { get; init; }
}
