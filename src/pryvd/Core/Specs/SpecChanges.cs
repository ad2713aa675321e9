using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;

namespace Pryvd.Specs;

/// <summary>Lists the differences between two specs for display, in component file syntax. Default values are omitted.</summary>
internal static class SpecChanges
{
    /// <summary>Number of hash characters shown, enough to tell contents apart.</summary>
    private const int HashCharacters = 12;

    private const string Hash = "sha256";

    /// <summary>The keys whose value is shown to the user as the name of a list entry.</summary>
    private static readonly string[] NameKeys = ["name", "path", "tag", "source"];

    /// <summary>Compares two specs.</summary>
    /// <param name="before">Null for a new component.</param>
    public static IReadOnlyList<FieldChange> Compare(ComponentSpec? before, ComponentSpec after) =>
        [
            .. Between("", before is null ? null : SpecYamlWriter.ToYaml(before), SpecYamlWriter.ToYaml(after))
                .Where(change => change.Path != "component"),
        ];

    private static IEnumerable<FieldChange> Between(string path, YamlNode? before, YamlNode? after, bool isEntry = false)
    {
        var (old, now) = (Format(path, before), Format(path, after));
        if (old == now)
        {
            return [];
        }

        if (
            AreBothNullOr<YamlMap>(before, after)
            && !(isEntry && (before is null || after is null))
            && (old, now) is not (("", "{}") or ("{}", ""))
        )
        {
            return CompareMaps(path, before as YamlMap, after as YamlMap);
        }

        if (
            AreBothNullOr<YamlList>(before, after)
            && Items(before).Concat(Items(after)).ToList() is { Count: > 0 } items
            && items.TrueForAll(item => item is YamlMap)
        )
        {
            return CompareLists(path, Items(before), Items(after));
        }

        return [new FieldChange(path, old, now)];
    }

    private static IEnumerable<FieldChange> CompareMaps(string path, YamlMap? before, YamlMap? after) =>
        Keys(before)
            .Union(Keys(after), StringComparer.Ordinal)
            .SelectMany(key => Between(path.Length == 0 ? key : $"{path}.{key}", before?.Find(key), after?.Find(key)));

    private static IEnumerable<FieldChange> CompareLists(
        string path,
        IReadOnlyList<YamlNode> before,
        IReadOnlyList<YamlNode> after
    )
    {
        var (old, now) = (ByName(before), ByName(after));
        return old
            .Keys.Union(now.Keys, StringComparer.Ordinal)
            .SelectMany(name =>
                Between($"{path}{name}", old.GetValueOrDefault(name), now.GetValueOrDefault(name), isEntry: true)
            );
    }

    /// <summary>Indexes list entries by name. Entries that share a name are indexed by position.</summary>
    private static Dictionary<string, YamlNode> ByName(IReadOnlyList<YamlNode> items)
    {
        var names = items.Select(item => NameOf((YamlMap)item)).ToList();
        return items
            .Select((item, i) => (Name: names.Count(name => name == names[i]) == 1 ? $".{names[i]}" : $"[{i}]", item))
            .ToDictionary(entry => entry.Name, entry => entry.item, StringComparer.Ordinal);
    }

    /// <summary>
    /// Returns the display name of a list entry. An unnamed health check is identified by its first key, which is the check type.
    /// </summary>
    private static string NameOf(YamlMap item) =>
        NameKeys.Select(item.Find).OfType<YamlText>().FirstOrDefault()?.Value ?? item.Entries[0].Key.Value;

    private static IReadOnlyList<YamlNode> Items(YamlNode? node) => (node as YamlList)?.Items ?? [];

    private static IEnumerable<string> Keys(YamlMap? map) => map?.Entries.Select(entry => entry.Key.Value) ?? [];

    private static bool AreBothNullOr<T>(YamlNode? before, YamlNode? after) => before is null or T && after is null or T;

    private static string Format(string path, YamlNode? node) =>
        node is YamlText hash && path.EndsWith($".{Hash}", StringComparison.Ordinal)
            ? Clip.To(hash.Value, HashCharacters)
            : SpecYaml.FormatInline(node);
}
