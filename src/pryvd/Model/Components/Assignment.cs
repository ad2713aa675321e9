using Pryv.Consensus;
using Pryvd.Model.Copies;

namespace Pryvd.Model.Components;

/// <summary>The order that an instance belongs to a node: the node's agent carries it out, nobody else does.</summary>
public sealed record Assignment
{
    public required InstanceId Instance { get; init; }

    /// <summary>Of a part: the order of its instance. Null for anything else.</summary>
    public Assignment? Whole { get; init; }

    private readonly InstanceId? _program;

    /// <summary>Whose folders and variables it has: its own, or of a hook that runs beside its program, those of that (<see cref="ReleaseOrder"/>).</summary>
    public InstanceId Program { get => _program ?? Instance; init => _program = value; }

    public bool IsRelease => Program != Instance;

    public required NodeId Node { get; init; }

    /// <summary>
    /// Index of the command that gave it to this node: it only grows, whatever becomes of the instance, so it is the fencing
    /// token (invariant 7), together with the epoch.
    /// </summary>
    public required long Generation { get; init; }

    /// <summary>The generation with which it came to its node, where its role has changed there since; else 0.</summary>
    public long ArrivalGeneration { get; init; }

    /// <summary>What it is among the copies of its instance.</summary>
    public InstanceRole Role { get; init; }

    /// <summary>
    /// Of a follower: it had all that its primary had, and the primary has not gone on without it since. Only such a copy may take over by itself, and while it
    /// cannot be asked, it may know more than any other.
    /// </summary>
    public bool InSync { get; init; }

    /// <summary>When that changed last, in the cluster's time; 0 for a copy that never had all.</summary>
    public long SyncMs { get; init; }

    /// <summary>Of a primary that is over: since when other copies are waited for before one takes over. It counts while nothing newer is known of the primary.</summary>
    public long AwaitingMs { get; init; }

    /// <summary>The spec that it shall run; the last one that was decided for it.</summary>
    public required long SpecVersion { get; init; }

    /// <summary>The version since which that spec runs the same (<see cref="RunPart"/>): a run of it is left alone.</summary>
    public required long RunVersion { get; init; }

    /// <summary>Parts that run the same since an earlier version than <see cref="RunVersion"/>, each with that. An update leaves them alone.</summary>
    public IReadOnlyDictionary<string, long> Unchanged { get; init; } = NoParts;

    /// <summary>That spec; the component may have a newer one by now.</summary>
    public required ComponentSpec Spec { get; init; }

    public static readonly IReadOnlyDictionary<string, long> NoParts = new SortedDictionary<string, long>(StringComparer.Ordinal);

    /// <summary>The version since which the part runs the same.</summary>
    public long RunVersionOf(string part) => Unchanged.GetValueOrDefault(part, RunVersion);

    /// <summary>Whether a run of that generation belongs to this order: a change of role gives a new generation, and what runs may go on.</summary>
    public bool Covers(long generation) => generation == Generation || (ArrivalGeneration > 0 && generation >= ArrivalGeneration && generation < Generation);

    /// <summary>The same copy in another role. A follower may have older data: it takes from its primary what it lacks.</summary>
    public Assignment As(InstanceRole role, long generation) => this with { Role = role, Generation = generation, ArrivalGeneration = ArrivalGeneration > 0 ? ArrivalGeneration : Generation, InSync = false, AwaitingMs = 0, HomeFrom = 0 };

    /// <summary>Whether it is held on a lease (invariant 7). A follower is not: it takes no writes, so two of it do no harm.</summary>
    public bool IsLeased => Spec.IsLeased && Role != InstanceRole.Follower;

    /// <summary>Whether it shall run; a stopped one keeps its home.</summary>
    public required bool Wanted { get; init; }

    /// <summary>The home was made: a missing marker is lost data from now on (invariant 11).</summary>
    public required bool HomeMade { get; init; }

    /// <summary>The job that moved its home to this node; 0 where it was made here. Data with a lower number is an older copy.</summary>
    public long HomeJob { get; init; }

    /// <summary>Data from before this generation is that of an older disk, and nothing starts on it (M14); 0 where there is no such data, or the instance has run since.</summary>
    public long HomeFrom { get; init; }

    /// <summary>The node that keeps its standby; null for none. It is never the home.</summary>
    public NodeId? Standby { get; init; }

    public RollbackData Rollback { get; init; } = RollbackData.None;

    public DataHistory History { get; init; } = DataHistory.None;

    /// <summary>Raised to ask for a restart; the agent restarts when it has started with a lower one.</summary>
    public required long Restart { get; init; }

    /// <summary>Whether that was because variables or files have changed. Then parts that read none of them run on.</summary>
    public bool RestartsChanged { get; init; }

    /// <summary>Whether the restart of its component, one instance after the other, has not come to it yet.</summary>
    public bool IsToRestart(Component component) => Wanted && Math.Max(Restart, ArrivalGeneration > 0 ? ArrivalGeneration : Generation) < component.RestartFrom;

    /// <summary>When it was given its version, in the cluster's time; 0 where no policy counts from it.</summary>
    public long GivenMs { get; init; }

    /// <summary>The run version that is to be verified there; 0 for none.</summary>
    public long Verify { get; init; }

    /// <summary>The run version whose hook <c>release</c> runs there before that version starts; 0 for none.</summary>
    public long Release { get; init; }

    /// <summary>Until when its schedule was seen to, in the cluster's time: the next run is the first one after that. While it runs, when it was started. 0 without a schedule.</summary>
    public long SeenMs { get; init; }

    /// <summary>Its last runs at set times, the newest last.</summary>
    public IReadOnlyList<PastRun> Runs { get; init; } = [];

    /// <summary>Numbers of its ports by name, fixed and given ones.</summary>
    public required IReadOnlyDictionary<string, int> Ports { get; init; }

    /// <summary>Why it is where it is.</summary>
    public required string Reason { get; init; }

    /// <summary>Index of the command that changed it last; a decision made from an older one is refused.</summary>
    public required LogIndex Changed { get; init; }
}
