using System.Text.Json;
using Pryvd.Agent.Images;

namespace Pryvd.Cli.Client;

/// <summary>A container image that is stored in the container engine on this machine (<see cref="LocalEngine"/>).</summary>
/// <param name="Id">The image id in the local container engine: "sha256:" followed by 64 hexadecimal digits.</param>
/// <param name="Architecture">The CPU architecture of the image, for example amd64.</param>
/// <param name="StopSignal">The signal that stops a container of this image, or empty for the default signal.</param>
internal sealed record LocalImage(string Name, string Id, string Architecture, string StopSignal)
{
    /// <summary>The image's HEALTHCHECK as JSON, or empty.</summary>
    public string HealthCheck { get; init; } = "";

    /// <summary>The image's names with a digest. Only docker's classic store limits them to those that a registry has.</summary>
    public IReadOnlyList<string> RepoDigests { get; private init; } = [];

    /// <summary>The platform that was chosen from an image with several, such as linux/amd64. Null for the engine's default.</summary>
    public string? Platform { get; init; }

    public bool IsInContainerdStore { get; private init; }

    /// <summary>Whether the image is in podman's store, and podman has built it on this machine or on another.</summary>
    public bool IsPodmanBuild { get; private init; }

    /// <param name="image">One element of the output of 'docker image inspect'.</param>
    public static LocalImage Parse(string name, JsonElement image)
    {
        // podman omits the algorithm from an id, and lists images that it has built under the registry 'localhost'.
        var digits = (image.GetProperty("Id").GetString() ?? "").Split(':')[^1];
        var names =
            image.TryGetProperty("RepoDigests", out var digests) && digests.ValueKind == JsonValueKind.Array
                ? digests.EnumerateArray().Select(digest => digest.GetString() ?? "").ToList()
                : [];
        var config = image.GetProperty("Config");
        return new LocalImage(
            name,
            $"sha256:{digits}",
            image.TryGetProperty("Architecture", out var architecture) ? architecture.GetString() ?? "" : "",
            ImageArchive.StopSignalOf(config)
        )
        {
            HealthCheck = ImageArchive.HealthCheckOf(image),
            Config = ImageConfigs.Parse(config),
            RepoDigests = names.FindAll(known => !known.StartsWith("localhost/", StringComparison.Ordinal)),

            // The containerd store identifies an image by its manifest, and the other stores by its configuration.
            IsInContainerdStore = names.Exists(known => known.EndsWith(digits, StringComparison.Ordinal)),
            IsPodmanBuild =
                config.ValueKind == JsonValueKind.Object
                && config.TryGetProperty("Labels", out var labels)
                && labels.ValueKind == JsonValueKind.Object
                && labels.TryGetProperty("io.buildah.version", out _),
        };
    }

    public Pryv.V1.ImageConfig? Config { get; private init; }

    /// <exception cref="CliException">The image is for other processors.</exception>
    public void RequireArchitecture(string architecture)
    {
        // An image that lacks layers has no architecture. Saving it gives the better error.
        if (Architecture.Length > 0 && Architecture != architecture)
        {
            throw CliException.Failed(
                $"The image {Name} on this machine is for {Architecture} processors, but the node has {architecture}.",
                $"build or pull it with --platform linux/{architecture}"
            );
        }
    }
}
