using System.Text.RegularExpressions;

namespace Pryvd.Specs.Compose;

/// <summary>Recognizes the 'redirectregex' middlewares that send a whole host name to another, by trying them on sample URLs.</summary>
internal static class TraefikRedirects
{
    private static readonly string[] SamplePaths = ["/", "/some/page.html?id=1"];

    /// <summary>Returns the host name to which a route is redirected, or an empty string. Other redirects get a note.</summary>
    /// <param name="route">The host name and path.</param>
    public static string Find(ComposeSection service, ProjectInfo project, string route, IEnumerable<string> middlewares)
    {
        foreach (var name in middlewares)
        {
            if (project.Middlewares.GetValueOrDefault(name) != "redirectregex")
            {
                continue;
            }

            var (pattern, replacement) = (Setting(project, name, "regex"), Setting(project, name, "replacement"));
            if (
                !route.Contains('/', StringComparison.Ordinal)
                && Destination(route, pattern, replacement) is { } host
                && host != route
            )
            {
                return host;
            }

            // One router often serves both the redirected name and its destination.
            string[] aliases = [$"www.{route}", route.Split('.', 2)[^1]];
            if (!aliases.Any(alias => Destination(alias, pattern, replacement) == route))
            {
                service.AddNote(
                    "labels",
                    $"{route}: the middleware '{Model.Clip.To(name, 64)}' is not applied, because a route can only redirect a whole host name to another"
                );
            }
        }

        return "";
    }

    private static string Setting(ProjectInfo project, string name, string key) =>
        project
            .Services.Values.SelectMany(service => service.Labels())
            .Select(label => label.Split('=', 2))
            .FirstOrDefault(label =>
                label[0].EndsWith($".middlewares.{name}.redirectregex.{key}", StringComparison.OrdinalIgnoreCase)
            )
            ?[^1]
        ?? "";

    /// <summary>Returns the host at which all sample URLs end up with their paths unchanged, or null.</summary>
    private static string? Destination(string host, string pattern, string replacement)
    {
        try
        {
            var regex = new Regex(pattern, RegexOptions.CultureInvariant, TimeSpan.FromSeconds(1));
            var hosts = SamplePaths.Select(path =>
                Uri.TryCreate(regex.Replace($"https://{host}{path}", replacement), UriKind.Absolute, out var url)
                && url.IsDefaultPort
                && url.PathAndQuery == path
                    ? url.Host
                    : null
            );
            return hosts.Distinct().ToList() is [var only] ? only : null;
        }
        catch (Exception failure) when (failure is ArgumentException or RegexMatchTimeoutException)
        {
            return null;
        }
    }
}
