using System.Text.Json;
using System.Text.Json.Serialization;

namespace Pryvd.Identity;

/// <summary>
/// The file cluster.json, with the ids and names of this node and its cluster. It is written last, so its presence means that the
/// node's keys and certificates are complete.
/// </summary>
public sealed record ClusterFile(
    [property: JsonRequired] string ClusterId,
    [property: JsonRequired] string ClusterName,
    [property: JsonRequired] string NodeId,
    [property: JsonRequired] string NodeName
)
{
    [JsonIgnore]
    public CertifiedName Name => new(ClusterId, NodeId);

    public byte[] Write() => [.. JsonSerializer.SerializeToUtf8Bytes(this, ClusterFileFormat.Default.ClusterFile), (byte)'\n'];

    /// <exception cref="IdentityException">The content is not in the format that <see cref="Write"/> produces.</exception>
    public static ClusterFile Read(ReadOnlySpan<byte> json, string path)
    {
        try
        {
            var file = JsonSerializer.Deserialize(json, ClusterFileFormat.Default.ClusterFile);
            if (file is not null && CertifiedName.IsId(file.ClusterId) && CertifiedName.IsId(file.NodeId))
            {
                return file;
            }
        }
        catch (JsonException e)
        {
            throw new IdentityException($"{path} is damaged; restore it from a backup, or join again with a new token.", e);
        }

        throw new IdentityException(
            $"{path} contains no valid cluster id and node id; restore it from a backup, or join again with a new token."
        );
    }
}

/// <summary>
/// JSON serialization for cluster.json. Source-generated, because reflection would dominate the time to load the file.
/// </summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, WriteIndented = true)]
[JsonSerializable(typeof(ClusterFile))]
internal sealed partial class ClusterFileFormat : JsonSerializerContext;
