using System.Text.Json;
using Pryvd.Model.Rows;

namespace Pryvd.Model.Schema;

/// <summary>
/// The codec for a record: a mapping in a file, and a JSON object in storage. Fields are stored in the order in which they are
/// added, so a new field must be added last.
/// </summary>
/// <param name="empty">The record to use for an empty YAML mapping.</param>
internal sealed class RecordCodec<T>(T empty) : FieldCodec<T>
{
    private readonly List<Field<T>> _fields = [];

    /// <summary>Keys of which exactly one must be present.</summary>
    public IReadOnlyList<string> OneOf { get; init; } = [];

    /// <summary>Keys of which at most one may be present.</summary>
    public IReadOnlyList<string> AtMostOneOf { get; init; } = [];

    /// <summary>
    /// If true, a component file may use a short form: just the value of the first key instead of the whole mapping.
    /// </summary>
    public bool HasShortForm { get; init; }

    /// <summary>
    /// If true, omitted keys use the values of <see cref="Empty"/> instead of the defaults that the caller passes.
    /// </summary>
    public bool IgnoresInheritedDefaults { get; init; }

    public T Empty => empty;

    public IReadOnlyList<Field<T>> Fields => _fields;

    public override ValueSchema Schema
    {
        get
        {
            var objectSchema = new ObjectSchema([.. _fields.Select(known => known.Key).OfType<SchemaKey>()], OneOf, AtMostOneOf);
            return HasShortForm ? new EitherSchema(objectSchema.Keys[0].Schema, objectSchema) : objectSchema;
        }
    }

    /// <summary>Adds a field that has a key in component files and is also stored in the cluster state.</summary>
    /// <param name="name">The field's key in a component file.</param>
    /// <param name="codec">The codec for the value.</param>
    /// <param name="get">Reads the value from the record.</param>
    /// <param name="set">Returns a copy of the record with this field set to the given value.</param>
    /// <param name="meaning">Help text in Markdown.</param>
    /// <param name="defaultDescription">Describes the default. If null, the default value itself is shown.</param>
    /// <param name="stored">The name in storage, if it differs from the key.</param>
    /// <param name="isAlwaysStored">Whether the field is stored even with its default value. Only a released field can be.</param>
    /// <param name="isReleased">Whether the previous release knows the field. Any other needs the newest cluster version.</param>
    /// <param name="isHotReloadable">True if the field can change without a restart. Any other change restarts instances.</param>
    /// <param name="scope">The sections of a file in which the key is allowed.</param>
    public RecordCodec<T> Add<TValue>(
        string name,
        FieldCodec<TValue> codec,
        Func<T, TValue> get,
        Func<T, TValue, T> set,
        string meaning,
        string? defaultDescription = null,
        string? stored = null,
        bool isAlwaysStored = false,
        bool isReleased = false,
        bool isHotReloadable = false,
        KeyScope scope = KeyScope.Process
    )
    {
        var defaultText = defaultDescription ?? FormatDefault(codec.Write(get(empty)));
        return Add(
                new Field<T>
                {
                    Key = new SchemaKey(
                        name,
                        codec.Schema,
                        Field<T>.Description(meaning, defaultText),
                        defaultDescription == Field<T>.Required
                    ),
                    Meaning = meaning,
                    DefaultText = defaultText,
                    Scope = scope,
                    Read = (record, file) => file.Find(name) is { } node ? set(record, codec.Read(node, get(record))) : record,
                    Write = (record, other) => codec.Write(get(record), get(other)),
                }
            )
            .AddStored(stored ?? name, codec, get, set, isAlwaysStored, isReleased, isHotReloadable);
    }

    /// <summary>Adds a component file key that has no stored field of its own. Its value is stored in other fields.</summary>
    public RecordCodec<T> AddKey(
        string name,
        ValueSchema schema,
        Func<T, YamlMap, T> read,
        Func<T, T, YamlNode?> write,
        string meaning,
        string defaultDescription = "",
        KeyScope scope = KeyScope.Process
    ) =>
        Add(
            new Field<T>
            {
                Key = new SchemaKey(
                    name,
                    schema,
                    Field<T>.Description(meaning, defaultDescription),
                    defaultDescription == Field<T>.Required
                ),
                Meaning = meaning,
                DefaultText = defaultDescription,
                Scope = scope,
                Read = read,
                Write = write,
            }
        );

    /// <summary>Adds a field that is stored but has no key of its own in component files.</summary>
    public RecordCodec<T> AddStored<TValue>(
        string name,
        FieldCodec<TValue> codec,
        Func<T, TValue> get,
        Func<T, TValue, T> set,
        bool isAlwaysStored = false,
        bool isReleased = false,
        bool isHotReloadable = false
    )
    {
        bool IsSame(T one, T other) => codec.IsSame(get(one), get(other));
        return Add(
            new Field<T>
            {
                StoredName = name,

                IsHotReloadable = isHotReloadable,
                IsSame = IsSame,
                Reset = record => set(record, get(empty)),
                Load = (record, row) => isAlwaysStored || row.Has(name) ? set(record, codec.Load(row, name)) : record,
                Store = (record, row) =>
                {
                    if (isAlwaysStored || !IsSame(record, empty))
                    {
                        codec.Store(row, name, get(record));
                    }
                },
                IsReleased = stored =>
                    (isAlwaysStored || isReleased) && (stored.ValueKind == JsonValueKind.Null || codec.IsReleased(stored)),
            }
        );
    }

    public override T Read(YamlNode node) => Read(node, empty);

    public override T Read(YamlNode node, T defaultValue)
    {
        var file = node as YamlMap ?? YamlNodes.Map((_fields[0].Key!.Name, node));
        return _fields.Aggregate(IgnoresInheritedDefaults ? empty : defaultValue, (record, field) => field.Read(record, file));
    }

    public override YamlNode Write(T value) => Write(value, empty) ?? YamlNodes.EmptyMap;

    public override YamlNode? Write(T value, T defaultValue)
    {
        var entries = Entries(value, defaultValue);
        return HasShortForm && entries.Entries is [var (key, only)] && key.Value == _fields[0].Key!.Name
            ? only
            : entries.OrNull();
    }

    public YamlMap Entries(T value, T defaultValue) =>
        YamlNodes.Map(
            _fields.Where(field => field.Key is not null).Select(field => (field.Key!.Name, field.Write(value, defaultValue)))
        );

    public T Load(RowReader row) => _fields.Aggregate(empty, (record, field) => field.Load(record, row));

    public override T Load(RowReader row, string name) => Load(row.Object(name));

    public CanonicalJson Stored(T value)
    {
        var row = new CanonicalJson();
        Store(row, value);
        return row;
    }

    public override void Store(CanonicalJson row, string name, T value)
    {
        row.BeginObject(name);
        Store(row, value);
        row.EndObject();
    }

    public override bool IsSame(T one, T other) =>
        ReferenceEquals(one, other) || _fields.TrueForAll(field => field.IsSame(one, other));

    public override bool IsReleased(JsonElement stored) =>
        stored
            .EnumerateObject()
            .All(item => _fields.Find(field => field.StoredName == item.Name)?.IsReleased(item.Value) == true);

    private void Store(CanonicalJson row, T value) => _fields.ForEach(field => field.Store(value, row));

    /// <summary>
    /// Formats a default for the manual: numbers as they are, other text as code, and an empty string if there is no value.
    /// </summary>
    private static string FormatDefault(YamlNode value) =>
        value switch
        {
            YamlText { Value: { Length: > 0 } text } => text.All(char.IsAsciiDigit) ? text : $"`{text}`",
            YamlList { Items: { Count: > 0 } items } =>
                $"`[{string.Join(", ", items.OfType<YamlText>().Select(item => item.Value))}]`",
            _ => "",
        };

    private RecordCodec<T> Add(Field<T> field)
    {
        _fields.Add(field);
        return this;
    }
}
