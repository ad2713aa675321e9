using System.Text.Json;
using System.Text.Json.Serialization;

namespace Pryvd.Model.Components;

/// <summary>What a bundle contains, together with its base if it has one. A node writes it when it unpacks the bundle.</summary>
/// <param name="Files">The result of <see cref="Describe"/> for each path. The bundle's own path is empty.</param>
/// <param name="Kept">The paths that are left out, but not deleted, in ordinal order.</param>
internal sealed partial record BundleIndex(Dictionary<string, string> Files, IReadOnlyList<string> Kept, BundleLayer? Layer)
{
    public static string Describe(int permissions, string fingerprint) => $"{permissions} {fingerprint}";

    /// <returns>Null if the content is damaged.</returns>
    public static BundleIndex? Parse(ReadOnlySpan<byte> content)
    {
        try
        {
            return JsonSerializer.Deserialize(content, IndexFormat.Default.BundleIndex);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public byte[] Format() => JsonSerializer.SerializeToUtf8Bytes(this, IndexFormat.Default.BundleIndex);

    [JsonSourceGenerationOptions(RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true)]
    [JsonSerializable(typeof(BundleIndex))]
    private sealed partial class IndexFormat : JsonSerializerContext;
}

/// <summary>Describes a bundle that holds only what differs from a complete one.</summary>
/// <param name="Base">The hash of the complete bundle.</param>
/// <param name="Number">How many layers have been deployed on that base, including this one.</param>
/// <param name="Replaced">The paths that are not taken from the base. They are either in the layer, or deleted.</param>
internal sealed record BundleLayer(string Base, int Number, IReadOnlyList<string> Replaced)
{
    /// <summary>The entry of the archive that holds a <see cref="BundleIndex"/> with only this record.</summary>
    public const string Entry = "layer";
}
