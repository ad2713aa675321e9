using Pryvd.Model.Components;

namespace Pryvd.Agent.Drivers;

/// <summary>Everything that a driver needs to start one run of an instance.</summary>
public sealed record StartRequest
{
    public required InstanceId Instance { get; init; }

    /// <summary>The generation of the assignment.</summary>
    public required long Generation { get; init; }

    /// <summary>The run number on this node, higher than all earlier ones.</summary>
    public required long Run { get; init; }

    /// <summary>The last version that changed the process (<see cref="Assignment.RunVersion"/>).</summary>
    public required long SpecVersion { get; init; }

    /// <summary>The <see cref="Assignment.Restart"/> that this start satisfies.</summary>
    public required long Restart { get; init; }

    public required Driver Driver { get; init; }

    /// <summary>Null unless the run is a container.</summary>
    public ContainerRequest? Container { get; init; }

    /// <summary>
    /// Absolute path of the executable and its arguments, with all variables replaced. Empty to use the image's command.
    /// </summary>
    public required IReadOnlyList<string> Command { get; init; }

    /// <summary>The whole environment.</summary>
    public required IReadOnlyDictionary<string, string> Environment { get; init; }

    public required string WorkingDirectory { get; init; }

    /// <summary>Null for the daemon's own user.</summary>
    public required string? User { get; init; }

    /// <summary>Additional Linux capabilities for the process.</summary>
    public IReadOnlyList<string> Capabilities { get; init; } = [];

    /// <summary>Additional settings for the systemd unit, each as a NAME=VALUE line of the unit file.</summary>
    public IReadOnlyList<string> Unit { get; init; } = [];

    /// <summary>Ports that the cluster assigned automatically. No other process may be listening on them.</summary>
    public IReadOnlyList<int> AutoPorts { get; init; } = [];

    public required StopPolicy Stop { get; init; }

    public required ResourceLimits Limits { get; init; }

    /// <summary>The folder for output, with current.log and older files. Output of units goes to the journal.</summary>
    public required string LogFolder { get; init; }

    public required LogPolicy Logs { get; init; }

    /// <summary>In milliseconds on CLOCK_BOOTTIME; null without a lease.</summary>
    public required long? LeaseEndBootMs { get; init; }
}

/// <summary>The container-specific part of a start request.</summary>
/// <param name="Version">Folder of the version on this node.</param>
/// <param name="Home">The instance's own folder.</param>
/// <param name="Data">Container paths that are stored in the home.</param>
/// <param name="Files">Folder of the rendered files, mounted at the same path in the container. Null if there are none.</param>
public sealed record ContainerRequest(string Version, string Home, IReadOnlyList<string> Data, string? Files = null)
{
    /// <summary>The subfolder of the home under which container paths are stored. Empty for the home itself.</summary>
    public string PartFolder { get; init; } = "";

    /// <summary>Names of the folders that parts can share, keyed by container path.</summary>
    public IReadOnlyDictionary<string, string> Folders { get; init; } = new Dictionary<string, string>();

    /// <summary>Rendered files that are mounted at their own paths in the container.</summary>
    public IReadOnlyList<ContainerMount> FileMounts { get; init; } = [];

    /// <summary>
    /// Names of files that the container writes. Each is stored in the home and initialized from <see cref="Files"/>.
    /// </summary>
    public IReadOnlyList<string> WritableFiles { get; init; } = [];

    /// <summary>Null to use the node's network.</summary>
    public ContainerNetwork? Network { get; init; }

    /// <summary>Additional engine settings, keyed by the names in <see cref="ContainerSettings"/>.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Settings { get; init; } =
        new Dictionary<string, IReadOnlyList<string>>();

    /// <summary>Maps a container path to its path within the home.</summary>
    public string HomePathOf(string target) => Folders.TryGetValue(target, out var name) ? $"/{name}" : PartFolder + target;

    /// <summary>Path of the engine's socket. This and the following properties are set just before the start.</summary>
    public string Engine { get; init; } = "";

    /// <summary>Id of the image in the engine.</summary>
    public string Image { get; init; } = "";

    public IReadOnlyList<ContainerMount> Mounts { get; init; } = [];
}

/// <summary>A bind mount of a container.</summary>
/// <param name="Source">Path on the host.</param>
/// <param name="Target">Path in the container.</param>
public sealed record ContainerMount(string Source, string Target, bool IsReadOnly = false);

/// <summary>The network of a container that is a part of an instance.</summary>
/// <param name="Mode">Empty for the network that the parts share, <see cref="PartNetwork.None"/>, or the name of the part whose
/// network is used.</param>
/// <param name="Containers">Parts that have an address in the shared network, in a stable order.</param>
/// <param name="HostParts">Parts that use the node's network.</param>
/// <param name="Ports">Ports published on the node.</param>
public sealed record ContainerNetwork(
    string Mode,
    IReadOnlyList<string> Containers,
    IReadOnlyList<string> HostParts,
    IReadOnlyList<PublishedPort> Ports
)
{
    /// <summary>
    /// The address at which containers reach the parts on the host. Empty for the node's address in the shared network.
    /// </summary>
    public string Node { get; init; } = "";

    /// <summary>Maps aliases to part names.</summary>
    public IReadOnlyDictionary<string, string> Names { get; init; } = new Dictionary<string, string>();

    /// <summary>Fixed addresses by part name. They lie in <see cref="Range"/>, which is empty if any range will do.</summary>
    public IReadOnlyDictionary<string, string> Addresses { get; init; } = new Dictionary<string, string>();

    public string Range { get; init; } = "";
}

/// <summary>A container port that is published on the node.</summary>
/// <param name="Node">Port number on the node.</param>
/// <param name="Inside">Port number in the container.</param>
/// <param name="Host">Node address to bind to, or empty for all.</param>
public sealed record PublishedPort(int Node, int Inside, string Host, PortProtocol Protocol);

/// <summary>One run of an instance as the driver knows it.</summary>
/// <param name="Pid">0 when it is not known.</param>
/// <param name="End">Null while it runs.</param>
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
    /// The policy that the driver uses when it has to stop the run on its own. Null if the driver does not know it.
    /// </summary>
    public StopPolicy? Stop { get; init; }

    /// <summary>Whether the run is a container that its engine has not started yet.</summary>
    public bool IsStarting { get; init; }

    /// <summary>The error that keeps a container from starting or stopping, or empty.</summary>
    public string Error { get; init; } = "";

    /// <summary>
    /// Until when the run was frozen (<see cref="IDriver.FreezeAsync"/>), or will be at the latest, on CLOCK_BOOTTIME. 0 if it
    /// never was. A frozen run cannot respond.
    /// </summary>
    public long FrozenUntilBootMs { get; init; }

    /// <summary>Whether the run is a container whose process has exited. The engine reports the exit status later.</summary>
    public bool HasProcessExited { get; init; }
}

/// <summary>How a run ended.</summary>
/// <param name="ExitCode">Null if the run was killed by a signal or the code is unknown.</param>
/// <param name="Signal">0 for none.</param>
/// <param name="Reason">Why the run could not be started.</param>
public sealed record RunEnd(RunEndCause Cause, int? ExitCode, int Signal, long EndedBootMs, string Reason = "");

public enum RunEndCause
{
    /// <summary>The process exited without being asked to.</summary>
    Exited,

    /// <summary>The run was asked to stop.</summary>
    Stopped,

    /// <summary>The run was killed because its lease expired.</summary>
    Fenced,
    OutOfMemory,

    /// <summary>The driver died with the run or before it, so nothing more is known.</summary>
    Lost,

    /// <summary>A container that never ran.</summary>
    NotStarted,
}

/// <summary>A driver call failed. The message gives the cause and the remedy.</summary>
public sealed class DriverException(string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>Whether the container engine did not respond, which says nothing about the instance's health.</summary>
    public bool IsEngineUnresponsive { get; init; }

    /// <summary>Whether a retry may succeed soon, for example after another pause has ended.</summary>
    public bool IsBusy { get; init; }
}
