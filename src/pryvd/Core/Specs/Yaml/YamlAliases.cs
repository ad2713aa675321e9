using Pryvd.Model.Schema;

namespace Pryvd.Specs.Yaml;

/// <summary>The YAML tags that compose files use.</summary>
internal static class YamlTags
{
    /// <summary>Forces a value to be a string.</summary>
    public const string Text = "tag:yaml.org,2002:str";

    /// <summary>Removes the value set by an earlier file.</summary>
    public const string Reset = "!reset";

    /// <summary>Replaces the value of an earlier file instead of merging with it.</summary>
    public const string Override = "!override";

    public static readonly string[] Merging = [Reset, Override];
}

/// <summary>
/// Handles the anchors of a document and the merge key <c>&lt;&lt;</c>, which compose files use to share settings.
/// </summary>
internal sealed class YamlAliases
{
    private const string MergeKey = "<<";

    private readonly Dictionary<string, (YamlNode Node, int Values)> _anchors = new(StringComparer.Ordinal);

    /// <summary>Registers an anchor, replacing an earlier one with the same name.</summary>
    /// <param name="nodeCount">The number of YAML nodes that the anchored value contains.</param>
    public void Add(string anchor, YamlNode node, int nodeCount) => _anchors[anchor] = (node, nodeCount);

    public (YamlNode Node, int Values)? Find(string anchor) => _anchors.TryGetValue(anchor, out var found) ? found : null;

    /// <summary>
    /// Resolves a map's merge key. The map's own entries take precedence over merged entries, and earlier merged maps take
    /// precedence over later ones. Returns null if a merged value is not a map.
    /// </summary>
    public static YamlMap? Merged(YamlMap map)
    {
        if (map.Entries.FirstOrDefault(entry => IsMerge(entry.Key)).Value is not { } merged)
        {
            return map;
        }

        var sources = merged is YamlList list ? list.Items : [merged];
        var own = map.Entries.Where(entry => !IsMerge(entry.Key));
        return sources.All(source => source is YamlMap)
            ? new YamlMap(
                map.At,
                [
                    .. own.Concat(sources.SelectMany(source => ((YamlMap)source).Entries))
                        .DistinctBy(entry => entry.Key.Value, StringComparer.Ordinal),
                ]
            )
            : null;
    }

    private static bool IsMerge(YamlText key) => key is { IsPlain: true, Value: MergeKey };
}
