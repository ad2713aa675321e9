using System.Text.Json;
using Pryvd.Model.Rows;

namespace Pryvd.Model.Schema;

/// <summary>Reads and writes one type of value, both as YAML in component files and as JSON in storage.</summary>
internal abstract class FieldCodec<T>
{
    /// <summary>The schema that this value must match in a component file.</summary>
    public abstract ValueSchema Schema { get; }

    /// <summary>Converts a YAML node from a component file to the value.</summary>
    /// <param name="node">A YAML node that has already passed schema validation.</param>
    public abstract T Read(YamlNode node);

    public abstract YamlNode Write(T value);

    public abstract T Load(RowReader row, string name);

    public abstract void Store(CanonicalJson row, string name, T value);

    /// <summary>Converts a YAML node from a component file to the value.</summary>
    /// <param name="defaultValue">The value to use for anything that the file omits.</param>
    public virtual T Read(YamlNode node, T defaultValue) => Read(node);

    /// <summary>Converts the value to YAML. Returns null if the value equals the default.</summary>
    public virtual YamlNode? Write(T value, T defaultValue) => IsSame(value, defaultValue) ? null : Write(value);

    public virtual bool IsSame(T one, T other) => EqualityComparer<T>.Default.Equals(one, other);

    /// <summary>Whether the previous release can read the stored value.</summary>
    public virtual bool IsReleased(JsonElement stored) => true;
}

/// <summary>The codec for a single keyword, number or string.</summary>
internal sealed class ScalarCodec<T>(
    ValueSchema schema,
    Func<string, T> read,
    Func<T, string> write,
    Func<RowReader, string, T> load,
    Action<CanonicalJson, string, T> store
) : FieldCodec<T>
{
    /// <summary>If true, the value is always written without quotes.</summary>
    public bool IsPlain { get; init; }

    /// <summary>If the value is a keyword, the keywords of the previous release, separated by spaces.</summary>
    public string? Released { get; init; }

    public override ValueSchema Schema => schema;

    public override T Read(YamlNode node) => read(((YamlText)node).Value);

    public override YamlNode Write(T value) => new YamlText(default, write(value), IsPlain);

    public override T Load(RowReader row, string name) => load(row, name);

    public override void Store(CanonicalJson row, string name, T value) => store(row, name, value);

    public override bool IsReleased(JsonElement stored) => Released?.Split(' ').Contains(stored.GetString()) != false;
}
