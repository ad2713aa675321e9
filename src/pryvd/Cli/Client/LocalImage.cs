using System.Text.Json;
using Pryvd.Agent.Images;

namespace Pryvd.Cli.Client;

/// <summary>A container image that is stored in the container engine on this machine (<see cref="LocalEngine"/>).</summary>
/// <param name="Id">The image id in the local container engine: "sha256:" followed by 64 hexadecimal digits.</param>
/// <param name="Architecture">The CPU architecture of the image, for example amd64.</param>
/// <param name="StopSignal">The signal that stops a container of this image, or empty for the default signal.</param>
/// <param name="IsFromRegistry">Whether the image was pulled from a registry or pushed to one.</param>
internal sealed record LocalImage(string Name, string Id, string Architecture, string StopSignal, bool IsFromRegistry)
{
    /// <param name="image">One element of the output of 'docker image inspect'.</param>
    public static LocalImage Parse(string name, JsonElement image)
    {
        // podman omits the algorithm from an id, and lists images that it has built under the registry 'localhost'.
        var digits = (image.GetProperty("Id").GetString() ?? "").Split(':')[^1];
        var isFromRegistry =
            image.TryGetProperty("RepoDigests", out var digests)
            && digests.ValueKind == JsonValueKind.Array
            && digests
                .EnumerateArray()
                .Any(digest => digest.GetString()?.StartsWith("localhost/", StringComparison.Ordinal) == false);
        return new LocalImage(
            name,
            $"sha256:{digits}",
            image.GetProperty("Architecture").GetString() ?? "",
            ImageArchive.StopSignalOf(image.GetProperty("Config")),
            isFromRegistry
        );
    }
}
