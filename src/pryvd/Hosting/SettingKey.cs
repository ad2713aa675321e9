namespace Pryvd.Hosting;

/// <summary>Describes one setting. Its flag and its environment variable are derived from its key.</summary>
/// <param name="Key">As in the file, for example data_dir.</param>
/// <param name="Shape">Whether it takes one value or several.</param>
/// <param name="Help">One line for --help.</param>
/// <param name="FlagName">Overrides the flag name, for example --tag for the key tags.</param>
public sealed record SettingKey(string Key, SettingShape Shape, string Help, string? FlagName = null)
{
    public static readonly IReadOnlyList<SettingKey> All =
    [
        new("data_dir", SettingShape.Path, "folder of this node's state (default /var/lib/pryvd)"),
        new("identity_dir", SettingShape.Path, "folder of keys and certificates (default identity/ in the data folder)"),
        new("socket", SettingShape.Path, "the local socket (default /run/pryvd/pryvd.sock)"),
        new("socket_group", SettingShape.Text, "group that may use the socket (default pryvd where it exists)"),
        new("listen", SettingShape.Text, "IP:PORT of the peer port (default 0.0.0.0:7411)"),
        new("advertise", SettingShape.Text, "HOST[:PORT] at which peers reach this node (default detected)"),
        new("name", SettingShape.Text, "name of this node (default the host name)"),
        new("datacenter", SettingShape.Text, "datacenter of this node (default 'default')"),
        new("group", SettingShape.Text, "host-group of this node (default 'default')"),
        new("tags", SettingShape.Map, "tags that components may ask for", "tag"),
        new("duties", SettingShape.List, "any of manager, worker, router and logs (default manager and worker)", "duty"),
        new("log_level", SettingShape.Text, "trace, debug, info, warning or error (default info)"),
        new("log_format", SettingShape.Text, "auto, text or json (default auto: text on a terminal)"),
        new("peers", SettingShape.List, "HOST[:PORT] of members to join automatically", "peer"),
        new("token_file", SettingShape.Path, "file with the token for the automatic join"),
        new("tag_plugins", SettingShape.Path, "folder of executables that print tags of this node (default /etc/pryvd/tags.d)"),
        new("http", SettingShape.Text, "dashboard and read-only API for this machine: on (127.0.0.1:7412), off or IP:PORT (default off)"),
        new("http_certificate", SettingShape.Path, "PEM file with certificate and key, required to serve http to other machines"),
        new("http_token_file", SettingShape.Path, "file with a name, a role and a token on each line, for access over http"),
        new("dns", SettingShape.Text, "answers host names of routes over DNS: on (127.0.0.1:7453), off or IP:PORT (default off)"),
        new("statsd", SettingShape.Text, "receives metrics from instances on this machine: on (UDP port 8125), off or a port (default off)"),
        new("otlp", SettingShape.Text, "sends metrics to an OpenTelemetry receiver, for example http://localhost:4318 (default off)"),
        new("container_engine", SettingShape.Path, "socket of the container engine (default /run/docker.sock or /run/podman/podman.sock)"),
        new("artifact_space_mb", SettingShape.Text, "space for artifacts of components, in MB (default 10240)"),
    ];

    public string Flag => "--" + (FlagName ?? Key.Replace('_', '-'));

    public string Variable => "PRYVD_" + Key.ToUpperInvariant();
}

/// <summary>How a setting is written in the file.</summary>
public enum SettingShape
{
    /// <summary>One value.</summary>
    Text,

    /// <summary>One value that names a file or folder; on the command line it may be relative.</summary>
    Path,

    /// <summary>A list of values; a flag that may be repeated; commas in the environment.</summary>
    List,

    /// <summary>Names with values; NAME=VALUE in a flag that may be repeated; commas in the environment.</summary>
    Map,
}
