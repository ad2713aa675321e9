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

    /// <summary>
    /// Returns the lowest cluster version that can read the stored value. A value that no published release knows needs the
    /// newest version.
    /// </summary>
    public virtual uint RequiredVersion(JsonElement stored, uint newest) => 1;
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

    /// <summary>If the value is one of a fixed set of keywords, lists the keywords that each pryvd release supports.</summary>
    public ValuesByRelease? Known { get; init; }

    public override ValueSchema Schema => schema;

    public override T Read(YamlNode node) => read(((YamlText)node).Value);

    public override YamlNode Write(T value) => new YamlText(default, write(value), IsPlain);

    public override T Load(RowReader row, string name) => load(row, name);

    public override void Store(CanonicalJson row, string name, T value) => store(row, name, value);

    public override uint RequiredVersion(JsonElement stored, uint newest) =>
        Known?.RequiredVersion(stored.GetString() ?? "", newest) ?? 1;
}

/// <summary>
/// Allowed values, grouped by the release that introduced them. A value that is not listed needs the newest release.
/// </summary>
/// <param name="first">The values supported since version 0.1.</param>
/// <param name="second">The allowed values that pryvd 0.2 added.</param>
/// <param name="third">The allowed values that pryvd 0.3 added.</param>
/// <param name="fourth">The allowed values that pryvd 0.4 added.</param>
/// <param name="fifth">The allowed values that pryvd 0.5 added.</param>
/// <param name="sixth">The allowed values that pryvd 0.6 added.</param>
internal sealed class ValuesByRelease(
    string first,
    string second = "",
    string third = "",
    string fourth = "",
    string fifth = "",
    string sixth = "",
    string seventh = ""
)
{
    private readonly string[][] _releases =
    [
        first.Split(' '),
        second.Split(' '),
        third.Split(' '),
        fourth.Split(' '),
        fifth.Split(' '),
        sixth.Split(' '),
        seventh.Split(' '),
    ];

    public uint RequiredVersion(string value, uint newest) =>
        Array.FindIndex(_releases, values => values.Contains(value, StringComparer.Ordinal)) is >= 0 and var release
            ? (uint)release + 1
            : newest;
}
