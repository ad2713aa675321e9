using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Components;

/// <summary>
/// The contents of a component file, with all defaults filled in. Immutable, and compared by its canonical JSON.
/// </summary>
public sealed record ComponentSpec : ProcessSpec
{
    public const int MaxCount = 1_000;
    public const int MaxReplicas = 5;

    public ComponentSpec() { }

    [SetsRequiredMembers]
    internal ComponentSpec(PartSpec part)
        : base(part)
    {
        Count = part.Count;
        Replicas = part.Replicas;
        Schedule = part.Schedule;
    }

    /// <summary>Number of instances, which are numbered from 0.</summary>
    public required int Count { get; init; }

    /// <summary>
    /// If true, every eligible node gets one instance, including nodes that join later. <see cref="Count"/> is then 0.
    /// </summary>
    public bool OnEachNode { get; init; }

    /// <summary>The schedule on which instances run, or null if they run continuously.</summary>
    public ScheduleSpec? Schedule { get; init; }

    /// <summary>Number of replicas of each instance, on different nodes: one primary and its followers.</summary>
    public int Replicas { get; init; } = 1;

    public IReadOnlyList<PortSpec> Ports { get; init; } = [];

    /// <summary>A node is eligible only if it satisfies all constraints.</summary>
    public IReadOnlyList<TagConstraint> Constraints { get; init; } = [];

    /// <summary>
    /// The failure domains across which instances are spread, widest first: <c>datacenter</c>, <c>group</c> or a tag key. Within
    /// the narrowest domain, instances are spread across nodes.
    /// </summary>
    public IReadOnlyList<string> Spread { get; init; } = ["datacenter"];

    /// <summary>
    /// Keeps an instance and all copies of its data on nodes that share one <c>datacenter</c>, <c>group</c> or tag value. Empty
    /// for no restriction. See <see cref="DataResidency"/>.
    /// </summary>
    public string StaysIn { get; init; } = "";

    public HomePolicy Home { get; init; } = HomePolicy.Wait;

    /// <summary>
    /// If true, the instance never runs on two nodes at once, even briefly. An exclusive instance that can fail over needs a
    /// lease.
    /// </summary>
    public bool Exclusive { get; init; } = true;

    /// <summary>From 0 to 100. Components with a higher priority are placed and failed over first.</summary>
    public int Priority { get; init; } = 50;

    /// <summary>The host names and paths whose requests are routed to this component.</summary>
    public IReadOnlyList<RouteSpec> Routes { get; init; } = [];

    /// <summary>Name of the file in the data folder to which the instance writes one JSON line per request, or empty.</summary>
    public string Traffic { get; init; } = "";

    /// <summary>The update policy that the component file specifies, or null if it specifies none.</summary>
    public UpdatePolicy? Update { get; init; }

    /// <summary>The update policy in the file, or the default policy.</summary>
    public UpdatePolicy EffectiveUpdatePolicy => Update ?? UpdatePolicy.Default;

    /// <summary>Hooks by name (<see cref="HookNames"/>), sorted by name.</summary>
    public IReadOnlyDictionary<string, HookSpec> Hooks { get; init; } =
        new SortedDictionary<string, HookSpec>(StringComparer.Ordinal);

    /// <summary>
    /// The services that make up an instance, if there are several. Each has its own spec and is reachable by name from the
    /// others. They share one node and one data folder, and are moved, backed up and updated together.
    /// </summary>
    public IReadOnlyList<PartSpec> Parts { get; init; } = [];

    /// <summary>
    /// If this component was generated to run one program of another component on additional nodes, the name of that other
    /// component (see <see cref="SpreadParts"/>). Otherwise empty.
    /// </summary>
    public string Owner { get; init; } = "";

    /// <summary>Additional systemd unit options, named as in <see cref="SystemdSettings"/>.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Unit { get; init; } =
        new SortedDictionary<string, IReadOnlyList<string>>(StringComparer.Ordinal);

    /// <summary>One spec per service of the component, or just this spec if the component is a single program.</summary>
    public IReadOnlyList<ProcessSpec> ProcessSpecs => Parts.Count > 0 ? Parts : [this];

    /// <summary>
    /// All processes of the component's programs (parts), with their names. The first process of a program gets its name, ports,
    /// hooks and aliases. Further processes are named like <c>worker-2</c>. They are listed last, so that adding one does not
    /// change the addresses of the others.
    /// </summary>
    public IEnumerable<(string Name, PartSpec Part)> PartProcesses =>
        Parts
            .Select(part => (part.Name, part))
            .Concat(
                Parts.SelectMany(part =>
                    Enumerable.Range(2, Math.Max(0, part.Count - 1)).Select(number => (NameOfCopy(part.Name, number), part))
                )
            );

    /// <summary>Returns the name of an additional process of a service, such as <c>worker-2</c>.</summary>
    /// <param name="number">The number to append to the name; 2 or higher.</param>
    public static string NameOfCopy(string part, int number) => string.Create(CultureInfo.InvariantCulture, $"{part}-{number}");

    /// <summary>All artifacts that a node needs to run the component.</summary>
    public IEnumerable<ArtifactRef> Artifacts =>
        ProcessSpecs
            .SelectMany(process => process.Bundles.SelectMany(bundle => bundle.Artifacts).Prepend(process.Artifact))
            .OfType<ArtifactRef>()
            .Concat(Separate.SelectMany(item => item.Artifacts));

    /// <summary>
    /// The longest time that stopping an instance can take. The grace periods of its services add up, because a service stops
    /// only after those that depend on it.
    /// </summary>
    public int MaxStopMs => (int)Math.Min(int.MaxValue, ProcessSpecs.Sum(process => (long)process.Stop.GraceMs));

    /// <summary>
    /// Interval at which the standby copies of the data are updated (<see cref="Standbys"/>). 0 disables standby copies, and null
    /// means that the component file does not specify an interval.
    /// </summary>
    public int? StandbyMs { get; init; }

    /// <summary>The delay of an automatic failover to the standby, or null to use the cluster's setting.</summary>
    public int? StandbyAfterMs { get; init; }

    /// <summary>How far behind the standby may be and still take over automatically, or null for no limit of its own.</summary>
    public int? StandbyMaxLossMs { get; init; }

    /// <summary>Whether a continuous standby may hold the instance's packets instead of its calls (<see cref="Gates"/>).</summary>
    public bool UsesGate { get; init; } = true;

    /// <summary>The name of the node on which the project starts and to which it returns, or empty.</summary>
    public string PreferredNode { get; init; } = "";

    /// <summary>Whether cluster-wide backups include the component's data.</summary>
    public bool Backup { get; init; } = true;

    /// <summary>Null unless the component is a clone of another one.</summary>
    public CloneSpec? Cloned { get; init; }

    /// <summary>
    /// The parts that have instances of their own, each with its ports and routes (<see cref="SeparateParts"/>).
    /// </summary>
    public IReadOnlyList<ComponentSpec> Separate { get; init; } = [];

    /// <summary>The name of the project that this component belongs to. An applied component has the name of its project.</summary>
    public string ProjectName => Owner.Length > 0 ? Owner : Name;

    public MemberKind Kind =>
        this switch
        {
            { Owner: "" } => MemberKind.Main,
            { KeepsData: true } => MemberKind.Database,
            _ => MemberKind.Spread,
        };

    /// <summary>Whether the project has database members, whose services are missing from <see cref="Parts"/>.</summary>
    public bool HasDatabases => Separate.Count > 0;

    /// <summary>Whether the cluster chooses the followers that a commit waits for (<see cref="CommitQuorum"/>).</summary>
    public bool IsSynchronous => Kind == MemberKind.Database && IsReplicated;

    /// <summary>Whether this is a database whose log is archived once backups are set up.</summary>
    public bool HasLog => Kind == MemberKind.Database && (IsReplicated || Archives);

    public bool IsReplicated => Replicas > 1;

    /// <summary>Total number of replicas across all instances.</summary>
    public int Copies => Count * Replicas;

    /// <summary>
    /// Whether instances need a lease (invariant 7 in promises.md). A lease is needed if an instance must never run on two
    /// nodes at once and can fail over to another node. Among replicas, only the primary needs a lease
    /// (<see cref="Assignment.IsLeased"/>).
    /// </summary>
    public bool IsLeased => Exclusive && (HasNoHome || IsReplicated || Home == HomePolicy.Standby);

    /// <summary>Whether an instance may be reassigned to another node, where it starts without data.</summary>
    public bool MayRunElsewhere => HasNoHome && MachineNeeds.FindTie(this) is null;

    private bool HasNoHome => Home == HomePolicy.Anywhere && !OnEachNode;

    /// <summary>Whether there is a health check beyond the process being alive.</summary>
    public bool IsProbed => ProcessSpecs.Any(process => process.Checks.Any(check => check.Kind != CheckKind.Process));

    /// <summary>
    /// Whether each instance stores persistent data, whose loss must be detected (invariant 11 in docs/contributing/promises.md).
    /// </summary>
    public bool KeepsData => Home != HomePolicy.Anywhere;

    /// <summary>
    /// Whether this is a proxy or the name server on each node, and is excluded from backups. Its data folder holds only a log
    /// and generated files, so a replacement machine starts with an empty folder.
    /// </summary>
    public bool HasNothingToLose => OnEachNode && !Backup && (Traffic.Length > 0 || Name == Networking.PublicZone.Component);

    /// <summary>
    /// Returns true if the id's instance number and replica number are within the counts that the spec defines.
    /// </summary>
    public bool Has(InstanceId instance) =>
        instance.Ordinal >= 0 && instance.Ordinal < (OnEachNode ? MaxCount : Count) && instance.Copy < Replicas;

    /// <summary>
    /// Returns the ids of all replicas of all instances, in order. Empty for a component that runs on every node, because its
    /// instances depend on which nodes exist.
    /// </summary>
    public IEnumerable<InstanceId> Instances() =>
        from ordinal in Enumerable.Range(0, Count)
        from copy in Enumerable.Range(0, Replicas)
        select new InstanceId(Name, ordinal, copy);
}

/// <summary>
/// A hook: a command that the component defines and that pryvd runs during an operation on the component's data.
/// </summary>
/// <param name="TimeoutMs">After this time the hook is killed and counts as failed.</param>
public sealed record HookSpec(IReadOnlyList<string> Command, int TimeoutMs)
{
    public const int DefaultTimeoutMs = 60 * SpecLimits.SecondMs;

    /// <summary>The name of the component's service (part) that runs the hook, or empty if the component has no parts.</summary>
    public string Part { get; init; } = "";
}
