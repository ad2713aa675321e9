using Pryvd.Model.Fields;

namespace Pryvd.Specs.Compose;

/// <summary>A map in a compose file. It tracks which keys the import uses, so that the unused ones can get a note.</summary>
/// <param name="map">Null if the section does not exist.</param>
internal sealed class Section(YamlMap? map, Texts texts, Notes notes)
{
    private readonly HashSet<string> _taken = new(StringComparer.Ordinal);

    public bool IsThere => map is not null;

    /// <summary>Marks a key as used and returns its value, or null if it is missing or empty.</summary>
    public YamlNode? Take(string key)
    {
        _taken.Add(key);
        return map?.Find(key) is var value and not YamlText { IsNothing: true } ? value : null;
    }

    /// <summary>Returns the value of a key without marking it as used.</summary>
    public YamlNode? Look(string key) => map?.Find(key);

    /// <summary>Returns the text of a value with its variables interpolated.</summary>
    public string Fill(YamlNode value) => texts.Of(value);

    /// <summary>Returns the interpolated text of a value, with secrets replaced by cluster variables.</summary>
    public string Kept(YamlNode value) => texts.Kept(value);

    /// <inheritdoc cref="SealedValues.Seal"/>
    public string Seal(string name, string value) => texts.Seal(name, value);

    /// <inheritdoc cref="SealedValues.KeyOf"/>
    public string KeyOf(string name, string value) => texts.KeyOf(name, value);

    /// <inheritdoc cref="SealedValues.Awaited"/>
    public string Awaited(string name) => texts.Awaited(name);

    /// <inheritdoc cref="Texts.Scope"/>
    public string Scope => texts.Scope;

    /// <summary>Replaces the secrets in a text of the project with cluster variables.</summary>
    public string Within(string text) => texts.Within(text);

    /// <summary>Returns the secrets that a text references, by variable name.</summary>
    public IReadOnlyDictionary<string, string> SecretsIn(string text) => texts.SecretsIn(Compose.Texts.ForComponent(text));

    /// <summary>Returns a variable from the environment or the <c>.env</c> file, or null if it is not set.</summary>
    public string? Variable(string name) => texts.ValueOf(name);

    /// <summary>Returns the value that an instance gets for a variable, with secrets replaced; null if it is not set.</summary>
    public string? Shown(string name) => texts.Main.ShownOf(name);

    /// <summary>
    /// Returns the labels as NAME=VALUE, without marking the key as used. For duplicate names the last one wins, as with override
    /// files.
    /// </summary>
    public IReadOnlyList<string> Labels() => Look("labels") switch
    {
        YamlMap labels => [.. labels.Entries.Select(entry => $"{entry.Key.Value}={Fill(Scalar(entry.Value))}")],
        YamlList labels => [.. labels.Items.Select(Fill).GroupBy(label => label.Split('=')[0], StringComparer.Ordinal).Select(same => same.Last())],
        _ => [],
    };

    /// <summary>The text of a key; null when it is missing or empty.</summary>
    public string? Text(string key) => texts.Of(Take(key)) is { Length: > 0 } text ? text : null;

    /// <summary>Returns a path relative to the main compose file, or null if the key is missing or empty.</summary>
    public string? Path(string key) => Text(key) is { } path ? texts.PathOf(path, Look(key)!.At) : null;

    public bool IsTrue(string key) => Text(key)?.ToLowerInvariant() is "true" or "yes" or "on" or "y";

    /// <summary>Normalizes an unquoted number or Boolean the way compose does.</summary>
    public static YamlNode Scalar(YamlNode value) => value is YamlText { IsPlain: true } plain ? plain with { Value = PlainScalar.Of(plain.Value) } : value;

    /// <summary>The items of a list; a value that is no list counts as one item.</summary>
    public IReadOnlyList<YamlNode> Items(string key) => Take(key) switch
    {
        null => [],
        YamlList list => list.Items,
        var single => [single],
    };

    public IReadOnlyList<string> Texts(string key) => [.. Items(key).Select(texts.Of)];

    /// <summary>Returns the arguments of a command, which may contain cluster variables.</summary>
    public IReadOnlyList<string> Words(string key)
    {
        var words = Items(key).Select(texts.Among).ToList();
        return [.. words.Select((word, at) => at == 0 ? word : texts.Behind(words[at - 1], word))];
    }

    public Section Sub(string key) => new(Take(key) as YamlMap, texts, notes);

    public Section Of(YamlMap item) => new(item, texts, notes);

    /// <summary>Reads a quantity. An invalid one is skipped with a note.</summary>
    /// <param name="read">Converts the text; returns null if it is invalid.</param>
    /// <param name="form">Describes the expected value, for the note.</param>
    public string? Amount(string key, Func<string, string?> read, string form)
    {
        if (Text(key) is not { } text)
        {
            return null;
        }

        var amount = read(text);
        if (amount is null)
        {
            Note(key, $"'{Model.Clip.To(text, 64)}' is not {form}, and was left out");
        }

        return amount;
    }

    /// <summary>Returns the position of a key, or of the map if the key is missing.</summary>
    public Place PlaceOf(string key) => map?.Entries.FirstOrDefault(entry => entry.Key.Value == key).Key?.At ?? map?.At ?? default;

    public void Note(string key, string advice) => notes.Add(PlaceOf(key), key, advice);

    /// <summary>Adds the standard advice for a key that has no equivalent.</summary>
    public void NoteLack(string key, string path) => notes.Rest(PlaceOf(key), key, path);

    public void Note(Place at, string key, string advice) => notes.Add(at, key, advice);

    public void Note(ServiceVariable variable, string advice) => notes.Add(new ImportNote(variable.File ?? notes.File, variable.Line, variable.Name, advice));

    /// <summary>Adds notes for all unused keys, except extensions and empty values.</summary>
    /// <param name="prefix">The parent keys of this map, such as <c>deploy.</c></param>
    public void NoteRest(string prefix = "")
    {
        foreach (var (key, value) in map?.Entries ?? [])
        {
            if (!_taken.Contains(key.Value) && !key.Value.StartsWith("x-", StringComparison.Ordinal) && value is not (YamlText { IsNothing: true } or YamlList { Items.Count: 0 } or YamlMap { Entries.Count: 0 }))
            {
                notes.Rest(key.At, key.Value, prefix + key.Value);
            }
        }
    }
}
