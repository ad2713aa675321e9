using System.Net;
using Pryvd.Model;
using Serilog.Events;

namespace Pryvd.Hosting;

/// <summary>The local settings of one daemon. All other settings are stored in the cluster.</summary>
public sealed record DaemonOptions
{
    public const int DefaultPeerPort = 7411;
    public const int DefaultHttpPort = 7412;
    public const int DefaultDnsPort = 7453;
    public const int DefaultStatsdPort = 8125;

    /// <summary>The default node group, used if no group is configured.</summary>
    public const string DefaultGroup = "default";
    public const string DefaultConfigFile = "/etc/pryvd/pryvd.yaml";
    public const string DefaultSocket = "/run/pryvd/pryvd.sock";

    /// <summary>The folder with this node's state.</summary>
    public required string DataDir { get; init; }

    /// <summary>The folder for keys and certificates. Defaults to identity/ in the data folder.</summary>
    public required string IdentityDir { get; init; }

    public required string Socket { get; init; }

    /// <summary>The group whose members may use the socket. Null means the group pryvd, if it exists.</summary>
    public required string? SocketGroup { get; init; }

    /// <summary>The local address and port on which the daemon listens for other nodes.</summary>
    public required IPEndPoint Listen { get; init; }

    /// <summary>The address at which peers reach this node, or null to detect it.</summary>
    public required HostAndPort? Advertise { get; init; }

    public required string Name { get; init; }

    public required string Datacenter { get; init; }

    public required string Group { get; init; }

    public required IReadOnlyDictionary<string, string> Tags { get; init; }

    /// <summary>The node's roles. They are reported to the cluster as tags.</summary>
    public IReadOnlyList<Duty> Duties { get; init; } = Model.Duties.Defaults;

    /// <summary>All tags that the node reports, including the tags for its roles.</summary>
    public TagSet ReportedTags => TagSet.From(Tags.Concat(Model.Duties.TagsOf(Duties)));

    public required LogEventLevel LogLevel { get; init; }

    public required LogFormat LogFormat { get; init; }

    /// <summary>
    /// Addresses of cluster members through which this node joins automatically, as used in machine images. Empty if an operator
    /// joins the node manually.
    /// </summary>
    public required IReadOnlyList<HostAndPort> Peers { get; init; }

    /// <summary>The file with the token for the automatic join.</summary>
    public required string? TokenFile { get; init; }

    /// <summary>A folder of executables that print tags for this node. It need not exist.</summary>
    public string TagPlugins { get; init; } = "/etc/pryvd/tags.d";

    /// <summary>
    /// The HTTP address of the dashboard and the API, or null for the local socket only. Must be a loopback address unless a
    /// certificate and a token file are set.
    /// </summary>
    public IPEndPoint? Http { get; init; }

    /// <summary>The PEM file with the TLS certificate and key for the HTTP listener.</summary>
    public string? HttpCertificate { get; init; }

    /// <summary>File with the tokens that grant access over HTTP, one per line.</summary>
    public string? HttpTokenFile { get; init; }

    /// <summary>
    /// The address on which the daemon answers DNS queries for the host names of routes, or null to disable DNS.
    /// </summary>
    public IPEndPoint? Dns { get; init; }

    /// <summary>The UDP port that receives StatsD metrics from this machine, or null to disable it.</summary>
    public int? Statsd { get; init; }

    /// <summary>The StatsD server that gets all metrics, or null.</summary>
    internal HostAndPort? StatsdForward { get; init; }

    /// <summary>The OpenTelemetry endpoint to which metrics are sent, or null to disable it.</summary>
    public Uri? Otlp { get; init; }

    /// <summary>The syslog server or OpenTelemetry endpoint to which a log collector sends its lines, or null.</summary>
    public Uri? LogsTo { get; init; }

    /// <summary>Socket of docker or podman, or null to try the default paths.</summary>
    public string? ContainerEngine { get; init; }

    /// <summary>Maximum disk space for artifacts.</summary>
    public int ArtifactSpaceMb { get; init; } = 10_240;
}

/// <summary>The format of the console log.</summary>
public enum LogFormat
{
    /// <summary>Text on a terminal, JSON otherwise.</summary>
    Auto,
    Text,
    Json,
}
