using System.Globalization;

namespace Pryvd.Model.Fields;

/// <summary>Reads values from validated YAML nodes, and creates YAML nodes from values.</summary>
internal static class Nodes
{
    public static readonly YamlMap Nothing = new(default, []);

    public static string Text(this YamlMap map, string key, string otherwise = "") => map.Find(key) is YamlText text ? text.Value : otherwise;

    /// <summary>Reads an executable and its arguments, given as one string or as a list.</summary>
    public static IReadOnlyList<string> Command(YamlNode node) => node is YamlText text ? ShellWords.Split(text.Value)?.Words ?? [] : Texts(node);

    public static IReadOnlyList<string> Texts(YamlNode? node) => node switch
    {
        YamlList list => [.. list.Items.OfType<YamlText>().Select(text => text.Value)],
        YamlText text => [text.Value],
        _ => [],
    };

    public static YamlText Of(string text) => new(default, text, IsPlain: false);

    public static YamlText Of(int number) => Of(number.ToString(CultureInfo.InvariantCulture));

    public static YamlText Of(bool flag) => new(default, flag ? "true" : "false", IsPlain: true);

    public static YamlList Of(IEnumerable<string> texts) => new(default, [.. texts.Select(Of)]);

    /// <summary>Creates a map, omitting entries whose value is null.</summary>
    public static YamlMap Map(params IEnumerable<(string Key, YamlNode? Value)> entries) =>
        new(default, [.. entries.Where(entry => entry.Value is not null).Select(entry => KeyValuePair.Create(Of(entry.Key), entry.Value!))]);

    public static YamlMap? OrNull(this YamlMap map) => map.Entries.Count > 0 ? map : null;
}
