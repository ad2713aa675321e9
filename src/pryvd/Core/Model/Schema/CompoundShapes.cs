using System.Text.Json.Nodes;

namespace Pryvd.Model.Schema;

/// <summary>A list whose items all have the same schema.</summary>
/// <param name="Meaning">Describes the whole list in error messages.</param>
internal sealed record ListSchema(ValueSchema Item, string Meaning) : ValueSchema
{
    public override string Expected => Meaning;

    public override bool Matches(YamlNode node) => node is YamlList;

    public override IEnumerable<SchemaError> Check(YamlNode node) =>
        ((YamlList)node).Items.SelectMany(item => Item.Validate("an entry", item));

    public override JsonObject ToJsonSchema() => new() { ["type"] = "array", ["items"] = Item.ToJsonSchema() };
}

/// <summary>A map whose keys the user chooses and whose values all have the same schema.</summary>
internal sealed record MapSchema(ValueSchema Value, string Meaning) : ValueSchema
{
    public override string Expected => Meaning;

    public override bool Matches(YamlNode node) => node is YamlMap;

    public override IEnumerable<SchemaError> Check(YamlNode node) =>
        ((YamlMap)node).Entries.SelectMany(entry => Value.Validate($"'{entry.Key.Value}'", entry.Value));

    public override JsonObject ToJsonSchema() => new() { ["type"] = "object", ["additionalProperties"] = Value.ToJsonSchema() };
}

internal sealed record SchemaKey(string Name, ValueSchema Schema, string Description, bool IsRequired = false);

/// <summary>An object with a fixed set of keys, each with its own schema.</summary>
/// <param name="OneOf">The object must have exactly one of these keys. An empty list means no such requirement.</param>
/// <param name="AtMostOneOf">At most one of these keys may be present.</param>
internal sealed record ObjectSchema(IReadOnlyList<SchemaKey> Keys, IReadOnlyList<string> OneOf, IReadOnlyList<string> AtMostOneOf)
    : ValueSchema
{
    /// <summary>Maps key names used by other tools to pryvd's key names, for "Did you mean" suggestions.</summary>
    private static readonly Dictionary<string, string> Synonyms = new(StringComparer.Ordinal)
    {
        ["name"] = "component",
        ["cmd"] = "command",
        ["exec"] = "command",
        ["env"] = "environment",
        ["health"] = "checks",
        ["healthcheck"] = "checks",
        ["instances"] = "count",
        ["scale"] = "count",
        ["volumes"] = "data",
        ["cron"] = "schedule",
    };

    public ObjectSchema(params SchemaKey[] keys)
        : this(keys, [], []) { }

    private IEnumerable<string> Names => Keys.Select(key => key.Name);

    /// <summary>The object must have at least one of these keys. An empty list means no such requirement.</summary>
    public IReadOnlyList<string> AnyOf { get; init; } = [];

    public override string Expected => $"a mapping with keys ({string.Join(", ", Keys.Select(key => key.Name))})";

    public override bool Matches(YamlNode node) => node is YamlMap;

    public override IEnumerable<SchemaError> Check(YamlNode node)
    {
        var map = (YamlMap)node;
        var meant = map.Entries.Select(entry => SuggestKey(entry.Key)).OfType<string>().ToHashSet(StringComparer.Ordinal);
        var firstUnknown = map
            .Entries.Select(entry => entry.Key)
            .FirstOrDefault(key => !Names.Contains(key.Value) && SuggestKey(key) is null);
        return map
            .Entries.SelectMany(entry => Check(entry, listsKnownKeys: ReferenceEquals(entry.Key, firstUnknown)))
            .Concat(CheckRequiredKeys(map, meant))
            .Concat(CheckKeyGroups(map, meant));
    }

    public override JsonObject ToJsonSchema()
    {
        var schema = new JsonObject
        {
            ["type"] = "object",
            ["properties"] = new JsonObject(Keys.Select(key => KeyValuePair.Create(key.Name, (JsonNode?)DescribedSchema(key)))),
            ["additionalProperties"] = false,
        };
        if (Keys.Any(key => key.IsRequired))
        {
            schema["required"] = new JsonArray([.. Keys.Where(key => key.IsRequired).Select(key => (JsonNode)key.Name)]);
        }

        if (OneOf.Count > 0)
        {
            schema["oneOf"] = new JsonArray([.. OneOf.Select(Requires)]);
        }

        if (AnyOf.Count > 0)
        {
            schema["anyOf"] = new JsonArray([.. AnyOf.Select(Requires)]);
        }

        if (AtMostOneOf.Count > 0)
        {
            var pairs = AtMostOneOf.SelectMany((first, at) => AtMostOneOf.Skip(at + 1).Select(second => Requires(first, second)));
            schema["not"] = new JsonObject { ["anyOf"] = new JsonArray([.. pairs]) };
        }

        return schema;
    }

    /// <summary>Validates one entry of the object.</summary>
    /// <param name="listsKnownKeys">
    /// Whether the error for an unknown key should list the valid keys. This is done only for the first unknown key.
    /// </param>
    private IEnumerable<SchemaError> Check(KeyValuePair<YamlText, YamlNode> entry, bool listsKnownKeys)
    {
        var (key, value) = entry;
        if (Keys.FirstOrDefault(known => known.Name == key.Value) is { } found)
        {
            return found.Schema.Validate($"'{found.Name}'", value);
        }

        var hint = "";
        if (SuggestKey(key) is { } near)
        {
            hint = $". Did you mean '{near}'?";
        }
        else if (listsKnownKeys)
        {
            hint = $". Valid keys are {string.Join(", ", Names)}";
        }

        return [new SchemaError(key.At, $"there is no key '{Clip.To(key.Value, 64)}' here{hint}")];
    }

    /// <summary>
    /// Returns the key that an unknown key probably means. Returns null for a known key, or if no key is similar.
    /// </summary>
    private string? SuggestKey(YamlText key)
    {
        if (Names.Contains(key.Value))
        {
            return null;
        }

        if (Synonyms.TryGetValue(key.Value, out var synonym) && Names.Contains(synonym))
        {
            return synonym;
        }

        return SpellingSuggestion.FindClosest(Clip.To(key.Value, 64), Names);
    }

    /// <summary>Reports required keys that are missing.</summary>
    /// <param name="meant">
    /// The keys that the file misspells. They are not reported as missing, because the misspelling is already reported.
    /// </param>
    private IEnumerable<SchemaError> CheckRequiredKeys(YamlMap map, HashSet<string> meant) =>
        Keys.Where(key => key.IsRequired && map.Find(key.Name) is null && !meant.Contains(key.Name))
            .Select(key => new SchemaError(map.At, $"'{key.Name}' is missing: {key.Description}"));

    private IEnumerable<SchemaError> CheckKeyGroups(YamlMap map, HashSet<string> meant)
    {
        if (OneOf.Count > 0 && OneOf.Count(name => map.Find(name) is not null || meant.Contains(name)) != 1)
        {
            yield return new SchemaError(map.At, $"give exactly one of {string.Join(", ", OneOf)}");
        }

        if (AnyOf.Count > 0 && AnyOf.All(name => map.Find(name) is null && !meant.Contains(name)))
        {
            yield return new SchemaError(
                map.At,
                $"'{AnyOf[0]}' is missing: {Keys.First(key => key.Name == AnyOf[0]).Description}"
            );
        }

        if (AtMostOneOf.Count(name => map.Find(name) is not null) > 1)
        {
            yield return new SchemaError(map.At, $"give only one of {string.Join(", ", AtMostOneOf)}");
        }
    }

    private static JsonObject DescribedSchema(SchemaKey key)
    {
        var schema = key.Schema.ToJsonSchema();
        schema["description"] = key.Description;
        return schema;
    }

    private static JsonNode Requires(string name) => Requires([name]);

    private static JsonNode Requires(params string[] names) =>
        new JsonObject { ["required"] = new JsonArray([.. names.Select(name => (JsonNode)name)]) };
}

/// <summary>
/// A value that can be written in a short or a long form. The type of the YAML node, such as string or map, decides which form
/// applies.
/// </summary>
internal sealed record EitherSchema(ValueSchema Short, ValueSchema Long) : ValueSchema
{
    public override string Expected => $"{Short.Expected}, or {Long.Expected}";

    public override bool Matches(YamlNode node) => Short.Matches(node) || Long.Matches(node);

    public override IEnumerable<SchemaError> Check(YamlNode node) => (Short.Matches(node) ? Short : Long).Check(node);

    public override JsonObject ToJsonSchema() => new() { ["anyOf"] = new JsonArray(Short.ToJsonSchema(), Long.ToJsonSchema()) };
}
