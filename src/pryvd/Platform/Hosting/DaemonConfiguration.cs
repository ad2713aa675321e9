using Pryvd.Specs.Yaml;

namespace Pryvd.Hosting;

/// <summary>
/// Merges and validates the settings of all sources. In order of precedence: flag, environment variable, file, default.
/// </summary>
public static class DaemonConfiguration
{
    private const string ConfigVariable = "PRYVD_CONFIG";
    private const int MaxBytesPerCharacter = 3;

    /// <summary>Loads the daemon's options.</summary>
    /// <param name="configFile">
    /// The path given with --config. If null, PRYVD_CONFIG is used, and then the default file, which need not exist.
    /// </param>
    /// <param name="flags">The values given on the command line, keyed by setting name, such as data_dir.</param>
    /// <param name="environment">Looks up an environment variable.</param>
    public static ConfigResult Load(
        string? configFile,
        IReadOnlyDictionary<string, IReadOnlyList<string>> flags,
        Func<string, string?> environment
    )
    {
        var named = configFile ?? environment(ConfigVariable);
        var file =
            named is null && !File.Exists(DaemonOptions.DefaultConfigFile)
                ? ([], [])
                : ReadFile(named ?? DaemonOptions.DefaultConfigFile);
        var merged = SettingKey
            .All.Select(key =>
                FromFlag(key, flags) ?? FromVariable(key, environment) ?? file.Settings.FirstOrDefault(s => s.Key == key.Key)
            )
            .OfType<Setting>()
            .ToDictionary(setting => setting.Key);
        return OptionsValidator.Validate(merged, file.Problems, Environment.MachineName);
    }

    /// <summary>Validates one file as if it were the only source. Used by check-config.</summary>
    public static ConfigResult Check(string configFile)
    {
        var (settings, errors) = ReadFile(configFile);
        return OptionsValidator.Validate(settings.ToDictionary(setting => setting.Key), errors, Environment.MachineName);
    }

    private static (IReadOnlyList<Setting> Settings, IReadOnlyList<ConfigError> Problems) ReadFile(string path)
    {
        try
        {
            if (BoundedFile.Read(path, MaxBytesPerCharacter * ConfigFile.MaxLength) is not { } bytes)
            {
                return (
                    [],
                    [new ConfigError(path, $"the file has more than {ConfigFile.MaxLength} characters, which is the limit.")]
                );
            }

            var (text, error) = FileText.Decode(bytes);
            return text is null ? ([], [new ConfigError(path, $"the file {error}")]) : ConfigFile.Read(path, text);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return (
                [],
                [
                    new ConfigError(
                        path,
                        Directory.Exists(path)
                            ? "the path is a directory; specify a file"
                            : $"the file cannot be read: {e.Message}"
                    ),
                ]
            );
        }
    }

    // Reads a setting from the command-line flags. A relative path is resolved against the working directory.
    private static Setting? FromFlag(SettingKey key, IReadOnlyDictionary<string, IReadOnlyList<string>> flags) =>
        flags.TryGetValue(key.Key, out var values) && values.Count > 0
            ? new Setting(key.Key, values.Select(value => new SettingItem(Resolve(key, value), key.Flag)).ToList())
            : null;

    private static Setting? FromVariable(SettingKey key, Func<string, string?> environment)
    {
        if (environment(key.Variable) is not { Length: > 0 } value)
        {
            return null;
        }

        var isMany = key.Kind is SettingKind.List or SettingKind.Map;
        string[] values = isMany
            ? value.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            : [value];
        return new Setting(key.Key, values.Select(one => new SettingItem(Resolve(key, one), key.Variable)).ToList());
    }

    private static string Resolve(SettingKey key, string value) =>
        key.Kind == SettingKind.Path && value.Length > 0 ? Path.GetFullPath(value) : value;
}

/// <summary>The result of loading the configuration: either the options or all errors that were found, never both.</summary>
public sealed record ConfigResult(DaemonOptions? Options, IReadOnlyList<ConfigError> Errors);

/// <summary>An error in the configuration.</summary>
/// <param name="Where">
/// The origin of the invalid value: a file with line and column, a command-line flag, or an environment variable.
/// </param>
/// <param name="Message">What is wrong and what is expected.</param>
public sealed record ConfigError(string Where, string Message)
{
    public override string ToString() => $"{Where}: {Message}";
}
