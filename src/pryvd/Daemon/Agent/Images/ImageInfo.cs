using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Agent.Data;

namespace Pryvd.Agent.Images;

/// <summary>Metadata of an image that this node has loaded for a version. Stored as a file in the version's folder.</summary>
/// <param name="Id">The image id in the node's engine.</param>
/// <param name="User">The user id that the container runs as.</param>
/// <param name="Group">The group id that the container runs as.</param>
/// <param name="Volumes">Volumes that the image declares.</param>
/// <param name="Environment">The image's variables, as NAME=VALUE.</param>
/// <param name="IsOurs">Whether this node loaded the image and may therefore remove it.</param>
internal sealed partial record ImageInfo(
    string Id,
    uint User,
    uint Group,
    IReadOnlyList<string> Volumes,
    IReadOnlyList<string> Environment,
    bool IsOurs
)
{
    private const string FileName = "image.json";

    /// <summary>
    /// Maps each persistent folder's container path to its real path in the image, with symbolic links resolved. Null if an
    /// earlier pryvd release wrote this metadata.
    /// </summary>
    public IReadOnlyDictionary<string, string>? Places { get; init; }

    /// <summary>
    /// Reads the image metadata from a version folder. Returns null if the version uses no image or is not completely installed.
    /// </summary>
    public static ImageInfo? Read(string version)
    {
        var path = Path.Combine(version, FileName);
        return File.Exists(path) ? JsonSerializer.Deserialize(File.ReadAllBytes(path), ImageFormat.Default.ImageInfo) : null;
    }

    /// <summary>
    /// The container's user and group ids as a Unix account. The account does not have to exist on the host. Null for root.
    /// </summary>
    public UserAccount? Account => User == 0 ? null : new UserAccount($"{User}", User, Group);

    public void Write(string version) =>
        File.WriteAllBytes(
            Path.Combine(version, FileName),
            JsonSerializer.SerializeToUtf8Bytes(this, ImageFormat.Default.ImageInfo)
        );

    [JsonSerializable(typeof(ImageInfo))]
    private sealed partial class ImageFormat : JsonSerializerContext;
}
