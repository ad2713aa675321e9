using System.Text.Json;
using Pryvd.Model.Rows;

namespace Pryvd.Model.Schema;

internal sealed class StringListCodec(ValueSchema schema) : FieldCodec<IReadOnlyList<string>>
{
    /// <summary>If true, a list with one item is written as a plain string.</summary>
    public bool WritesSingleAsScalar { get; init; }

    /// <summary>If true, a single string is split into an executable and its arguments.</summary>
    public bool IsCommand { get; init; }

    public override ValueSchema Schema => schema;

    public override IReadOnlyList<string> Read(YamlNode node) => IsCommand ? YamlNodes.Command(node) : YamlNodes.Strings(node);

    public override YamlNode Write(IReadOnlyList<string> value) =>
        WritesSingleAsScalar && value is [var only] ? YamlNodes.From(only) : YamlNodes.From(value);

    public override IReadOnlyList<string> Load(RowReader row, string name) => row.Texts(name);

    public override void Store(CanonicalJson row, string name, IReadOnlyList<string> value) => row.Texts(name, value);

    public override bool IsSame(IReadOnlyList<string> one, IReadOnlyList<string> other) =>
        one.SequenceEqual(other, StringComparer.Ordinal);
}

/// <summary>The codec for an ordered list of records.</summary>
/// <param name="item">The codec for each record.</param>
/// <param name="description">Describes the list in error messages.</param>
internal class ListCodec<T>(RecordCodec<T> item, string description) : FieldCodec<IReadOnlyList<T>>
{
    public override ValueSchema Schema => new ListSchema(item.Schema, description);

    public override IReadOnlyList<T> Read(YamlNode node) => [.. ((YamlList)node).Items.Select(item.Read)];

    public override YamlNode Write(IReadOnlyList<T> value) =>
        new YamlList(default, [.. value.Select(one => item.Entries(one, item.Empty))]);

    public override IReadOnlyList<T> Load(RowReader row, string name) => row.Objects(name, item.Load);

    public override void Store(CanonicalJson row, string name, IReadOnlyList<T> value) =>
        row.Objects(name, value.Select(item.Stored));

    public override bool IsSame(IReadOnlyList<T> one, IReadOnlyList<T> other) =>
        one.Count == other.Count && one.Zip(other).All(pair => item.IsSame(pair.First, pair.Second));

    public override bool IsReleased(JsonElement stored) => stored.EnumerateArray().All(item.IsReleased);
}

/// <summary>The codec for a map of named values, stored sorted by name.</summary>
/// <param name="value">The codec for each value.</param>
/// <param name="schema">The schema of the whole map.</param>
internal sealed class MapCodec<T>(FieldCodec<T> value, ValueSchema schema) : FieldCodec<IReadOnlyDictionary<string, T>>
{
    /// <summary>If the keys are keywords, those of the previous release, separated by spaces.</summary>
    public string? Released { get; init; }

    public override ValueSchema Schema => schema;

    public override IReadOnlyDictionary<string, T> Read(YamlNode node) =>
        Sorted(((YamlMap)node).Entries.Select(entry => KeyValuePair.Create(entry.Key.Value, value.Read(entry.Value))));

    public override YamlNode Write(IReadOnlyDictionary<string, T> all) =>
        YamlNodes.Map(all.Select(item => (item.Key, (YamlNode?)value.Write(item.Value))));

    public override IReadOnlyDictionary<string, T> Load(RowReader row, string name)
    {
        var all = row.Object(name);
        return Sorted(all.Names.Select(key => KeyValuePair.Create(key, value.Load(all, key))));
    }

    public override void Store(CanonicalJson row, string name, IReadOnlyDictionary<string, T> all)
    {
        row.BeginObject(name);
        foreach (var item in all.OrderBy(item => item.Key, StringComparer.Ordinal))
        {
            value.Store(row, item.Key, item.Value);
        }

        row.EndObject();
    }

    public override bool IsSame(IReadOnlyDictionary<string, T> one, IReadOnlyDictionary<string, T> other) =>
        one.Count == other.Count && one.All(item => other.TryGetValue(item.Key, out var same) && value.IsSame(item.Value, same));

    public override bool IsReleased(JsonElement stored) =>
        stored.EnumerateObject().All(item => Released?.Split(' ').Contains(item.Name) != false && value.IsReleased(item.Value));

    /// <summary>If a name occurs twice, the last value wins.</summary>
    private static SortedDictionary<string, T> Sorted(IEnumerable<KeyValuePair<string, T>> items)
    {
        var all = new SortedDictionary<string, T>(StringComparer.Ordinal);
        foreach (var (name, item) in items)
        {
            all[name] = item;
        }

        return all;
    }
}

/// <summary>The codec for an optional record. An empty record is distinct from an absent one.</summary>
internal sealed class OptionalCodec<T>(RecordCodec<T> codec) : FieldCodec<T?>
    where T : class
{
    public override ValueSchema Schema => codec.Schema;

    public override T? Read(YamlNode node) => codec.Read(node);

    public override YamlNode Write(T? value) => value is null ? YamlNodes.EmptyMap : codec.Write(value);

    public override T? Load(RowReader row, string name) => row.IsNull(name) ? null : codec.Load(row, name);

    public override void Store(CanonicalJson row, string name, T? value)
    {
        if (value is null)
        {
            row.Null(name);
        }
        else
        {
            codec.Store(row, name, value);
        }
    }

    public override bool IsSame(T? one, T? other) =>
        one is null || other is null ? ReferenceEquals(one, other) : codec.IsSame(one, other);

    public override bool IsReleased(JsonElement stored) => stored.ValueKind == JsonValueKind.Null || codec.IsReleased(stored);
}

/// <summary>
/// The codec for a list of named records. In a component file, the list is written as a map from name to record.
/// </summary>
internal sealed class NamedListCodec<T>(
    RecordCodec<T> item,
    ValueSchema schema,
    Func<string, YamlNode, T> read,
    Func<T, (string Name, YamlNode Value)> write
) : ListCodec<T>(item, "")
{
    public override ValueSchema Schema => schema;

    public override IReadOnlyList<T> Read(YamlNode node) =>
        [.. ((YamlMap)node).Entries.Select(entry => read(entry.Key.Value, entry.Value))];

    public override YamlNode Write(IReadOnlyList<T> value) => YamlNodes.Map(value.Select(one => ((string, YamlNode?))write(one)));
}
