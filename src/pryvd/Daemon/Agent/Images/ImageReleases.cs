using System.Text.Json;
using System.Text.RegularExpressions;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Agent.Images;

/// <summary>Compares what two releases of an image state about themselves, to find a step that a person must take.</summary>
internal static partial class ImageReleases
{
    private const string VersionLabel = "org.opencontainers.image.version";

    /// <param name="old">The configuration of the deployed image.</param>
    /// <returns>What has changed, or null.</returns>
    public static string? FindChange(ProcessSpec service, JsonElement old, JsonElement next)
    {
        if (DeployedImages.CreationTimeOf(next) < DeployedImages.CreationTimeOf(old))
        {
            return "it is older than the deployed one";
        }

        if (service.User is null && UserOf(old) != UserOf(next))
        {
            return $"it runs as the user {UserOf(next)} instead of {UserOf(old)}";
        }

        var steps =
            from before in VersionsOf(old)
            join now in VersionsOf(next) on before.Name equals now.Name
            where before.Major != now.Major
            select $"it has a new major version for the service's data: {now.Name} changes from {before.Text} to {now.Text}";
        return DataSet.WritesFiles(service) ? steps.FirstOrDefault() : null;
    }

    private static string UserOf(JsonElement image) =>
        $"{Find(Find(image, "config"), "User")}" switch
        {
            "" or "0" or "0:0" or "root:root" => "root",
            var user => user,
        };

    /// <summary>Images state their version in the OCI label, or like the official ones in variables such as MYSQL_MAJOR.</summary>
    private static IEnumerable<(string Name, string Text, string Major)> VersionsOf(JsonElement image)
    {
        var config = Find(image, "config");
        var stated = ImageConfigs
            .Parse(config)
            .Environment.Select(line => line.Split('=', 2))
            .Select(pair => (Name: pair[0], Text: pair[^1]))
            .Prepend((Name: VersionLabel, Text: $"{Find(Find(config, "Labels"), VersionLabel)}"));
        foreach (var (name, text) in stated)
        {
            if (name.EndsWith("_MAJOR", StringComparison.Ordinal))
            {
                yield return (name, text, text);
            }
            else if (
                name.EndsWith("version", StringComparison.OrdinalIgnoreCase) && Version().Match(text) is { Success: true } match
            )
            {
                yield return (name, text, match.Groups[1].Value);
            }
        }
    }

    private static JsonElement Find(JsonElement parent, string name) =>
        parent.ValueKind == JsonValueKind.Object && parent.TryGetProperty(name, out var value) ? value : default;

    /// <summary>Matches 11.8, v2.1.0 and 1:10.11.9+deb12. A year or a build number is no major version.</summary>
    [GeneratedRegex(@"^(?:\d+:|v)?(\d{1,3})\.\d", RegexOptions.CultureInvariant)]
    private static partial Regex Version();
}
