using System.Net;
using Pryvd.Model;
using Serilog.Events;

namespace Pryvd.Hosting;

/// <summary>How one daemon runs on one machine; all else is remembered by the cluster.</summary>
public sealed record DaemonOptions
{
    public const int DefaultPeerPort = 7411;
    public const int DefaultHttpPort = 7412;
    public const int DefaultDnsPort = 7453;
    public const int DefaultStatsdPort = 8125;

    /// <summary>The group of a node that was given none.</summary>
    public const string DefaultGroup = "default";
    public const string DefaultConfigFile = "/etc/pryvd/pryvd.yaml";
    public const string DefaultSocket = "/run/pryvd/pryvd.sock";

    /// <summary>The state of this node.</summary>
    public required string DataDir { get; init; }

    /// <summary>Keys and certificates; identity/ in the data folder unless set.</summary>
    public required string IdentityDir { get; init; }

    public required string Socket { get; init; }

    /// <summary>Whose members may use the socket; null for pryvd where that group exists.</summary>
    public required string? SocketGroup { get; init; }

    /// <summary>Where the peer port is bound.</summary>
    public required IPEndPoint Listen { get; init; }

    /// <summary>Where peers reach this node; null to find it out.</summary>
    public required HostAndPort? Advertise { get; init; }

    public required string Name { get; init; }

    public required string Datacenter { get; init; }

    public required string Group { get; init; }

    public required IReadOnlyDictionary<string, string> Tags { get; init; }

    /// <summary>What the node is there for; in the cluster they are tags.</summary>
    public IReadOnlyList<Duty> Duties { get; init; } = Model.Duties.Usual;

    /// <summary>All that the node says of itself.</summary>
    public TagSet ReportedTags => TagSet.From(Tags.Concat(Model.Duties.TagsOf(Duties)));

    public required LogEventLevel LogLevel { get; init; }

    public required LogFormat LogFormat { get; init; }

    /// <summary>Members of a cluster to join by itself, for images; empty when a person joins it.</summary>
    public required IReadOnlyList<HostAndPort> Peers { get; init; }

    /// <summary>Where the join token for that stands.</summary>
    public required string? TokenFile { get; init; }

    /// <summary>A folder of executables that say what this node is; it may be missing.</summary>
    public string TagPlugins { get; init; } = "/etc/pryvd/tags.d";

    /// <summary>Where the dashboard and the API answer over HTTP; null for nowhere but the local socket. Without the next two it is an address of this machine alone.</summary>
    public IPEndPoint? Http { get; init; }

    /// <summary>PEM file with certificate and key.</summary>
    public string? HttpCertificate { get; init; }

    /// <summary>Who has one of its lines may read.</summary>
    public string? HttpTokenFile { get; init; }

    /// <summary>Where host names of routes are answered over DNS; null for nowhere.</summary>
    public IPEndPoint? Dns { get; init; }

    /// <summary>UDP port for StatsD lines of this machine; null for none.</summary>
    public int? Statsd { get; init; }

    /// <summary>Where metrics are sent in the protocol of OpenTelemetry; null for nowhere.</summary>
    public Uri? Otlp { get; init; }

    /// <summary>Socket of docker or podman; null for the usual ones.</summary>
    public string? ContainerEngine { get; init; }

    /// <summary>So much of the disk artifacts may take.</summary>
    public int ArtifactSpaceMb { get; init; } = 10_240;
}

/// <summary>The form of the log on the console.</summary>
public enum LogFormat
{
    /// <summary>Text on a terminal, JSON otherwise.</summary>
    Auto,
    Text,
    Json,
}
