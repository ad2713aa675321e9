namespace Pryvd.Hosting;

/// <summary>The settings that take effect only after a restart: all except the log level.</summary>
internal static class RestartOnlySettings
{
    private static readonly IReadOnlyList<(string Key, Func<DaemonOptions, string?> Value)> Settings =
    [
        ("data_dir", o => o.DataDir),
        ("identity_dir", o => o.IdentityDir),
        ("socket", o => o.Socket),
        ("socket_group", o => o.SocketGroup),
        ("listen", o => o.Listen.ToString()),
        ("advertise", o => o.Advertise?.ToString()),
        ("name", o => o.Name),
        ("datacenter", o => o.Datacenter),
        ("group", o => o.Group),
        ("tags", o => string.Join(',', o.Tags.OrderBy(tag => tag.Key, StringComparer.Ordinal))),
        ("duties", o => string.Join(',', o.Duties.Order())),
        ("log_format", o => o.LogFormat.ToString()),
        ("peers", o => string.Join(',', o.Peers)),
        ("token_file", o => o.TokenFile),
        ("tag_plugins", o => o.TagPlugins),
        ("http", o => o.Http?.ToString()),
        ("http_certificate", o => o.HttpCertificate),
        ("http_token_file", o => o.HttpTokenFile),
        ("dns", o => o.Dns?.ToString()),
        ("statsd", o => $"{o.Statsd}"),
        ("statsd_forward", o => o.StatsdForward?.ToString()),
        ("otlp", o => o.Otlp?.ToString()),
        ("logs_to", o => o.LogsTo?.ToString()),
        ("container_engine", o => o.ContainerEngine),
        ("artifact_space_mb", o => $"{o.ArtifactSpaceMb}"),
    ];

    public static IEnumerable<string> Keys => Settings.Select(setting => setting.Key);

    /// <summary>
    /// Returns the keys of the settings whose new value differs from the value that the daemon is running with.
    /// </summary>
    public static IReadOnlyList<string> Changed(DaemonOptions running, DaemonOptions read) =>
        [.. Settings.Where(setting => setting.Value(running) != setting.Value(read)).Select(setting => setting.Key)];
}
