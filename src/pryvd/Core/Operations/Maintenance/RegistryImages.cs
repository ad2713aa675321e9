using Pryvd.Model.Namespaces;

namespace Pryvd.Operations;

/// <summary>Decides which image names a registry is asked about.</summary>
internal static class RegistryImages
{
    private const int MaxNameLength = 255;
    private const int MinIdDigits = 12;

    /// <summary>
    /// Whether the name is a tag that a registry may move. It is not for a digest, an id or a file, nor for the name that compose
    /// gives to a build, which an unrelated image in a registry could have too.
    /// </summary>
    public static bool HasTag(string project, string service, string image)
    {
        var isPlain =
            image.Length is > 0 and <= MaxNameLength
            && char.IsAsciiLetterOrDigit(image[0])
            && image.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' or '-' or '/' or ':');
        var isId =
            image.StartsWith("sha256:", StringComparison.Ordinal)
            || (image.Length >= MinIdDigits && image.All(char.IsAsciiHexDigitLower));
        var isBuild =
            image.StartsWith("localhost/", StringComparison.Ordinal)
            || image.Split(':')[0].Equals($"{NamespaceName.Local(project)}-{service}", StringComparison.OrdinalIgnoreCase);
        return isPlain
            && !isId
            && !isBuild
            && !image.EndsWith(".tar", StringComparison.Ordinal)
            && !image.EndsWith("gz", StringComparison.Ordinal);
    }
}
