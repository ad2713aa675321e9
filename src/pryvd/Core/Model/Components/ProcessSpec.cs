namespace Pryvd.Model.Components;

/// <summary>
/// The settings with which one process runs. They belong to a <see cref="PartSpec"/>, or to a <see cref="ComponentSpec"/> that has no
/// parts.
/// </summary>
public abstract record ProcessSpec
{
    /// <summary>The name of the component or part. Must satisfy <see cref="Names.IsName"/>.</summary>
    public required string Name { get; init; }

    public Driver Driver { get; init; } = Driver.Process;

    /// <summary>
    /// The artifact to download and unpack before any of the component's commands run, or null if the program is installed on the
    /// machine.
    /// </summary>
    public ArtifactRef? Artifact { get; init; }

    /// <summary>The container image, or null if the component is not a container.</summary>
    public ImageSpec? Image { get; init; }

    /// <summary>
    /// Executable and arguments. <c>${NAME}</c> expands to a variable of the instance's environment. A relative executable path
    /// is resolved in the artifact. May be empty for a container, whose image has a command.
    /// </summary>
    public required IReadOnlyList<string> Command { get; init; }

    /// <summary>
    /// Setup commands that run in order in the folder of the unpacked artifact. They run once per component version on each node.
    /// </summary>
    public IReadOnlyList<PrepareStep> Prepare { get; init; } = [];

    /// <summary>
    /// Environment variables, sorted by name. Values may reference variables provided by the cluster as <c>${NAME}</c>.
    /// </summary>
    public IReadOnlyDictionary<string, string> Environment { get; init; } =
        new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>Files rendered for each instance into the folder <see cref="InstanceVariables.Files"/>.</summary>
    public IReadOnlyList<FileSpec> Files { get; init; } = [];

    /// <summary>Folders and files that are uploaded with the component and mounted into its container.</summary>
    public IReadOnlyList<BundleSpec> Bundles { get; init; } = [];

    public IReadOnlyList<CheckSpec> Checks { get; init; } = [];

    public Resources Resources { get; init; } = Resources.None;

    public ResourceLimits Limits { get; init; } = ResourceLimits.None;

    public RestartPolicy Restart { get; init; } = RestartPolicy.Default;

    public StopPolicy Stop { get; init; } = StopPolicy.Default;

    /// <summary>The commands that run in the container, in order, after each start.</summary>
    public IReadOnlyList<LifecycleCommand> PostStart { get; init; } = [];

    /// <summary>The commands that run in the container, in order, before it gets the stop signal.</summary>
    public IReadOnlyList<LifecycleCommand> PreStop { get; init; } = [];

    /// <summary>The user to run as, or null for the daemon's user.</summary>
    public string? User { get; init; }

    /// <summary>Linux capabilities granted to a non-root user, named as in <see cref="Components.Capabilities"/>.</summary>
    public IReadOnlyList<string> Capabilities { get; init; } = [];

    /// <summary>The Unix user to run as, or USER:GROUP for a container that specifies a group.</summary>
    public string? UserAndGroup => Image?.Group is { } group ? $"{User}:{group}" : User;

    public UpdateOrder UpdateOrder { get; init; }

    /// <summary>
    /// Whether an update first starts a temporary process of the new version, which serves requests while the old process is
    /// replaced (<see cref="StandIns"/>).
    /// </summary>
    public bool StartsFirst => UpdateOrder == UpdateOrder.StartFirst;

    public LogPolicy Logs { get; init; } = LogPolicy.Default;

    /// <summary>The services that this service waits for before it starts, each with the stage that it must reach.</summary>
    public IReadOnlyDictionary<string, PartStage> After { get; init; } =
        new SortedDictionary<string, PartStage>(StringComparer.Ordinal);

    /// <summary>
    /// The network of this service's container: a <see cref="PartNetwork"/> constant, or the name of another service whose
    /// network it shares. Empty for the instance's own network.
    /// </summary>
    public string Network { get; init; } = "";

    /// <summary>
    /// The IP address of a service's container in the instance's network, such as 172.20.0.5/24. If empty, the node assigns one.
    /// </summary>
    public string Address { get; init; } = "";

    /// <summary>The largest MTU of the instance's network, or 0 to leave it to the node.</summary>
    public int Mtu { get; init; }

    /// <summary>Extra host names by which the instance's other services can reach this container.</summary>
    public IReadOnlyList<string> Names { get; init; } = [];

    /// <summary>
    /// Names of networks that are shared between components. Containers can resolve the service (part) names of other components
    /// that list the same network.
    /// </summary>
    public IReadOnlyList<string> Networks { get; init; } = [];

    /// <summary>Whether only the containers that share one of its networks may connect to this container, as in compose.</summary>
    public bool IsIsolated { get; init; }

    /// <summary>The networks that lead nowhere else. An isolated container that has no other one reaches only their members.</summary>
    public IReadOnlyList<string> InternalNetworks { get; init; } = [];

    /// <summary>
    /// Namespaces whose containers may connect to this process, and projects as <c>project/NAME</c>. A namespace may end with
    /// <c>*</c>.
    /// </summary>
    public IReadOnlyList<string> AllowFrom { get; init; } = [];

    /// <summary>
    /// The number of nodes on which this program of a component runs, including the node that runs the instance itself.
    /// </summary>
    public int Nodes { get; init; } = 1;

    /// <summary>Additional container engine options, named as in <see cref="ContainerSettings"/>.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Container { get; init; } =
        new SortedDictionary<string, IReadOnlyList<string>>(StringComparer.Ordinal);

    /// <summary>For a run-once program: if true, it runs again after every boot of its machine.</summary>
    public bool EachBoot { get; init; }

    /// <summary>Whether the files in the volumes that the image declares may differ between nodes and get lost.</summary>
    public bool HasDisposableVolumes { get; init; }

    /// <summary>
    /// Maps each data path in a service's container to a subfolder of the instance's data folder. A service without a container
    /// has one entry with an empty key. Services that name the same subfolder share it.
    /// </summary>
    public IReadOnlyDictionary<string, string> Folders { get; init; } =
        new SortedDictionary<string, string>(StringComparer.Ordinal);

    public WithoutFollower WithoutFollower { get; init; }

    /// <summary>Whether a maintenance window deploys the newer image of this container's tag.</summary>
    public bool UpdatesAutomatically { get; init; }

    /// <summary>Whether this database sends its log to the backup repository even without replicas.</summary>
    public bool Archives { get; init; }

    /// <summary>Whether this part may start with empty volumes on another node.</summary>
    public bool IsCache { get; init; }

    /// <summary>The major version of a PostgreSQL image whose name does not tell it, or 0.</summary>
    public int PostgresMajor { get; init; }
}
