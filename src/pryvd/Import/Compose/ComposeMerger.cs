using Pryvd.Model.Schema;
using Pryvd.Specs.Yaml;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Merges compose files according to the compose specification: maps and lists are extended, and all other values are replaced.
/// </summary>
internal static class ComposeMerger
{
    private const string Services = "services";

    /// <summary>The compose keys whose value is a map with user-chosen keys.</summary>
    private static readonly string[] UserNamedMaps =
    [
        Services,
        "networks",
        "volumes",
        "configs",
        "secrets",
        "services.*.ulimits",
    ];

    /// <summary>
    /// The compose keys whose list or map value is replaced as a whole by a later file, instead of being merged.
    /// </summary>
    private static readonly HashSet<string> ReplacedKeys = new(
        ["services.*.command", "services.*.entrypoint", "services.*.healthcheck.test", "services.*.ulimits.*"],
        StringComparer.Ordinal
    );

    /// <summary>The compose keys whose value may be written either as a list of name-value pairs or as a map.</summary>
    private static readonly HashSet<string> Pairs = new(
        "annotations dns dns_opt dns_search env_file environment extra_hosts label_file labels sysctls tmpfs deploy.labels build.args build.labels"
            .Split(' ')
            .Select(key => $"services.*.{key}"),
        StringComparer.Ordinal
    );

    /// <summary>The compose keys whose value may be written either as a map or as a list of the map's keys.</summary>
    private static readonly HashSet<string> Groups = new(
        "depends_on networks models".Split(' ').Select(key => $"services.*.{key}"),
        StringComparer.Ordinal
    );

    public static YamlMap MergeDocuments(YamlMap lower, YamlMap upper) => MergeMaps(lower, upper, "");

    public static YamlMap MergeServices(YamlMap lower, YamlMap upper) => MergeMaps(lower, upper, $"{Services}.*");

    /// <summary>Removes the YAML tags that are only needed for merging, and the values tagged for reset.</summary>
    public static YamlNode RemoveMergeTags(YamlNode node) =>
        node switch
        {
            YamlMap map => map with
            {
                Tag = "",
                Entries =
                [
                    .. map
                        .Entries.Where(entry => entry.Value.Tag != YamlTags.Reset)
                        .Select(entry => KeyValuePair.Create(entry.Key, RemoveMergeTags(entry.Value))),
                ],
            },
            YamlList list => list with
            {
                Tag = "",
                Items = [.. list.Items.Where(item => item.Tag != YamlTags.Reset).Select(RemoveMergeTags)],
            },
            _ => node with { Tag = "" },
        };

    private static YamlMap MergeMaps(YamlMap lower, YamlMap upper, string path)
    {
        var (own, known) = (
            upper.Entries.ToDictionary(entry => entry.Key.Value, entry => entry.Value, StringComparer.Ordinal),
            lower.Entries.Select(entry => entry.Key.Value).ToHashSet(StringComparer.Ordinal)
        );
        return upper with
        {
            Entries =
            [
                .. lower.Entries.Select(entry =>
                    own.TryGetValue(entry.Key.Value, out var value)
                        ? KeyValuePair.Create(entry.Key, Merge(entry.Value, value, ChildPath(path, entry.Key.Value)))
                        : entry
                ),
                .. upper.Entries.Where(entry => !known.Contains(entry.Key.Value)),
            ],
        };
    }

    private static string ChildPath(string path, string key)
    {
        if (path.Length == 0)
        {
            return key;
        }

        return UserNamedMaps.Contains(path, StringComparer.Ordinal) ? $"{path}.*" : $"{path}.{key}";
    }

    private static YamlNode Merge(YamlNode lower, YamlNode upper, string path) =>
        (lower, upper) switch
        {
            // Keep a YAML tag such as !reset or !override, because it must also apply to the files merged beneath this one.
            _ when upper.Tag.Length > 0 || lower.Tag == YamlTags.Reset || ReplacedKeys.Contains(path) => upper,
            _ when Pairs.Contains(path) => new YamlList(upper.At, [.. Items(lower), .. Items(upper)]) { Tag = lower.Tag },
            (_, YamlText { IsNull: true }) => lower,
            _ when Groups.Contains(path) => MergeMaps(ToMap(lower), ToMap(upper), path),
            _ when path == $"{Services}.*.build" => MergeMaps(Build(lower), Build(upper), path),
            (YamlMap one, YamlMap two)
                when path == $"{Services}.*.logging"
                    && one.Find("driver") is YamlText previous
                    && two.Find("driver") is YamlText driver
                    && previous.Value != driver.Value => two,
            (YamlMap one, YamlMap two) => MergeMaps(one, two, path) with { Tag = lower.Tag },
            (YamlList one, YamlList two) => new YamlList(two.At, [.. one.Items, .. two.Items]) { Tag = lower.Tag },
            _ => upper,
        };

    private static IEnumerable<YamlNode> Items(YamlNode node) =>
        node switch
        {
            YamlList list => list.Items,
            YamlMap map => map.Entries.SelectMany(entry =>
                entry.Value is YamlList several
                    ? several.Items.Select(item => Pair(entry.Key, item))
                    : [Pair(entry.Key, entry.Value)]
            ),
            YamlText { IsNull: true } => [],
            _ => [node],
        };

    private static YamlText Pair(YamlText key, YamlNode value) =>
        new(
            key.At,
            value is YamlText { IsNull: false } text
                ? $"{key.Value}={(text.IsPlain ? PlainScalar.Normalize(text.Value) : text.Value)}"
                : key.Value,
            IsPlain: false
        );

    private static YamlMap ToMap(YamlNode node) =>
        node switch
        {
            YamlMap map => map,
            YamlList list => new YamlMap(
                list.At,
                [
                    .. list
                        .Items.OfType<YamlText>()
                        .DistinctBy(item => item.Value)
                        .Select(item => KeyValuePair.Create(item, (YamlNode)new YamlText(item.At, "", IsPlain: true))),
                ]
            ),
            _ => new YamlMap(node.At, []),
        };

    private static YamlMap Build(YamlNode node) =>
        node is YamlMap map
            ? map
            : new YamlMap(node.At, [KeyValuePair.Create(new YamlText(node.At, "context", IsPlain: true), node)]);
}
