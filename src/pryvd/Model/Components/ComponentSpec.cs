using System.Globalization;

namespace Pryvd.Model.Components;

/// <summary>What should run, as its component file says, with every default filled in. Immutable; compared by its canonical JSON.</summary>
public sealed record ComponentSpec
{
    public const int MaxCount = 1_000;
    public const int MaxReplicas = 5;

    /// <summary>As <see cref="Names.IsName"/>.</summary>
    public required string Name { get; init; }

    /// <summary>How many instances; ordinals run from 0. Of a part: how many programs there are of it in each instance.</summary>
    public required int Count { get; init; }

    /// <summary>One instance on each node that suits it, also on those that come later. <see cref="Count"/> is 0 then.</summary>
    public bool OnEachNode { get; init; }

    /// <summary>When instances run that do not run all the time; null for those that do.</summary>
    public ScheduleSpec? Schedule { get; init; }

    /// <summary>How many copies each instance has, on different nodes: a primary and followers.</summary>
    public int Replicas { get; init; } = 1;

    public Driver Driver { get; init; } = Driver.Process;

    /// <summary>What is fetched and unpacked before the first step; null for a plain command of the machine.</summary>
    public ArtifactRef? Artifact { get; init; }

    /// <summary>Null for anything else than a container.</summary>
    public ImageSpec? Image { get; init; }

    /// <summary>Program and arguments. <c>${NAME}</c> stands for a variable of the instance's environment. A relative program lies in the artifact. May be empty for a container, whose image has one.</summary>
    public required IReadOnlyList<string> Command { get; init; }

    /// <summary>Commands that run once for each version on each node, in this order, in the unpacked artifact.</summary>
    public IReadOnlyList<PrepareStep> Prepare { get; init; } = [];

    /// <summary>In the order of their names; values may hold <c>${NAME}</c> of what the cluster gives.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; init; } = new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>Files that each instance finds in <see cref="InstanceVariables.Files"/>.</summary>
    public IReadOnlyList<FileSpec> Files { get; init; } = [];

    public IReadOnlyList<PortSpec> Ports { get; init; } = [];

    public IReadOnlyList<CheckSpec> Checks { get; init; } = [];

    public Resources Resources { get; init; } = Resources.None;

    public ResourceLimits Limits { get; init; } = ResourceLimits.None;

    /// <summary>All must hold for a node to be taken.</summary>
    public IReadOnlyList<TagConstraint> Constraints { get; init; } = [];

    /// <summary>Failure domains, the wider first: <c>datacenter</c>, <c>group</c> or the key of a tag. Nodes are always the last.</summary>
    public IReadOnlyList<string> Spread { get; init; } = ["datacenter"];

    /// <summary>What an instance and all copies of its data do not leave: <c>datacenter</c>, <c>group</c> or the key of a tag; empty for nothing (<see cref="Stays"/>).</summary>
    public string StaysIn { get; init; } = "";

    public HomePolicy Home { get; init; } = HomePolicy.Wait;

    /// <summary>Never two at once, not even for a moment: held on a lease when another node may be given it.</summary>
    public bool Exclusive { get; init; } = true;

    public RestartPolicy Restart { get; init; } = RestartPolicy.Default;

    public StopPolicy Stop { get; init; } = StopPolicy.Default;

    /// <summary>User that it runs as; null for the daemon's own.</summary>
    public string? User { get; init; }

    /// <summary>What it may do although that user is not root, by the names of <see cref="Components.Capabilities"/>.</summary>
    public IReadOnlyList<string> Capabilities { get; init; } = [];

    /// <summary>The same with the group, where a container has one: USER:GROUP.</summary>
    public string? UserAndGroup => Image?.Group is { } group ? $"{User}:{group}" : User;

    /// <summary>The higher is placed and re-placed first; 0 to 100.</summary>
    public int Priority { get; init; } = 50;

    /// <summary>What the cluster routes to it.</summary>
    public IReadOnlyList<RouteSpec> Routes { get; init; } = [];

    /// <summary>Name of the file in its data folder into which it writes a JSON line for each request; empty for none.</summary>
    public string Traffic { get; init; } = "";

    /// <summary>What the file says of updates; null when it says nothing.</summary>
    public UpdatePolicy? Update { get; init; }

    /// <summary>How a new version takes the place of the one before.</summary>
    public UpdatePolicy Updating => Update ?? UpdatePolicy.Default;

    public LogPolicy Logs { get; init; } = LogPolicy.Default;

    /// <summary>By their names (<see cref="HookNames"/>), in that order.</summary>
    public IReadOnlyDictionary<string, HookSpec> Hooks { get; init; } = new SortedDictionary<string, HookSpec>(StringComparer.Ordinal);

    /// <summary>
    /// The programs that make up an instance, where they are several: each is a spec that says how it runs, under the name by which the others find it. They are
    /// on one node, in one home, and are moved, saved and updated together.
    /// </summary>
    public IReadOnlyList<ComponentSpec> Parts { get; init; } = [];

    /// <summary>Of a part: how far others must be before it starts, by their names.</summary>
    public IReadOnlyDictionary<string, PartStage> After { get; init; } = new SortedDictionary<string, PartStage>(StringComparer.Ordinal);

    /// <summary>Of a part that is a container: empty for the network of its instance, else <see cref="PartNetwork"/> or the name of the part whose network it uses.</summary>
    public string Network { get; init; } = "";

    /// <summary>Of a part that is a container: its address in the network of the instance and the length of that network's prefix, such as 172.20.0.5/24; empty for one that its node gives.</summary>
    public string Address { get; init; } = "";

    /// <summary>Of a part that is a container: other names under which the parts find it.</summary>
    public IReadOnlyList<string> Names { get; init; } = [];

    /// <summary>What a container gets of its engine beside the usual, by the names of <see cref="ContainerSettings"/>.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Container { get; init; } = new SortedDictionary<string, IReadOnlyList<string>>(StringComparer.Ordinal);

    /// <summary>What a unit gets of systemd beside the usual, by the names of <see cref="SystemdSettings"/>.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Unit { get; init; } = new SortedDictionary<string, IReadOnlyList<string>>(StringComparer.Ordinal);

    /// <summary>Of what runs once: it runs again after each start of its machine.</summary>
    public bool EachBoot { get; init; }

    /// <summary>Of a part: names of folders in the home, by their paths in the container. A program has one, under the empty path. Parts that name the same folder share it.</summary>
    public IReadOnlyDictionary<string, string> Folders { get; init; } = new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>What says how something runs: the parts, or the spec itself.</summary>
    public IReadOnlyList<ComponentSpec> Programs => Parts.Count > 0 ? Parts : [this];

    /// <summary>
    /// The programs of the parts, by their names. Where a part has several, the first is called like it, and has its ports, hooks and other names; the next ones are called
    /// <c>worker-2</c> and <c>worker-3</c>, and come last, so that the others keep their addresses.
    /// </summary>
    public IEnumerable<(string Name, ComponentSpec Part)> PartPrograms => Parts.Select(part => (part.Name, part))
        .Concat(Parts.SelectMany(part => Enumerable.Range(2, Math.Max(0, part.Count - 1)).Select(number => (NameOfCopy(part.Name, number), part))));

    /// <param name="number">From 2 on.</param>
    public static string NameOfCopy(string part, int number) => string.Create(CultureInfo.InvariantCulture, $"{part}-{number}");

    /// <summary>All content that a node needs.</summary>
    public IEnumerable<ArtifactRef> Artifacts => Programs.Select(program => program.Artifact).OfType<ArtifactRef>();

    /// <summary>How long a stop may take: a part waits for those that need it.</summary>
    public int LongestStopMs => (int)Math.Min(int.MaxValue, Programs.Sum(program => (long)program.Stop.GraceMs));

    /// <summary>How often its standbys are brought up to date; 0 for none, null where its file does not say it (<see cref="Standbys"/>).</summary>
    public int? StandbyMs { get; init; }

    /// <summary>Whether backups of everything have its data.</summary>
    public bool Backup { get; init; } = true;

    public bool IsReplicated => Replicas > 1;

    /// <summary>All copies of all instances.</summary>
    public int Copies => Count * Replicas;

    /// <summary>
    /// Whether its instances are held on a lease (invariant 7): exclusive, and another node may take over. Of an instance with replicas only the primary is
    /// (<see cref="Assignment.IsLeased"/>).
    /// </summary>
    public bool IsLeased => Exclusive && (MayRunElsewhere || IsReplicated || Home == HomePolicy.Standby);

    /// <summary>Whether another node may be given an instance, which then begins there without data.</summary>
    public bool MayRunElsewhere => Home == HomePolicy.Anywhere && !OnEachNode;

    /// <summary>Whether its health is more than that its process lives.</summary>
    public bool IsProbed => Programs.Any(program => program.Checks.Any(check => check.Kind != CheckKind.Process));

    /// <summary>Whether an instance owns a data folder whose loss must be noticed (invariant 11).</summary>
    public bool KeepsData => Home != HomePolicy.Anywhere;

    /// <summary>Whether it is one of the copies that the spec asks for.</summary>
    public bool Has(InstanceId instance) => instance.Ordinal >= 0 && instance.Ordinal < (OnEachNode ? MaxCount : Count) && instance.Copy < Replicas;

    /// <summary>All copies of all instances, in their order. Which there are of a component on each node, the nodes say.</summary>
    public IEnumerable<InstanceId> Instances() =>
        from ordinal in Enumerable.Range(0, Count)
        from copy in Enumerable.Range(0, Replicas)
        select new InstanceId(Name, ordinal, copy);
}

/// <summary>A command by which a component takes part in what is done with its data.</summary>
/// <param name="TimeoutMs">It is killed after this, and has failed.</param>
public sealed record HookSpec(IReadOnlyList<string> Command, int TimeoutMs)
{
    public const int DefaultTimeoutMs = 60 * SpecLimits.SecondMs;

    /// <summary>The part that runs it; empty where there are no parts.</summary>
    public string Part { get; init; } = "";
}
