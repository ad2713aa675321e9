using Pryvd.Model.Components;

namespace Pryvd.Agent.Drivers;

/// <summary>Everything that a driver needs to start an instance's process.</summary>
public sealed record StartRequest
{
    public required InstanceId Instance { get; init; }

    /// <summary>The generation (fencing token) with which the instance was assigned to this node.</summary>
    public required long Generation { get; init; }

    /// <summary>Sequence number of this process start on the node, higher than all earlier numbers.</summary>
    public required long Run { get; init; }

    /// <summary>The latest component version that needed a restart (<see cref="Assignment.RunVersion"/>).</summary>
    public required long SpecVersion { get; init; }

    /// <summary>The value of <see cref="Assignment.Restart"/> when this process was started.</summary>
    public required long Restart { get; init; }

    public required Driver Driver { get; init; }

    /// <summary>Container settings. Null if the instance does not run in a container.</summary>
    public ContainerRequest? Container { get; init; }

    /// <summary>
    /// Absolute path of the executable and its arguments, with all variables replaced. Empty to use the image's command.
    /// </summary>
    public required IReadOnlyList<string> Command { get; init; }

    /// <summary>The complete set of environment variables.</summary>
    public required IReadOnlyDictionary<string, string> Environment { get; init; }

    public required string WorkingDirectory { get; init; }

    /// <summary>The Unix user to run as, or null for the daemon's own user.</summary>
    public required string? User { get; init; }

    /// <summary>Additional Linux capabilities for the process.</summary>
    public IReadOnlyList<string> Capabilities { get; init; } = [];

    /// <summary>Additional settings for the systemd unit, each as a NAME=VALUE line of the unit file.</summary>
    public IReadOnlyList<string> Unit { get; init; } = [];

    /// <summary>Ports that the cluster assigned automatically. No other process may be listening on them.</summary>
    public IReadOnlyList<int> AutoPorts { get; init; } = [];

    /// <summary>
    /// The node ports that the driver forwards to the program. Used only for a cloned component that is isolated from the
    /// network.
    /// </summary>
    public IReadOnlyList<PublishedPort> ForwardedPorts { get; init; } = [];

    public required StopPolicy Stop { get; init; }

    public required ResourceLimits Limits { get; init; }

    /// <summary>
    /// The log folder, which contains current.log and the rotated files. Output of systemd units goes to the journal instead.
    /// </summary>
    public required string LogFolder { get; init; }

    public required LogPolicy Logs { get; init; }

    /// <summary>The lease expiry in milliseconds on CLOCK_BOOTTIME, or null if the instance has no lease.</summary>
    public required long? LeaseEndBootMs { get; init; }
}

/// <summary>The container settings in a request to start an instance.</summary>
/// <param name="Version">The folder in which the component version is unpacked on this node.</param>
/// <param name="Home">The instance's data folder.</param>
/// <param name="Data">The paths in the container whose contents are stored in the instance's data folder.</param>
/// <param name="Files">Folder of the rendered files, mounted at the same path in the container. Null if there are none.</param>
public sealed record ContainerRequest(string Version, string Home, IReadOnlyList<string> Data, string? Files = null)
{
    /// <summary>
    /// The subfolder of the instance's data folder that stores this container's data. Empty if the data folder itself is used.
    /// </summary>
    public string PartFolder { get; init; } = "";

    /// <summary>If set, the container may start while the same part runs in the other slot.</summary>
    public ContainerSlot Slot { get; init; }

    /// <summary>
    /// If not empty, the container outlives its run, with its own files. A later run starts it again if this value and the settings
    /// are the same.
    /// </summary>
    public string Keep { get; init; } = "";

    /// <summary>Whether a kept container is also replaced if its hosts entries are outdated.</summary>
    public bool NeedsCurrentHosts { get; init; }

    /// <summary>A second log, which receives the output until the container in the other slot has ended.</summary>
    public string OverlapLogFolder { get; init; } = "";

    /// <summary>Names of the folders that an instance's containers can share, keyed by the path in the container.</summary>
    public IReadOnlyDictionary<string, string> Folders { get; init; } = new Dictionary<string, string>();

    /// <summary>The folder in which each of the instance's cache volumes has a subfolder.</summary>
    public string Caches { get; init; } = "";

    /// <summary>Rendered files that are mounted at their own paths in the container.</summary>
    public IReadOnlyList<ContainerMount> FileMounts { get; init; } = [];

    /// <summary>
    /// Names of files that the container may modify. Each file is stored in the instance's data folder and initialized from
    /// <see cref="Files"/>.
    /// </summary>
    public IReadOnlyList<string> WritableFiles { get; init; } = [];

    /// <summary>Path of the stored image, or empty if unknown.</summary>
    public string ImageArchive { get; init; } = "";

    /// <summary>The file bundles for the container. They are unpacked in the folder of the component version.</summary>
    public IReadOnlyList<BundleSpec> Bundles { get; init; } = [];

    /// <summary>The assignment of the part that starts, or null if the component has no parts.</summary>
    internal Assignment? Part { get; init; }

    /// <summary>The history of the content of each named folder, by its name. It is set just before the container starts.</summary>
    internal IReadOnlyDictionary<string, DeployedContent> Contents { get; init; } = new Dictionary<string, DeployedContent>();

    /// <summary>The container's network, or null to use the node's network.</summary>
    public ContainerNetwork? Network { get; init; }

    /// <summary>Additional engine settings, keyed by the names in <see cref="ContainerSettings"/>.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Settings { get; init; } =
        new Dictionary<string, IReadOnlyList<string>>();

    /// <summary>Maps a container path to the corresponding path in the instance's data folder.</summary>
    public string HomePathOf(string target) => Folders.TryGetValue(target, out var name) ? $"/{name}" : PartFolder + target;

    /// <summary>
    /// Path of the container engine's socket. This property and the properties below it are set just before the container starts.
    /// </summary>
    public string Engine { get; init; } = "";

    /// <summary>Id of the image in the engine.</summary>
    public string Image { get; init; } = "";

    public IReadOnlyList<ContainerMount> Mounts { get; init; } = [];
}

/// <summary>A bind mount of a container.</summary>
/// <param name="Source">Path on the host.</param>
/// <param name="Target">Path in the container.</param>
public sealed record ContainerMount(string Source, string Target, bool IsReadOnly = false);

/// <summary>The network settings of one container of an instance with several services.</summary>
/// <param name="Mode">
/// Empty for the instance's shared network, <see cref="PartNetwork.None"/> for no network, or the name of another container whose
/// network is shared.
/// </param>
/// <param name="Containers">
/// The names of the containers that have an address in the instance's shared network, in a stable order.
/// </param>
/// <param name="HostParts">The names of the instance's services that use the node's network.</param>
/// <param name="Ports">Ports published on the node.</param>
public sealed record ContainerNetwork(
    string Mode,
    IReadOnlyList<string> Containers,
    IReadOnlyList<string> HostParts,
    IReadOnlyList<PublishedPort> Ports
)
{
    /// <summary>
    /// The address at which containers reach programs on the host. If empty, the node's address in the containers' network is
    /// used.
    /// </summary>
    public string Node { get; init; } = "";

    /// <summary>Maps each network alias to the name of its service.</summary>
    public IReadOnlyDictionary<string, string> Names { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// Fixed IP addresses, keyed by the name of the program (part). The addresses must lie within <see cref="Range"/>.
    /// </summary>
    public IReadOnlyDictionary<string, string> Addresses { get; init; } = new Dictionary<string, string>();

    public string Range { get; init; } = "";

    /// <inheritdoc cref="ProcessSpec.Mtu"/>
    public int Mtu { get; init; }

    /// <summary>Whether the instance has an internal service, so that the firewall must know the name of a new bridge.</summary>
    internal bool HasInternal { get; init; }

    /// <summary>The node's StatsD port, to which the guard relays the container's metrics, or 0.</summary>
    internal int StatsdPort { get; init; }

    /// <summary>Maps each additional container of another part to that part, whose names also lead to it.</summary>
    public IReadOnlyDictionary<string, string> Copies { get; init; } = new Dictionary<string, string>();
}

/// <summary>A container port that is published on the node.</summary>
/// <param name="Node">Port number on the node.</param>
/// <param name="Inside">Port number in the container.</param>
/// <param name="Host">Node address to bind to, or empty for all.</param>
public sealed record PublishedPort(int Node, int Inside, string Host, PortProtocol Protocol);

/// <summary>The state of one process of an instance, as the process driver reports it.</summary>
/// <param name="Pid">The process id, or 0 if unknown.</param>
/// <param name="End">Null while the process is running.</param>
public sealed record DriverInstance(
    InstanceId Instance,
    long Generation,
    long Run,
    long SpecVersion,
    long Restart,
    int Pid,
    long StartedBootMs,
    long? LeaseEndBootMs,
    RunEnd? End
)
{
    /// <summary>
    /// How the process is stopped if its supervisor stops it without a request from the daemon. Null if unknown.
    /// </summary>
    public StopPolicy? Stop { get; init; }

    /// <summary>Whether the container engine has yet to start the container.</summary>
    public bool IsStarting { get; init; }

    /// <summary>The error that keeps a container from starting or stopping, or empty.</summary>
    public string Error { get; init; } = "";

    /// <summary>
    /// The time until which the process was or is frozen and cannot respond, on CLOCK_BOOTTIME (see
    /// <c>IDriver.FreezeAsync</c>). During a freeze, this is the latest possible end. 0 if the process was never frozen.
    /// </summary>
    public long FrozenUntilBootMs { get; init; }

    /// <summary>Whether the container's process has exited. The container engine reports the exit status later.</summary>
    public bool HasProcessExited { get; init; }

    public bool IsContainer { get; init; }

    /// <summary>The path at which a gate reads the end of a container's lease, or null.</summary>
    internal string? LeaseCell { get; init; }

    /// <summary>The last time for which the container went on behind a closed gate without a lease, or null.</summary>
    internal (long FromBootMs, long UntilBootMs)? Lapse { get; init; }

    public ContainerSlot Slot { get; init; }

    /// <summary>The <see cref="ContainerRequest.Keep"/> of a container that the driver keeps, or empty.</summary>
    public string Kept { get; init; } = "";

    /// <summary>The container's address in its instance's network. Empty without one, and from a guard of 0.10.</summary>
    public string Address { get; init; } = "";
}

/// <summary>Describes how a process ended.</summary>
/// <param name="ExitCode">Null if the process was killed by a signal or the code is unknown.</param>
/// <param name="Signal">The signal that killed the process, or 0.</param>
/// <param name="Reason">Why the process could not be started.</param>
public sealed record RunEnd(RunEndCause Cause, int? ExitCode, int Signal, long EndedBootMs, string Reason = "");

public enum RunEndCause
{
    /// <summary>The process exited without being asked to.</summary>
    Exited,

    /// <summary>The process exited after a stop request.</summary>
    Stopped,

    /// <summary>The process was killed because its lease expired.</summary>
    Fenced,
    OutOfMemory,

    /// <summary>The exit status is unknown, because the supervising process died before or with this one.</summary>
    Lost,

    /// <summary>The container could not be started.</summary>
    NotStarted,
}

/// <summary>A call to the process driver failed. The exception message states the cause and how to fix it.</summary>
public sealed class DriverException(string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>Whether the container engine did not respond. The instance itself may still be healthy.</summary>
    public bool IsEngineUnresponsive { get; init; }

    /// <summary>
    /// Whether a retry may succeed soon, for example because another operation has only paused the instance briefly.
    /// </summary>
    public bool IsBusy { get; init; }
}
