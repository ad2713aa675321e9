using Pryvd.Model.Components;
using Pryvd.Model.Schema;
using Pryvd.Specs.Yaml;

namespace Pryvd.Specs;

/// <summary>Formats a spec as a component file. Applying that file yields the same spec.</summary>
internal static class SpecYaml
{
    public static string Format(ComponentSpec spec) => Format(SpecYamlWriter.ToYaml(spec));

    /// <summary>Formats the document of a component file.</summary>
    public static string Format(YamlMap document)
    {
        var file = new ComponentFileWriter();
        Write(file, document);
        return file.ToString();
    }

    /// <summary>Formats a value in YAML flow style: <c>{http: /health, every: 5s}</c>.</summary>
    public static string FormatInline(YamlNode? value) =>
        value switch
        {
            null => "",
            YamlText { IsPlain: true } plain => plain.Value,
            YamlText text => YamlQuoting.Format(text.Value),
            YamlList list => $"[{string.Join(", ", list.Items.Select(FormatInline))}]",
            YamlMap map =>
                $"{{{string.Join(", ", map.Entries.Select(entry => $"{FormatInline(entry.Key)}: {FormatInline(entry.Value)}"))}}}",
            _ => throw new ArgumentOutOfRangeException(nameof(value)),
        };

    private static void Write(ComponentFileWriter file, YamlMap map) =>
        map.Entries.ToList().ForEach(entry => Write(file, entry.Key.Value, entry.Value));

    private static void Write(ComponentFileWriter file, string key, YamlNode value)
    {
        var name = YamlQuoting.Format(key);
        switch (value)
        {
            case YamlText { IsPlain: false } text:
                file.Add(key, text.Value);
                break;
            case YamlList list when list.Items.All(item => item is YamlText):
                file.Add(name, [.. list.Items.Cast<YamlText>().Select(item => item.Value)]);
                break;
            case YamlList list when list.Items.All(item => item is YamlMap):
                file.Group(name, () => list.Items.Cast<YamlMap>().ToList().ForEach(item => file.Item(() => Write(file, item))));
                break;
            case YamlMap { Entries.Count: > 0 } map:
                file.Group(name, () => Write(file, map));
                break;
            default:
                file.AddUnquoted(name, FormatInline(value));
                break;
        }
    }
}
