using System.Text.Json;
using System.Text.RegularExpressions;

namespace Pryvd.Specs.Compose;

internal static partial class ImageName
{
    /// <summary>Returns one spelling for all names of an image, such as app, app:latest and docker.io/library/app.</summary>
    public static string Normalize(string name) => Defaults().Replace(name, "");

    /// <summary>Adds Docker Hub to a name without a registry, as docker does. podman would also consider other registries.</summary>
    public static string Qualify(string name) =>
        name.Split('/') switch
        {
            [_] => $"docker.io/library/{name}",
            [var first, ..] when first == "localhost" || first.AsSpan().ContainsAny('.', ':') => name,
            _ => $"docker.io/{name}",
        };

    /// <summary>Returns the name with its registry, and with a tag or a digest.</summary>
    public static string WithTag(string name) => Qualify(name.LastIndexOf(':') > name.LastIndexOf('/') ? name : $"{name}:latest");

    /// <summary>
    /// Whether an engine's answer is the image that a name means. For redis:7, podman answers with any image whose name ends
    /// like that, such as bitnami/redis:7. It lists its own builds under the registry 'localhost'.
    /// </summary>
    /// <param name="image">The engine's description of the image.</param>
    public static bool Means(string name, JsonElement image)
    {
        var id = image.GetProperty("Id").GetString()?.Split(':')[^1] ?? "";
        var isById =
            name.Contains('@') || id.StartsWith(name.Replace("sha256:", "", StringComparison.Ordinal), StringComparison.Ordinal);
        return isById
            || !image.TryGetProperty("RepoTags", out var tags)
            || tags.ValueKind != JsonValueKind.Array
            || tags.EnumerateArray()
                .Select(tag => Normalize(tag.GetString() ?? ""))
                .Any(tag => tag == Normalize(name) || tag == Normalize($"localhost/{name}"));
    }

    [GeneratedRegex(@"^((index\.)?docker\.io/)?(library/)?|:latest\z", RegexOptions.CultureInvariant)]
    private static partial Regex Defaults();
}
