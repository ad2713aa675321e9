namespace Pryvd.Model.Components;

/// <summary>The mechanism that starts and supervises instances.</summary>
public enum Driver
{
    /// <summary>The instance runs as a child of pryvd's supervisor (the guard process), in its own process group.</summary>
    Process,

    /// <summary>A transient systemd unit.</summary>
    Systemd,

    /// <summary>A Docker or Podman container.</summary>
    Container,
}

/// <summary>Decides whether an instance waits for its dead node or starts on another node.</summary>
public enum HomePolicy
{
    /// <summary>If the node dies, the instance waits for it to return, because the node has the only copy of the data.</summary>
    Wait,

    /// <summary>The instance keeps no data. If its node dies, it starts on another node with an empty data folder.</summary>
    Anywhere,

    /// <summary>
    /// If the node is dead, the instance waits as with <see cref="Wait"/>. If a running node is drained, the instance moves
    /// together with its data.
    /// </summary>
    Move,

    /// <summary>
    /// If the node has been dead long enough, the instance restarts from its standby copy on another node. If the node is
    /// drained, the instance moves as with <see cref="Move"/>.
    /// </summary>
    Standby,
}

/// <summary>How an artifact is laid out on disk.</summary>
public enum ArtifactFormat
{
    File,
    TarGz,
    Zip,

    /// <summary>
    /// An image archive from 'docker save'. It is loaded into the node's container engine instead of being unpacked.
    /// </summary>
    Image,
}

/// <summary>A content-addressed file that must be on a node before an instance can start.</summary>
/// <param name="Sha256">64 lower-case hexadecimal digits.</param>
/// <param name="Size">Size in bytes.</param>
/// <param name="Name">The display name. For <see cref="ArtifactFormat.File"/> it is also the name on disk.</param>
public sealed record ArtifactRef(string Sha256, long Size, ArtifactFormat Format, string Name);

/// <summary>
/// A container image. The image is stored as the component's program archive (artifact), which nodes download from each other.
/// </summary>
/// <param name="Name">The name given in the component file.</param>
/// <param name="Id">The image id in container engines, the same on all nodes: sha256: and 64 digits.</param>
/// <param name="Data">
/// The container paths that are stored in the instance's data folder. The first path is the value of
/// <see cref="InstanceVariables.Data"/>.
/// </param>
public sealed record ImageSpec(string Name, string Id, IReadOnlyList<string> Data)
{
    public const string DefaultData = "/data";

    private static readonly string[] _scratchVolumes = ["/tmp/", "/run/", "/var/tmp/", "/var/run/", "/var/log/", "/var/cache/"];

    /// <summary>Group of the container's user, by name or number, or null for the user's group in the image.</summary>
    public string? Group { get; init; }

    /// <summary>Whether a volume that an image declares is for more than temporary files or logs.</summary>
    internal static bool HoldsData(string volume) =>
        !Array.Exists(_scratchVolumes, scratch => $"{volume}/".StartsWith(scratch, StringComparison.Ordinal));
}

/// <summary>A setup command that runs once for each version of a component.</summary>
/// <param name="TimeoutMs">After this time the command is killed.</param>
public sealed record PrepareStep(IReadOnlyList<string> Command, int TimeoutMs);

/// <summary>A port of an instance.</summary>
/// <param name="Fixed">1 to 65535, or null if the cluster assigns a number that is unique on the node.</param>
public sealed record PortSpec(string Name, int? Fixed)
{
    /// <summary>The service that owns the port, or empty if the component is not split into services.</summary>
    public string Part { get; init; } = "";

    /// <summary>
    /// The port number inside a container that does not use the host network. Null if the process listens on the node directly.
    /// </summary>
    public int? Inside { get; init; }

    /// <summary>If true, the port is reachable only from its own node.</summary>
    public bool IsLocal { get; init; }

    /// <summary>Comma-separated node addresses on which the port is published, or empty for all.</summary>
    public string Address { get; init; } = "";

    public PortProtocol Protocol { get; init; }

    /// <summary>
    /// The port number that clients use at the component's address in the private network, or null for the default.
    /// </summary>
    public int? Internal { get; init; }

    public PortExposure Exposure { get; init; }

    /// <summary>The port number specified in the component file, or null if the file specifies none.</summary>
    public int? NamedNumber => Internal ?? Inside ?? Fixed;

    /// <summary>
    /// Whether the port is reachable from outside the cluster while the private network is enabled. By default, only a container
    /// port that is published with an explicit port number or address is reachable. This matches the behavior of compose files.
    /// </summary>
    public bool IsPublic =>
        Exposure == PortExposure.Default
            ? Inside is not null && !IsLocal && (Fixed is not null || Address.Length > 0)
            : Exposure is PortExposure.Public or PortExposure.AllNodes;
}

/// <summary>The value of a port's <c>public</c> setting in the component file.</summary>
public enum PortExposure
{
    Default,
    Public,
    Private,

    /// <summary>Public, and forwarded to the instance by every other node.</summary>
    AllNodes,
}

public enum PortProtocol
{
    Tcp,
    Udp,
    Both,
}

/// <summary>The state that a service must reach before a service that depends on it may start.</summary>
public enum PartStage
{
    Running,
    Healthy,

    /// <summary>The program has exited with code 0.</summary>
    Done,
}

/// <summary>
/// Special values for a container's 'network' setting. By default, all containers of an instance share one network.
/// </summary>
public static class PartNetwork
{
    public const string Node = "node";
    public const string None = "none";
}

public enum CheckKind
{
    Process,
    Tcp,
    Http,
    Grpc,
    Command,

    /// <summary>A health check like the HTTP check, for a port that serves only HTTPS.</summary>
    Https,
}

/// <summary>A health check, which runs on the instance's own node.</summary>
/// <param name="Port">Name of one of the instance's ports. Empty for process and command checks.</param>
/// <param name="Path">
/// For an HTTP or HTTPS check, the URL path (status 2xx or 3xx is healthy). For a gRPC check, the service name. For a process
/// check, see <see cref="RunOnce"/>. Otherwise empty.
/// </param>
/// <param name="Command">For a command check, the command (exit code 0 is healthy). For an HTTP check, the Host header, or empty
/// to use the target address.</param>
/// <param name="Failures">Consecutive failures that make the instance unhealthy.</param>
/// <param name="Successes">Consecutive successes that make the instance healthy again.</param>
/// <param name="StartupMs">Time after a start during which failures do not count.</param>
public sealed record CheckSpec(
    string Name,
    CheckKind Kind,
    string Port,
    string Path,
    IReadOnlyList<string> Command,
    int IntervalMs,
    int TimeoutMs,
    int Failures,
    int Successes,
    int StartupMs
)
{
    /// <summary>The Host header of an HTTP check, or null to use the target address.</summary>
    public string? Host => IsHttp && Command is [var host] ? host : null;

    /// <summary>True for HTTP and HTTPS checks.</summary>
    public bool IsHttp => Kind is CheckKind.Http or CheckKind.Https;

    public bool Equals(CheckSpec? other) =>
        other is not null
        && Name == other.Name
        && Kind == other.Kind
        && Port == other.Port
        && Path == other.Path
        && Command.SequenceEqual(other.Command)
        && (IntervalMs, TimeoutMs, Failures, Successes, StartupMs)
            == (other.IntervalMs, other.TimeoutMs, other.Failures, other.Successes, other.StartupMs);

    public override int GetHashCode() => HashCode.Combine(Name, Kind, Port, Path, Command.Count, IntervalMs);
}

/// <summary>The resources that one instance reserves on its node. 0 reserves nothing.</summary>
public sealed record Resources(int CpuMillis, int MemoryMb)
{
    public static readonly Resources None = new(0, 0);

    /// <summary>Returns the total resources of all processes of an instance.</summary>
    public static Resources Sum(IEnumerable<PartSpec> parts) =>
        parts.Aggregate(None, (sum, part) =>
            new Resources(
                sum.CpuMillis + (part.Count * part.Resources.CpuMillis),
                sum.MemoryMb + (part.Count * part.Resources.MemoryMb)
            )
        );
}

/// <summary>
/// Resource limits of one instance, enforced by the kernel. Not available with <see cref="Driver.Process"/>. 0 means no limit.
/// </summary>
/// <param name="Tasks">Number of processes and threads.</param>
public sealed record ResourceLimits(int CpuMillis, int MemoryMb, int Tasks)
{
    public static readonly ResourceLimits None = new(0, 0, 0);
}

/// <summary>A placement constraint on a node's tags. <c>datacenter</c>, <c>group</c> and <c>node</c> count as tags.</summary>
/// <param name="Values">The allowed values. If empty, the key must exist with any value.</param>
/// <param name="Not">Negates the constraint.</param>
public sealed record TagConstraint(string Key, IReadOnlyList<string> Values, bool Not);

/// <summary>How a node restarts a crashed instance. The restart delay doubles after each crash, up to a maximum.</summary>
/// <param name="FirstDelayMs">Delay before the first restart.</param>
/// <param name="LastDelayMs">Maximum delay.</param>
/// <param name="LoopCrashes">Number of crashes within the window that count as a crash loop.</param>
/// <param name="LoopWindowMs">The window in which crashes are counted.</param>
/// <param name="Unhealthy">If true, an unhealthy instance is stopped and treated as crashed. Otherwise it is only reported and
/// removed from routes.</param>
public sealed record RestartPolicy(int FirstDelayMs, int LastDelayMs, int LoopCrashes, int LoopWindowMs, bool Unhealthy = true)
{
    public static readonly RestartPolicy Default = new(500, 30_000, 5, 60_000);

    /// <summary>Maximum number of retries of a failed run-once instance, or null for no limit.</summary>
    public int? Retries { get; init; }
}

/// <summary>The schedule on which instances run.</summary>
/// <param name="At">Five cron fields, or a macro such as @daily.</param>
/// <param name="Zone">The schedule's time zone, such as Europe/Zurich.</param>
public sealed record ScheduleSpec(string At, string Zone)
{
    public const string Utc = "UTC";
}

/// <summary>A finished execution of a scheduled instance.</summary>
/// <param name="Failure">Why the execution failed, or empty if it exited with code 0.</param>
public sealed record PastRun(long StartMs, long EndMs, string Failure);

/// <summary>How an instance is stopped.</summary>
/// <param name="Signal">For example SIGTERM.</param>
/// <param name="GraceMs">After this time the instance is killed.</param>
public sealed record StopPolicy(string Signal, int GraceMs)
{
    public static readonly StopPolicy Default = new("SIGTERM", 10_000);
}

/// <summary>A host name that routes to healthy instances.</summary>
/// <param name="Host">A DNS name or a <see cref="HostPattern"/>.</param>
/// <param name="Port">Name of one of the component's ports.</param>
/// <param name="ToFollowers">True to route to follower replicas, false to route to the instances that accept writes.</param>
public sealed record RouteSpec(string Host, string Port, bool ToFollowers = false)
{
    /// <summary>The path prefix of the route, such as /api. Empty matches all paths that no other route matches.</summary>
    public string Path { get; init; } = "";

    /// <summary>If true, the host name exists only in the private network and is not published to proxies or DNS.</summary>
    public bool IsPrivate { get; init; }

    /// <summary>Whether other projects may have the same route, and then get some of its requests.</summary>
    public bool IsShared { get; init; }

    /// <summary>Whether a cookie keeps each visitor on one target.</summary>
    public bool IsSticky { get; init; }

    /// <summary>The host name to which visitors are redirected, or empty. A redirecting route may have an empty port.</summary>
    public string Redirect { get; init; } = "";

    public RouteRules Rules { get; init; } = RouteRules.None;
}

/// <summary>How much output of an instance is kept on its node.</summary>
public sealed record LogPolicy(long FileBytes, int Files)
{
    public static readonly LogPolicy Default = new(16L << 20, 4);
}
