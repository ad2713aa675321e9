using System.Text.Json;
using Pryvd.Model.Rows;

namespace Pryvd.Model.Schema;

/// <summary>
/// Wraps the codec of a field that allows more values now than when it was introduced.
/// </summary>
/// <param name="codec">The codec to wrap.</param>
/// <param name="isLegacyCompatible">Returns true if older nodes accept the stored value.</param>
/// <param name="since">The version of the Raft command set that the additional values require.</param>
internal sealed class WidenedCodec<T>(FieldCodec<T> codec, Func<JsonElement, bool> isLegacyCompatible, uint since = 4)
    : FieldCodec<T>
{
    public override ValueSchema Schema => codec.Schema;

    public override T Read(YamlNode node) => codec.Read(node);

    public override T Read(YamlNode node, T defaultValue) => codec.Read(node, defaultValue);

    public override YamlNode Write(T value) => codec.Write(value);

    public override YamlNode? Write(T value, T defaultValue) => codec.Write(value, defaultValue);

    public override T Load(RowReader row, string name) => codec.Load(row, name);

    public override void Store(CanonicalJson row, string name, T value) => codec.Store(row, name, value);

    public override bool IsSame(T one, T other) => codec.IsSame(one, other);

    public override uint RequiredVersion(JsonElement stored, uint newest) =>
        Math.Max(codec.RequiredVersion(stored, newest), isLegacyCompatible(stored) ? 1u : since);
}

internal static class WidenedCodecExtensions
{
    /// <summary>
    /// Wraps a number codec. A value that is too large for pryvd 0.3 is then accepted only if the cluster runs a newer version.
    /// </summary>
    /// <param name="codec">The codec for the number.</param>
    /// <param name="legacyMax">The highest value that nodes of 0.3 accept.</param>
    public static FieldCodec<int> WithLegacyMax(this FieldCodec<int> codec, int legacyMax) =>
        new WidenedCodec<int>(codec, stored => stored.GetInt64() <= legacyMax);
}
