using System.Text.Json.Nodes;

namespace Pryvd.Model.Fields;

/// <summary>A list whose items all have the same schema.</summary>
/// <param name="Meaning">Describes the whole list in error messages.</param>
internal sealed record ListShape(Shape Item, string Meaning) : Shape
{
    public override string Expected => Meaning;

    public override bool Fits(YamlNode node) => node is YamlList;

    public override IEnumerable<ShapeFault> Check(YamlNode node) => ((YamlList)node).Items.SelectMany(item => Item.Judge("an entry", item));

    public override JsonObject Schema() => new() { ["type"] = "array", ["items"] = Item.Schema() };
}

/// <summary>A map whose keys the user chooses and whose values all have the same schema.</summary>
internal sealed record MapShape(Shape Value, string Meaning) : Shape
{
    public override string Expected => Meaning;

    public override bool Fits(YamlNode node) => node is YamlMap;

    public override IEnumerable<ShapeFault> Check(YamlNode node) => ((YamlMap)node).Entries.SelectMany(entry => Value.Judge($"'{entry.Key.Value}'", entry.Value));

    public override JsonObject Schema() => new() { ["type"] = "object", ["additionalProperties"] = Value.Schema() };
}

/// <summary>One key of an object.</summary>
internal sealed record Key(string Name, Shape Shape, string Description, bool IsRequired = false);

/// <summary>An object with a fixed set of keys, each with its own schema.</summary>
/// <param name="OneOf">Exactly one of these keys must be present. Empty if none is required.</param>
/// <param name="AtMostOneOf">At most one of these keys may be present.</param>
internal sealed record ObjectShape(IReadOnlyList<Key> Keys, IReadOnlyList<string> OneOf, IReadOnlyList<string> AtMostOneOf) : Shape
{
    /// <summary>Maps the key names of other tools to ours, for suggestions.</summary>
    private static readonly Dictionary<string, string> Elsewhere = new(StringComparer.Ordinal)
    {
        ["name"] = "component", ["cmd"] = "command", ["exec"] = "command", ["env"] = "environment", ["health"] = "checks", ["healthcheck"] = "checks", ["instances"] = "count", ["scale"] = "count", ["volumes"] = "data", ["cron"] = "schedule",
    };

    public ObjectShape(params Key[] keys)
        : this(keys, [], [])
    {
    }

    private IEnumerable<string> Names => Keys.Select(key => key.Name);

    /// <summary>At least one of these keys must be present. Empty if none is required.</summary>
    public IReadOnlyList<string> AnyOf { get; init; } = [];

    public override string Expected => $"a mapping with keys ({string.Join(", ", Keys.Select(key => key.Name))})";

    public override bool Fits(YamlNode node) => node is YamlMap;

    public override IEnumerable<ShapeFault> Check(YamlNode node)
    {
        var map = (YamlMap)node;
        var meant = map.Entries.Select(entry => Near(entry.Key)).OfType<string>().ToHashSet(StringComparer.Ordinal);
        var strange = map.Entries.Select(entry => entry.Key).FirstOrDefault(key => !Names.Contains(key.Value) && Near(key) is null);
        return map.Entries.SelectMany(entry => Check(entry, isListed: ReferenceEquals(entry.Key, strange))).Concat(Missing(map, meant)).Concat(Together(map, meant));
    }

    public override JsonObject Schema()
    {
        var schema = new JsonObject
        {
            ["type"] = "object",
            ["properties"] = new JsonObject(Keys.Select(key => KeyValuePair.Create(key.Name, (JsonNode?)Described(key)))),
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
    /// <param name="isListed">Whether the error for an unknown key lists the known keys. Only the first such error does.</param>
    private IEnumerable<ShapeFault> Check(KeyValuePair<YamlText, YamlNode> entry, bool isListed)
    {
        var (key, value) = entry;
        if (Keys.FirstOrDefault(known => known.Name == key.Value) is { } found)
        {
            return found.Shape.Judge($"'{found.Name}'", value);
        }

        var hint = "";
        if (Near(key) is { } near)
        {
            hint = $". Did you mean '{near}'?";
        }
        else if (isListed)
        {
            hint = $". Valid keys are {string.Join(", ", Names)}";
        }

        return [new ShapeFault(key.At, $"there is no key '{Clip.To(key.Value, 64)}' here{hint}")];
    }

    /// <summary>
    /// Returns the key that an unknown key probably means. Returns null for a known key, or if no key is similar.
    /// </summary>
    private string? Near(YamlText key)
    {
        if (Names.Contains(key.Value))
        {
            return null;
        }

        if (Elsewhere.TryGetValue(key.Value, out var synonym) && Names.Contains(synonym))
        {
            return synonym;
        }

        return Nearest.To(Clip.To(key.Value, 64), Names);
    }

    /// <summary>Reports required keys that are missing.</summary>
    /// <param name="meant">Keys that are present but misspelled, and so are not reported again.</param>
    private IEnumerable<ShapeFault> Missing(YamlMap map, HashSet<string> meant) => Keys
        .Where(key => key.IsRequired && map.Find(key.Name) is null && !meant.Contains(key.Name))
        .Select(key => new ShapeFault(map.At, $"'{key.Name}' is missing: {key.Description}"));

    private IEnumerable<ShapeFault> Together(YamlMap map, HashSet<string> meant)
    {
        if (OneOf.Count > 0 && OneOf.Count(name => map.Find(name) is not null || meant.Contains(name)) != 1)
        {
            yield return new ShapeFault(map.At, $"give exactly one of {string.Join(", ", OneOf)}");
        }

        if (AnyOf.Count > 0 && AnyOf.All(name => map.Find(name) is null && !meant.Contains(name)))
        {
            yield return new ShapeFault(map.At, $"'{AnyOf[0]}' is missing: {Keys.First(key => key.Name == AnyOf[0]).Description}");
        }

        if (AtMostOneOf.Count(name => map.Find(name) is not null) > 1)
        {
            yield return new ShapeFault(map.At, $"give only one of {string.Join(", ", AtMostOneOf)}");
        }
    }

    private static JsonObject Described(Key key)
    {
        var schema = key.Shape.Schema();
        schema["description"] = key.Description;
        return schema;
    }

    private static JsonNode Requires(string name) => Requires([name]);

    private static JsonNode Requires(params string[] names) => new JsonObject { ["required"] = new JsonArray([.. names.Select(name => (JsonNode)name)]) };
}

/// <summary>A value with a short and a long form, which are distinguished by the type of the YAML node.</summary>
internal sealed record EitherShape(Shape Short, Shape Long) : Shape
{
    public override string Expected => $"{Short.Expected}, or {Long.Expected}";

    public override bool Fits(YamlNode node) => Short.Fits(node) || Long.Fits(node);

    public override IEnumerable<ShapeFault> Check(YamlNode node) => (Short.Fits(node) ? Short : Long).Check(node);

    public override JsonObject Schema() => new() { ["anyOf"] = new JsonArray(Short.Schema(), Long.Schema()) };
}
