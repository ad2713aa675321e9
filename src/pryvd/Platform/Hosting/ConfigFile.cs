using Pryvd.Model;
using Pryvd.Specs.Yaml;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Pryvd.Hosting;

/// <summary>
/// Parses pryvd.yaml into settings, without validating the values. The settings are not nested, so a streaming parser is used. It
/// never builds a structure deeper than a list or map of strings.
/// </summary>
internal sealed class ConfigFile
{
    // Maximum file length, far above any real configuration. It also limits the nesting depth, because parsing deep nesting takes
    // quadratic time.
    public const int MaxLength = 16 * 1024;

    private readonly string _name;
    private readonly YamlParser _parser;
    private readonly List<Setting> _settings = [];
    private readonly List<ConfigError> _errors = [];

    private ConfigFile(string name, string text)
    {
        _name = name;
        _parser = new YamlParser(text);
    }

    /// <param name="name">The file's name, for messages.</param>
    public static (IReadOnlyList<Setting> Settings, IReadOnlyList<ConfigError> Problems) Read(string name, string text)
    {
        if (IsEmpty(text))
        {
            return ([], []);
        }

        var file = new ConfigFile(name, text);
        if (text.Length > MaxLength)
        {
            return ([], [new ConfigError(name, $"the file has {text.Length} characters; at most {MaxLength} are allowed.")]);
        }

        try
        {
            file.ReadDocument();
        }
        catch (YamlException e)
        {
            file._errors.Add(new ConfigError(file.Where(e.Start), $"invalid YAML: {e.Message}"));
        }

        return (file._settings, file._errors);
    }

    /// <summary>
    /// Whether the file contains only comments, like the default file that the package installs. Such a file does not need to be
    /// parsed.
    /// </summary>
    private static bool IsEmpty(string text) =>
        text.Length <= MaxLength && text.Split('\n').All(line => line.TrimEnd('\r') is "" or ['#', ..]);

    private void ReadDocument()
    {
        _parser.Consume<StreamStart>();
        if (_parser.TryConsume<StreamEnd>(out _))
        {
            return;
        }

        _parser.Consume<DocumentStart>();
        if (_parser.TryConsume<MappingStart>(out _))
        {
            ReadSettings();
            RequireEnd();
        }
        else if (_parser.Current is not Scalar { Value: "" })
        {
            Report(_parser.Current!, "the file must contain settings, one 'key: value' per line.");
        }
    }

    private void RequireEnd()
    {
        _parser.Consume<DocumentEnd>();
        if (_parser.Current is not StreamEnd)
        {
            Report(_parser.Current!, "a second YAML document begins here; only one is allowed.");
        }
    }

    private void ReadSettings()
    {
        while (!_parser.TryConsume<MappingEnd>(out _))
        {
            var known = _parser.TryConsume<Scalar>(out var key) ? FindKey(key) : RejectKey();
            if (known is null)
            {
                _parser.SkipThisAndNestedEvents();
                continue;
            }

            ReadValue(known);
        }
    }

    private SettingKey? RejectKey()
    {
        Report(_parser.Current!, "a key must be a plain string.");
        _parser.SkipThisAndNestedEvents();
        return null;
    }

    private SettingKey? FindKey(Scalar key)
    {
        var known = SettingKey.All.FirstOrDefault(candidate => candidate.Key == key.Value);
        if (known is null)
        {
            Report(
                key,
                $"unknown key '{key.Value}'.{SpellingSuggestion.Hint(key.Value, SettingKey.All.Select(candidate => candidate.Key))}"
            );
            return null;
        }

        if (_settings.Any(setting => setting.Key == known.Key))
        {
            Report(key, $"'{known.Key}' is set twice; remove the duplicate.");
            return null;
        }

        return known;
    }

    private void ReadValue(SettingKey key)
    {
        var items = (key.Kind, _parser.Current) switch
        {
            (SettingKind.Text or SettingKind.Path, Scalar) => [ReadText(key.Key)],
            (SettingKind.List, SequenceStart) => ReadList(key.Key),
            (SettingKind.Map, MappingStart) => ReadMap(key.Key),
            _ => RejectValue(key),
        };
        _settings.Add(new Setting(key.Key, items.OfType<SettingItem>().ToList()));
    }

    private List<SettingItem?> ReadList(string key)
    {
        _parser.MoveNext();
        var items = new List<SettingItem?>();
        while (!_parser.TryConsume<SequenceEnd>(out _))
        {
            items.Add(ReadText(key));
        }

        return items;
    }

    private List<SettingItem?> ReadMap(string key)
    {
        _parser.MoveNext();
        var items = new List<SettingItem?>();
        while (!_parser.TryConsume<MappingEnd>(out _))
        {
            var name = ReadText(key);
            var value = ReadText(key);
            items.Add(name is null || value is null ? null : new SettingItem($"{name.Text}={value.Text}", name.Where));
        }

        return items;
    }

    private SettingItem? ReadText(string key)
    {
        if (_parser.TryConsume<Scalar>(out var scalar) && !IsNull(scalar))
        {
            return new SettingItem(scalar.Value, Where(scalar.Start));
        }

        Report((ParsingEvent?)scalar ?? _parser.Current!, $"'{key}' needs a string value.");
        if (scalar is null)
        {
            _parser.SkipThisAndNestedEvents();
        }

        return null;
    }

    private List<SettingItem?> RejectValue(SettingKey key)
    {
        var expected = key.Kind switch
        {
            SettingKind.List => "a list (one '- value' per line)",
            SettingKind.Map => "a map (one 'name: value' per line)",
            _ => "one value",
        };
        Report(_parser.Current!, $"'{key.Key}' needs {expected}.");
        _parser.SkipThisAndNestedEvents();
        return [];
    }

    private static bool IsNull(Scalar scalar) => scalar is { Style: ScalarStyle.Plain, Value: "" or "~" or "null" };

    private void Report(ParsingEvent at, string message) => _errors.Add(new ConfigError(Where(at.Start), message));

    private string Where(Mark mark) => $"{_name}:{mark.Line}:{mark.Column}";
}
