using System.Globalization;

namespace Pryvd.Model.Schema;

/// <summary>Reads values from validated YAML nodes, and creates YAML nodes from values.</summary>
internal static class YamlNodes
{
    public static readonly YamlMap EmptyMap = new(default, []);

    public static string Text(this YamlMap map, string key, string fallback = "") =>
        map.Find(key) is YamlText text ? text.Value : fallback;

    /// <summary>Returns null if the key is missing or is not a Boolean.</summary>
    public static bool? Flag(this YamlMap map, string key) => BooleanSchema.Read(map.Text(key));

    /// <summary>Returns null if the key is missing or is not a number.</summary>
    public static int? Number(this YamlMap map, string key) => NumberSchema.Read(map.Text(key));

    /// <summary>Reads an executable and its arguments, given as one string or as a list.</summary>
    public static IReadOnlyList<string> Command(YamlNode node) =>
        node is YamlText text ? SplitCommand.Split(text.Value)?.Arguments ?? [] : Strings(node);

    public static IReadOnlyList<string> Strings(YamlNode? node) =>
        node switch
        {
            YamlList list => [.. list.Items.OfType<YamlText>().Select(text => text.Value)],
            YamlText text => [text.Value],
            _ => [],
        };

    public static YamlText From(string text) => new(default, text, IsPlain: false);

    public static YamlText From(int number) => From(number.ToString(CultureInfo.InvariantCulture));

    public static YamlText From(bool flag) => new(default, flag ? "true" : "false", IsPlain: true);

    public static YamlList From(IEnumerable<string> values) => new(default, [.. values.Select(From)]);

    /// <summary>Creates a map, omitting entries whose value is null.</summary>
    public static YamlMap Map(params IEnumerable<(string Key, YamlNode? Value)> entries) =>
        new(
            default,
            [
                .. entries
                    .Where(entry => entry.Value is not null)
                    .Select(entry => KeyValuePair.Create(From(entry.Key), entry.Value!)),
            ]
        );

    public static YamlMap? OrNull(this YamlMap map) => map.Entries.Count > 0 ? map : null;
}
