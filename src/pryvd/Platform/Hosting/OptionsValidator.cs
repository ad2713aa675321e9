using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Pryvd.Model;
using Serilog.Events;

namespace Pryvd.Hosting;

/// <summary>
/// Validates settings and turns them into options. It reads no file, environment or clock, and reports all errors, not just the
/// first.
/// </summary>
internal sealed partial class OptionsValidator
{
    // Maximum length of the socket path. sockaddr_un holds 108 bytes including the terminating zero, and ".new" is appended to
    // the path while the socket is created.
    private const int MaxSocketBytes = 103;
    private const int MaxTags = 64;
    private const int MaxTagValue = 255;
    private const int MaxPeers = 32;

    private static readonly Dictionary<string, LogEventLevel> Levels = new()
    {
        ["trace"] = LogEventLevel.Verbose,
        ["debug"] = LogEventLevel.Debug,
        ["info"] = LogEventLevel.Information,
        ["warning"] = LogEventLevel.Warning,
        ["error"] = LogEventLevel.Error,
    };

    private static readonly Dictionary<string, LogFormat> Formats = new()
    {
        ["auto"] = LogFormat.Auto,
        ["text"] = LogFormat.Text,
        ["json"] = LogFormat.Json,
    };

    private readonly IReadOnlyDictionary<string, Setting> _settings;
    private readonly List<ConfigError> _errors;

    private OptionsValidator(IReadOnlyDictionary<string, Setting> settings, IEnumerable<ConfigError> errors)
    {
        _settings = settings;
        _errors = [.. errors];
    }

    /// <summary>Validates the settings and returns the options or all errors.</summary>
    /// <param name="settings">At most one setting per key.</param>
    /// <param name="known">Errors that were found while reading the settings.</param>
    /// <param name="hostName">The host name, whose first label is the default node name.</param>
    public static ConfigResult Validate(
        IReadOnlyDictionary<string, Setting> settings,
        IReadOnlyList<ConfigError> known,
        string hostName
    )
    {
        var validator = new OptionsValidator(settings, known);
        var options = validator.Build(hostName);
        return validator._errors.Count == 0 ? new ConfigResult(options, []) : new ConfigResult(null, validator._errors);
    }

    private DaemonOptions Build(string hostName)
    {
        var dataDir = FilePath("data_dir") ?? "/var/lib/pryvd";
        var duties = DutyList();
        var options = new DaemonOptions
        {
            DataDir = dataDir,
            IdentityDir = FilePath("identity_dir") ?? Path.Combine(dataDir, "identity"),
            Socket = SocketPath(),
            SocketGroup = Name("socket_group"),
            Listen = Listen(),
            Advertise = One("advertise") is { } advertise ? Address(advertise) : null,
            Name = Name("name") ?? NameFromHost(hostName),
            Datacenter = Name("datacenter") ?? "default",
            Group = Name("group") ?? DaemonOptions.DefaultGroup,
            Tags = Tags(MaxTags - Duties.TagsOf(duties).Count()),
            Duties = duties,
            LogLevel = Choice("log_level", Levels, LogEventLevel.Information),
            LogFormat = Choice("log_format", Formats, LogFormat.Auto),
            Peers = Peers(),
            TokenFile = FilePath("token_file"),
            TagPlugins = FilePath("tag_plugins") ?? "/etc/pryvd/tags.d",
            Http = Http(),
            HttpCertificate = FilePath("http_certificate"),
            HttpTokenFile = FilePath("http_token_file"),
            Dns = Loopback("dns", DaemonOptions.DefaultDnsPort),
            Statsd = Statsd(),
            StatsdForward = StatsdForward(),
            Otlp = Otlp(),
            LogsTo = LogsTo(),
            ContainerEngine = FilePath("container_engine"),
            ArtifactSpaceMb = Number("artifact_space_mb", 10_240, 1, 100_000_000),
        };
        RequirePeersForToken(options);
        return options;
    }

    private string? FilePath(string key)
    {
        if (One(key) is not { } item)
        {
            return null;
        }

        if (item.Text.StartsWith('/') && !item.Text.Contains('\0'))
        {
            return item.Text;
        }

        Report(item, $"'{key}' must be an absolute path, not '{item.Text}'.");
        return null;
    }

    private string SocketPath()
    {
        var path = FilePath("socket") ?? DaemonOptions.DefaultSocket;
        if (System.Text.Encoding.UTF8.GetByteCount(path) > MaxSocketBytes)
        {
            Report(One("socket")!, $"a socket path may have at most {MaxSocketBytes} bytes; choose a shorter one.");
        }

        return path;
    }

    private IPEndPoint Listen()
    {
        var fallback = new IPEndPoint(IPAddress.Any, DaemonOptions.DefaultPeerPort);
        if (One("listen") is not { } item)
        {
            return fallback;
        }

        if (IPEndPoint.TryParse(item.Text, out var endPoint) && endPoint.Port != 0)
        {
            return endPoint;
        }

        Report(item, $"'listen' must be IP:PORT, for example 0.0.0.0:{DaemonOptions.DefaultPeerPort}, not '{item.Text}'.");
        return fallback;
    }

    private HostAndPort? Address(SettingItem item)
    {
        var address = HostAndPort.Parse(item.Text, DaemonOptions.DefaultPeerPort);
        if (
            address is null
            || (IPAddress.TryParse(address.Host, out var ip) && (ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any)))
        )
        {
            Report(item, $"'{item.Text}' is not an address that peers can reach; use HOST or HOST:PORT.");
            return null;
        }

        return address;
    }

    private string? Name(string key)
    {
        if (One(key) is not { } item || NamePattern().IsMatch(item.Text))
        {
            return One(key)?.Text;
        }

        Report(
            item,
            $"'{key}' must be 1 to 63 lower-case letters, digits, '-', '_' and '.', beginning with a letter or digit, not '{item.Text}'."
        );
        return null;
    }

    private string NameFromHost(string hostName)
    {
        var name = hostName.ToLowerInvariant().Split('.')[0];
        if (!NamePattern().IsMatch(name))
        {
            _errors.Add(new ConfigError("name", $"the host name '{hostName}' cannot be the node's name; set 'name' (--name)."));
        }

        return name;
    }

    private Dictionary<string, string> Tags(int max)
    {
        var tags = new Dictionary<string, string>();
        foreach (var item in Many("tags", max))
        {
            var pair = item.Text.Split('=', 2);
            var valid =
                pair.Length == 2
                && NamePattern().IsMatch(pair[0])
                && pair[1].Length <= MaxTagValue
                && !pair[1].Any(char.IsControl);
            if (!valid)
            {
                Report(
                    item,
                    $"'{item.Text}' is not a valid tag: use a name of lower-case letters, digits, '-', '_', '.', and a "
                        + $"value of at most {MaxTagValue} characters."
                );
            }
            else if (!tags.TryAdd(pair[0], pair[1]))
            {
                Report(item, $"the tag '{pair[0]}' is given twice; keep one.");
            }
        }

        return tags;
    }

    private IReadOnlyList<Duty> DutyList()
    {
        if (!_settings.ContainsKey("duties"))
        {
            return Duties.Defaults;
        }

        var duties = new HashSet<Duty>();
        foreach (var item in Many("duties", Duties.AllNames.Count))
        {
            var position = Duties.AllNames.ToList().IndexOf(item.Text);
            if (position < 0)
            {
                Report(
                    item,
                    $"'{item.Text}' is not a valid duty; use {string.Join(", ", Duties.AllNames)}.{SpellingSuggestion.Hint(item.Text, Duties.AllNames)}"
                );
            }

            duties.Add((Duty)position);
        }

        return [.. duties];
    }

    private List<HostAndPort> Peers() => Many("peers", MaxPeers).Select(Address).OfType<HostAndPort>().ToList();

    private int Number(string key, int fallback, int min, int max)
    {
        if (
            One(key) is not { } item
            || (
                int.TryParse(item.Text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                && number >= min
                && number <= max
            )
        )
        {
            return One(key) is { } configured ? int.Parse(configured.Text, CultureInfo.InvariantCulture) : fallback;
        }

        Report(item, $"'{key}' must be a whole number from {min} to {max}, not '{item.Text}'.");
        return fallback;
    }

    private T Choice<T>(string key, Dictionary<string, T> known, T fallback)
    {
        if (One(key) is not { } item)
        {
            return fallback;
        }

        if (known.TryGetValue(item.Text, out var value))
        {
            return value;
        }

        Report(
            item,
            $"'{key}' must be {string.Join(", ", known.Keys)}, not '{item.Text}'.{SpellingSuggestion.Hint(item.Text, known.Keys)}"
        );
        return fallback;
    }

    private void RequirePeersForToken(DaemonOptions options)
    {
        if (options.TokenFile is not null && !_settings.ContainsKey("peers"))
        {
            Report(One("token_file")!, "a token is not enough to join a cluster; set 'peers' too.");
        }
    }

    private SettingItem? One(string key)
    {
        if (!_settings.TryGetValue(key, out var setting) || setting.Items.Count == 0)
        {
            return null;
        }

        if (setting.Items.Count > 1)
        {
            Report(setting.Items[1], $"'{key}' is given {setting.Items.Count} times; keep one.");
        }

        return setting.Items[0];
    }

    private IEnumerable<SettingItem> Many(string key, int max)
    {
        var items = _settings.TryGetValue(key, out var setting) ? setting.Items : [];
        if (items.Count > max)
        {
            Report(items[max], $"'{key}' has {items.Count} entries; at most {max} are allowed.");
        }

        return items.Take(max);
    }

    private void Report(SettingItem item, string message)
    {
        var error = new ConfigError(item.Where, message);
        if (!_errors.Contains(error))
        {
            _errors.Add(error);
        }
    }

    [GeneratedRegex(@"\A[a-z0-9][a-z0-9_.-]{0,62}\z")]
    private static partial Regex NamePattern();
}
