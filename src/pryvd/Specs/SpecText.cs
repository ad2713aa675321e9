using Pryvd.Model.Components;
using Pryvd.Specs.Compose;
using Pryvd.Model.Fields;
using Pryvd.Specs.Yaml;

namespace Pryvd.Specs;

/// <summary>Formats a spec as a component file. Applying that file yields the same spec.</summary>
internal static class SpecText
{
    public static string Of(ComponentSpec spec) => Of(SpecWords.Of(spec));

    /// <summary>Formats the document of a component file.</summary>
    public static string Of(YamlMap document)
    {
        var file = new ComponentText();
        Write(file, document);
        return file.ToString();
    }

    /// <summary>Formats a value in YAML flow style: <c>{http: /health, every: 5s}</c>.</summary>
    public static string InLine(YamlNode? value) => value switch
    {
        null => "",
        YamlText { IsPlain: true } plain => plain.Value,
        YamlText text => PlainText.Of(text.Value),
        YamlList list => $"[{string.Join(", ", list.Items.Select(InLine))}]",
        YamlMap map => $"{{{string.Join(", ", map.Entries.Select(entry => $"{InLine(entry.Key)}: {InLine(entry.Value)}"))}}}",
        _ => throw new ArgumentOutOfRangeException(nameof(value)),
    };

    private static void Write(ComponentText file, YamlMap map) => map.Entries.ToList().ForEach(entry => Write(file, entry.Key.Value, entry.Value));

    private static void Write(ComponentText file, string key, YamlNode value)
    {
        var name = PlainText.Of(key);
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
                file.Amount(name, InLine(value));
                break;
        }
    }
}
