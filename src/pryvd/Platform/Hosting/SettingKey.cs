namespace Pryvd.Hosting;

/// <summary>Describes one setting. Its flag and its environment variable are derived from its key.</summary>
/// <param name="Key">The setting's name as written in the configuration file, for example data_dir.</param>
/// <param name="Kind">Whether the setting takes one value or several.</param>
/// <param name="Help">One line for --help.</param>
/// <param name="FlagName">Overrides the flag name, for example --tag for the key tags.</param>
public sealed record SettingKey(string Key, SettingKind Kind, string Help, string? FlagName = null)
{
    public static readonly IReadOnlyList<SettingKey> All =
    [
        new("data_dir", SettingKind.Path, "folder of this node's state (default /var/lib/pryvd)"),
        new("identity_dir", SettingKind.Path, "folder of keys and certificates (default identity/ in the data folder)"),
        new("socket", SettingKind.Path, "the local socket (default /run/pryvd/pryvd.sock)"),
        new("socket_group", SettingKind.Text, "group that may use the socket (default pryvd, if that group exists)"),
        new("listen", SettingKind.Text, "IP:PORT of the peer port (default 0.0.0.0:7411)"),
        new("advertise", SettingKind.Text, "HOST[:PORT] at which peers reach this node (default detected)"),
        new("name", SettingKind.Text, "name of this node (default the host name)"),
        new("datacenter", SettingKind.Text, "datacenter of this node (default 'default')"),
        new("group", SettingKind.Text, "group of this node (default 'default')"),
        new("tags", SettingKind.Map, "tags of this node, which components can require for placement", "tag"),
        new(
            "duties",
            SettingKind.List,
            "duties of this node: any of manager, worker, router and logs (default manager and worker)",
            "duty"
        ),
        new("log_level", SettingKind.Text, "log level: trace, debug, info, warning or error (default info)"),
        new("log_format", SettingKind.Text, "log format: auto, text or json (default auto: text on a terminal)"),
        new("peers", SettingKind.List, "HOST[:PORT] of cluster nodes to contact for an automatic join", "peer"),
        new("token_file", SettingKind.Path, "file with the token for the automatic join"),
        new("tag_plugins", SettingKind.Path, "folder of executables that print tags of this node (default /etc/pryvd/tags.d)"),
        new(
            "http",
            SettingKind.Text,
            "dashboard and read-only API for this machine: on (127.0.0.1:7412), off or IP:PORT (default off)"
        ),
        new("http_certificate", SettingKind.Path, "PEM file with certificate and key, required to serve http to other machines"),
        new("http_token_file", SettingKind.Path, "file with a name, a role and a token on each line, for access over http"),
        new(
            "dns",
            SettingKind.Text,
            "DNS server for the host names of routes: on (127.0.0.1:7453), off or IP:PORT (default off)"
        ),
        new(
            "statsd",
            SettingKind.Text,
            "receives metrics from instances on this machine: on (UDP port 8125), off or a port (default off)"
        ),
        new(
            "statsd_forward",
            SettingKind.Text,
            "sends the metrics of the instances and the daemon to a StatsD server: HOST or HOST:PORT (default off)"
        ),
        new(
            "otlp",
            SettingKind.Text,
            "sends metrics to an OpenTelemetry receiver, for example http://localhost:4318 (default off)"
        ),
        new(
            "logs_to",
            SettingKind.Text,
            "on a log collector: sends its lines to syslog://HOST:PORT over TCP, or to an OpenTelemetry receiver (default off)"
        ),
        new(
            "container_engine",
            SettingKind.Path,
            "socket of the container engine (default /run/docker.sock or /run/podman/podman.sock)"
        ),
        new("artifact_space_mb", SettingKind.Text, "disk space for component artifacts, in MB (default 10240)"),
    ];

    public string Flag => "--" + (FlagName ?? Key.Replace('_', '-'));

    public string Variable => "PRYVD_" + Key.ToUpperInvariant();
}

/// <summary>How a setting is written in the file.</summary>
public enum SettingKind
{
    /// <summary>A single text value.</summary>
    Text,

    /// <summary>One value that names a file or folder; on the command line it may be relative.</summary>
    Path,

    /// <summary>A list of values. Set by repeating the flag, or as a comma-separated environment variable.</summary>
    List,

    /// <summary>NAME=VALUE pairs. Set by repeating the flag, or as a comma-separated environment variable.</summary>
    Map,
}
