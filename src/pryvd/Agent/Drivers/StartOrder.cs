using Pryvd.Model.Components;

namespace Pryvd.Agent.Drivers;

/// <summary>Everything that a driver needs to start one run of an instance.</summary>
public sealed record StartOrder
{
    public required InstanceId Instance { get; init; }

    /// <summary>As in the assignment.</summary>
    public required long Generation { get; init; }

    /// <summary>Number of the start on this node, higher than all earlier ones.</summary>
    public required long Run { get; init; }

    /// <summary>The version since which the process is the same (<see cref="Assignment.RunVersion"/>).</summary>
    public required long SpecVersion { get; init; }

    /// <summary>The <see cref="Assignment.Restart"/> that this start obeys.</summary>
    public required long Restart { get; init; }

    public required Driver Driver { get; init; }

    /// <summary>Null for anything else than a container.</summary>
    public ContainerOrder? Container { get; init; }

    /// <summary>Absolute path of the program, then its arguments, with all variables replaced. Empty for the command of an image.</summary>
    public required IReadOnlyList<string> Command { get; init; }

    /// <summary>The whole environment.</summary>
    public required IReadOnlyDictionary<string, string> Environment { get; init; }

    public required string WorkingDirectory { get; init; }

    /// <summary>Null for the daemon's own user.</summary>
    public required string? User { get; init; }

    /// <summary>What that user may do beside the usual.</summary>
    public IReadOnlyList<string> Capabilities { get; init; } = [];

    /// <summary>What its unit gets of systemd beside the usual, each as a line of the unit's file: NAME=VALUE.</summary>
    public IReadOnlyList<string> Unit { get; init; } = [];

    /// <summary>Ports that the cluster chose for it, on which nobody else may listen.</summary>
    public IReadOnlyList<int> GivenPorts { get; init; } = [];

    public required StopPolicy Stop { get; init; }

    public required ResourceLimits Limits { get; init; }

    /// <summary>The folder for output, with current.log and older files. Output of units goes to the journal.</summary>
    public required string LogFolder { get; init; }

    public required LogPolicy Logs { get; init; }

    /// <summary>In milliseconds on CLOCK_BOOTTIME; null without a lease.</summary>
    public required long? LeaseEndBootMs { get; init; }
}

/// <summary>What a container needs beside the rest of its order.</summary>
/// <param name="Version">Folder of the version on this node.</param>
/// <param name="Home">The instance's own folder.</param>
/// <param name="Data">Paths in the container that are kept there.</param>
/// <param name="Files">Folder of its rendered files, which has the same path in the container; null for none.</param>
public sealed record ContainerOrder(string Version, string Home, IReadOnlyList<string> Data, string? Files = null)
{
    /// <summary>Where the data lies in the home, by its path in the container; empty for the home itself.</summary>
    public string Own { get; init; } = "";

    /// <summary>Names of folders that parts may share, by their paths in the container.</summary>
    public IReadOnlyDictionary<string, string> Folders { get; init; } = new Dictionary<string, string>();

    /// <summary>Files that have a place of their own in the container.</summary>
    public IReadOnlyList<ContainerMount> FileMounts { get; init; } = [];

    /// <summary>Files that its program writes: names in the home and in <see cref="Files"/>, where each begins.</summary>
    public IReadOnlyList<string> Written { get; init; } = [];

    /// <summary>Null for the network of the node.</summary>
    public ContainerNetwork? Network { get; init; }

    /// <summary>What it gets of its engine beside the usual, by the names of <see cref="ContainerSettings"/>.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Settings { get; init; } = new Dictionary<string, IReadOnlyList<string>>();

    /// <summary>Where a path of the container is in the home.</summary>
    public string PlaceOf(string target) => Folders.TryGetValue(target, out var name) ? $"/{name}" : Own + target;

    /// <summary>Path of the engine's socket. This and what follows is known just before the start.</summary>
    public string Engine { get; init; } = "";

    /// <summary>Id of the image in that engine.</summary>
    public string Image { get; init; } = "";

    public IReadOnlyList<ContainerMount> Mounts { get; init; } = [];
}

/// <param name="Source">Folder of the machine.</param>
/// <param name="Target">Where the container finds it.</param>
public sealed record ContainerMount(string Source, string Target, bool IsReadOnly = false);

/// <summary>The network of a container that is a part of an instance.</summary>
/// <param name="Of">Empty for the one that the parts share, <see cref="PartNetwork.None"/>, or the part whose network it uses.</param>
/// <param name="Containers">Parts that have an address in the shared network, always in the same order.</param>
/// <param name="Programs">Parts that run on the node itself.</param>
/// <param name="Ports">Which are open on the node.</param>
public sealed record ContainerNetwork(string Of, IReadOnlyList<string> Containers, IReadOnlyList<string> Programs, IReadOnlyList<PublishedPort> Ports)
{
    /// <summary>Where containers reach the programs; empty for the node's own address in the shared network.</summary>
    public string Node { get; init; } = "";

    /// <summary>Other names of the parts, each with its part.</summary>
    public IReadOnlyDictionary<string, string> Names { get; init; } = new Dictionary<string, string>();

    /// <summary>Parts whose address is fixed, and the range in which it is; empty for any.</summary>
    public IReadOnlyDictionary<string, string> Addresses { get; init; } = new Dictionary<string, string>();

    public string Range { get; init; } = "";
}

/// <param name="Node">Number on the node.</param>
/// <param name="Inside">Number in the container.</param>
/// <param name="Host">Address of the node; empty for all.</param>
public sealed record PublishedPort(int Node, int Inside, string Host, PortProtocol Protocol);

/// <summary>One run of an instance as the driver knows it.</summary>
/// <param name="Pid">0 when it is not known.</param>
/// <param name="End">Null while it runs.</param>
public sealed record DriverInstance(
    InstanceId Instance, long Generation, long Run, long SpecVersion, long Restart, int Pid, long StartedBootMs, long? LeaseEndBootMs, RunEnd? End)
{
    /// <summary>How the driver stops it if it has to; null when the driver does not know.</summary>
    public StopPolicy? Stop { get; init; }

    /// <summary>Whether it is a container that its engine still has to start.</summary>
    public bool IsStarting { get; init; }

    /// <summary>What keeps a container from starting or ending; empty when all is well.</summary>
    public string Trouble { get; init; } = "";

    /// <summary>Until when it stood still (<see cref="IDriver.HoldAsync"/>), or will at the latest, on CLOCK_BOOTTIME; 0 for never. Until then it answered nobody.</summary>
    public long HeldUntilBootMs { get; init; }

    /// <summary>Whether it is a container whose program has ended. How, its engine says later.</summary>
    public bool ProgramEnded { get; init; }
}

/// <summary>How a run ended.</summary>
/// <param name="ExitCode">Null when a signal ended it, or when it is not known.</param>
/// <param name="Signal">0 for none.</param>
/// <param name="Reason">Why it was not started.</param>
public sealed record RunEnd(RunEndCause Cause, int? ExitCode, int Signal, long EndedBootMs, string Reason = "");

public enum RunEndCause
{
    /// <summary>By itself.</summary>
    Exited,

    /// <summary>It was told to stop.</summary>
    Stopped,

    /// <summary>Its lease ended.</summary>
    Fenced,
    OutOfMemory,

    /// <summary>The driver died with the run or before it, so nothing more is known.</summary>
    Lost,

    /// <summary>A container that never ran.</summary>
    NotStarted,
}

/// <summary>A driver could not do what was asked; the message says what, why and what to do.</summary>
public sealed class DriverException(string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>Whether a container engine did not answer. That says nothing about the instance.</summary>
    public bool IsEngineSilent { get; init; }

    /// <summary>Whether the request may succeed a moment later, for example when another hold has ended.</summary>
    public bool IsBusy { get; init; }
}
