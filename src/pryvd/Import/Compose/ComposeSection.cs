using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>A map in a compose file. Tracks which keys the import reads, so that unused keys can be reported.</summary>
/// <param name="map">The YAML map, or null if the section does not exist.</param>
internal sealed class ComposeSection(YamlMap? map, ComposeInterpolator interpolator, ImportNotes notes)
{
    private readonly HashSet<string> _taken = new(StringComparer.Ordinal);

    public bool Exists => map is not null;

    /// <summary>The settings of a service that have been traced.</summary>
    public List<TextSource> Sources { get; } = [];

    public IEnumerable<string> Names => (map?.Entries ?? []).Select(entry => entry.Key.Value);

    /// <summary>Marks a key as used and returns its value, or null if it is missing or empty.</summary>
    public YamlNode? Take(string key)
    {
        _taken.Add(key);
        return map?.Find(key) is var value and not YamlText { IsNull: true } ? value : null;
    }

    /// <summary>Returns the value of a key without marking it as used.</summary>
    public YamlNode? Peek(string key) => map?.Find(key);

    /// <summary>Returns the text of a value with its variables interpolated.</summary>
    public string Fill(YamlNode value) => interpolator.Interpolate(value);

    /// <summary>Returns the interpolated text of a value, with secrets replaced by cluster variables.</summary>
    public string FillWithoutSecrets(YamlNode value) => interpolator.FillWithoutSecrets(value);

    /// <inheritdoc cref="SecretExtractor.Seal"/>
    public string Seal(string name, string value) => interpolator.Seal(name, value);

    /// <inheritdoc cref="ComposeInterpolator.Seal(TextSource, string)"/>
    public string Seal(TextSource source, string text) => interpolator.Seal(source, text);

    /// <inheritdoc cref="ComposeInterpolator.SealWritten"/>
    public string SealWritten(string name, string text) => interpolator.SealWritten(name, text);

    /// <summary>Finds the variables that a setting of this service reads, and adds the result to <see cref="Sources"/>.</summary>
    public TextSource Trace(string name, YamlNode? setting) => AddSource(interpolator.Trace(name, setting));

    public TextSource AddSource(TextSource source)
    {
        Sources.Add(source);
        return source;
    }

    /// <summary>Traces a config or a secret, which any service may use.</summary>
    /// <param name="name">The name under which its content would be stored as a secret.</param>
    public TextSource TraceContent(string name) =>
        AddSharedSource(
            Text("environment") is { } variable
                ? interpolator.TraceVariable(name, variable, PositionOf("environment"))
                : interpolator.Trace(name, Peek("content"))
        );

    public TextSource AddSharedSource(TextSource source)
    {
        interpolator.SharedSources.Add(source);
        return source;
    }

    /// <inheritdoc cref="SecretExtractor.KeyOf"/>
    public string KeyOf(string name, string value) => interpolator.KeyOf(name, value);

    /// <inheritdoc cref="SecretExtractor.KeyForMissingValue"/>
    public string KeyForMissingValue(string name) => interpolator.KeyForMissingValue(name);

    /// <inheritdoc cref="ComposeInterpolator.Scope"/>
    public string Scope => interpolator.Scope;

    /// <summary>Replaces the secrets in a string from the compose project with references to cluster variables.</summary>
    public string ReplaceSecrets(string text) => interpolator.ReplaceSecrets(text);

    /// <summary>Returns the secrets that a text references, by variable name.</summary>
    public IReadOnlyDictionary<string, string> SecretsIn(string text) =>
        interpolator.SecretsIn(Compose.ComposeInterpolator.ForComponent(text));

    /// <summary>Returns a variable from the environment or the <c>.env</c> file, or null if it is not set.</summary>
    public string? Variable(string name) => interpolator.ValueOf(name);

    /// <summary>
    /// Returns the value of a variable with secrets replaced by placeholders, or null if the variable is not set.
    /// </summary>
    public string? PublicValueOf(string name) => interpolator.Main.PublicValueOf(name);

    /// <summary>
    /// Returns the 'labels' entries as NAME=VALUE, without marking that key as imported. If a name occurs twice, the last value
    /// is used, as with override files.
    /// </summary>
    public IReadOnlyList<string> Labels() =>
        Peek("labels") switch
        {
            YamlMap labels => [.. labels.Entries.Select(entry => $"{entry.Key.Value}={Fill(Scalar(entry.Value))}")],
            YamlList labels =>
            [
                .. labels
                    .Items.Select(Fill)
                    .GroupBy(label => label.Split('=')[0], StringComparer.Ordinal)
                    .Select(same => same.Last()),
            ],
            _ => [],
        };

    /// <summary>The text of a key; null when it is missing or empty.</summary>
    public string? Text(string key) => interpolator.Interpolate(Take(key)) is { Length: > 0 } text ? text : null;

    /// <summary>Returns a path relative to the main compose file, or null if the key is missing or empty.</summary>
    public string? Path(string key) => Text(key) is { } path ? interpolator.PathOf(path, Peek(key)!.At) : null;

    /// <summary>Returns null if the key is missing. Text that is not a Boolean is skipped and reported to the user.</summary>
    public bool? Flag(string key) =>
        ComposeUnits.Flag(Amount(key, text => ComposeUnits.Flag(text) is null ? null : text, "true or false"));

    public bool IsTrue(string key) => Flag(key) == true;

    /// <summary>Returns the text of a numeric key in decimal notation, or null if the key is missing or empty.</summary>
    public string? Number(string key) => Take(key) is { } value && Fill(Scalar(value)) is { Length: > 0 } text ? text : null;

    /// <summary>Normalizes an unquoted number or Boolean the way compose does.</summary>
    public static YamlNode Scalar(YamlNode value) =>
        value is YamlText { IsPlain: true } plain ? plain with { Value = PlainScalar.Normalize(plain.Value) } : value;

    /// <summary>Returns the items of a list. A single value is treated as a list with one item.</summary>
    public IReadOnlyList<YamlNode> Items(string key) =>
        Take(key) switch
        {
            null => [],
            YamlList list => list.Items,
            var single => [single],
        };

    public IReadOnlyList<string> Strings(string key) => [.. Items(key).Select(interpolator.Interpolate)];

    /// <summary>Returns the arguments of a command, which may contain cluster variables.</summary>
    public IReadOnlyList<string> Arguments(string key)
    {
        var arguments = Items(key).Select(interpolator.ForArgument).ToList();
        return
        [
            .. arguments.Select((argument, at) => at == 0 ? argument : interpolator.SealOptionValue(arguments[at - 1], argument)),
        ];
    }

    public ComposeSection Child(string key) => new(Take(key) as YamlMap, interpolator, notes);

    public ComposeSection Wrap(YamlMap item) => new(item, interpolator, notes);

    /// <summary>Reads a quantity, such as a size or duration. An invalid value is skipped and reported to the user.</summary>
    /// <param name="read">Converts the text; returns null if the text is invalid.</param>
    /// <param name="expected">Describes the expected value, for the message about an invalid value.</param>
    public string? Amount(string key, Func<string, string?> read, string expected)
    {
        if (Text(key) is not { } text)
        {
            return null;
        }

        var amount = read(text);
        if (amount is null)
        {
            AddNote(key, $"'{Model.Clip.To(text, 64)}' is not {expected}, and was skipped");
        }

        return amount;
    }

    /// <summary>Returns the position of a key, or of the map if the key is missing.</summary>
    public SourcePosition PositionOf(string key) =>
        map?.Entries.FirstOrDefault(entry => entry.Key.Value == key).Key?.At ?? map?.At ?? default;

    /// <inheritdoc cref="ImportNotes.Refusal"/>
    public void Refuse(SourcePosition at, string reason) => notes.Refuse(at, reason);

    public void AddNote(string key, string advice) => notes.Add(PositionOf(key), key, advice);

    /// <summary>Tells the user that a compose key has no equivalent in pryvd, with the standard advice for that key.</summary>
    public void NoteUnsupported(string key, string path) => notes.AddUnusedKey(PositionOf(key), key, path);

    public void AddNote(SourcePosition at, string key, string advice) => notes.Add(at, key, advice);

    /// <summary>Tells the user why a key gives a host name no route, unless the name gets one in another way.</summary>
    public void NoteUnrouted(string key, string host, string advice) =>
        notes.AddUnrouted(
            host,
            new ImportNote(PositionOf(key).File ?? notes.File, PositionOf(key).Line, key, $"{host}: {advice}")
        );

    public void NoteUnrouted(ServiceVariable variable, string host, string advice) =>
        notes.AddUnrouted(host, new ImportNote(variable.File ?? notes.File, variable.Line, variable.Name, $"{host}: {advice}"));

    /// <summary>Warns that the imported service would lack data that it has under compose.</summary>
    public void AddMissingData(SourcePosition at, string advice) =>
        notes.MissingData.Add(new ImportNote(at.File ?? notes.File, at.Line, "volumes", advice));

    public void AddNote(ServiceVariable variable, string advice) =>
        notes.Add(new ImportNote(variable.File ?? notes.File, variable.Line, variable.Name, advice));

    /// <summary>
    /// Tells the user about each key that the import did not use. Extension keys and keys with empty values are skipped.
    /// </summary>
    /// <param name="prefix">The parent keys of this map, such as <c>deploy.</c></param>
    public void NoteUnusedKeys(string prefix = "")
    {
        foreach (var (key, value) in map?.Entries ?? [])
        {
            if (
                !_taken.Contains(key.Value)
                && !key.Value.StartsWith("x-", StringComparison.Ordinal)
                && value is not (YamlText { IsNull: true } or YamlList { Items.Count: 0 } or YamlMap { Entries.Count: 0 })
            )
            {
                notes.AddUnusedKey(key.At, key.Value, prefix + key.Value);
            }
        }
    }
}
