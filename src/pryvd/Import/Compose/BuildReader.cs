using System.Text.RegularExpressions;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>Translates the 'build' key of a project's services to the options of 'docker build'.</summary>
/// <param name="document">The compose file, which defines the secrets.</param>
internal sealed partial class BuildReader(
    string project,
    IReadOnlyList<Service> services,
    ComposeSection document,
    ComposeInterpolator interpolator,
    ComposeEnvironment environment
)
{
    private const string ServicePrefix = "service:";
    private const string ImagePrefix = "docker-image://";

    /// <summary>Returns null if the service is not built.</summary>
    public ServiceBuild? Read(Service service)
    {
        if (service.Keys.Take("build") is not { } node)
        {
            return null;
        }

        var build = service.Keys.Child("build");
        var context = ExpandHome(
            (node is YamlMap ? build.Path("context") : service.Keys.Path("build")) ?? interpolator.PathOf(".", node.At)
        );
        var file = build.Text("dockerfile") is { } name ? DockerfilePath(context, name) : null;
        var variables = new Dictionary<string, string>(StringComparer.Ordinal);
        var contexts = Locations(build, "additional_contexts").ToList();
        List<string> options =
        [
            .. Each("--file", file is null ? [] : [file]),
            .. Each("--build-arg", Arguments(build)),
            .. PlainOptions(build),
            .. Each("--ssh", Locations(build, "ssh")),
            .. Each("--build-context", contexts),
            .. Each("--secret", build.Items("secrets").Select(item => Secret(build, item, variables))),
            .. Switch(build, "no_cache", "--no-cache"),
            .. Switch(build, "pull", "--pull"),
            .. Switch(build, "privileged", "--allow=security.insecure"),
        ];
        var inline = build.Text("dockerfile_inline");
        var dockerfile = inline ?? environment.ReadConfigFile(file ?? DockerfilePath(context, "Dockerfile")) ?? "";

        // UnappliedKeys mentions these.
        Array.ForEach(["platforms", "provenance", "sbom"], key => build.Take(key));
        build.NoteUnusedKeys("build.");
        return new ServiceBuild(ImageOf(service), context, options)
        {
            InlineDockerfile = inline,
            Platform = service.Keys.Text("platform"),
            SecretVariables = variables,
            Tags = build.Strings("tags"),
            Inputs = [.. InputsOf(dockerfile, contexts.Concat(Arguments(build)))],
        };
    }

    private static IEnumerable<string> PlainOptions(ComposeSection build) =>
        [
            .. Each("--target", build.Strings("target")),
            .. Each("--network", build.Strings("network")),
            .. Each("--shm-size", build.Strings("shm_size")),
            .. Each("--label", Pairs(build, "labels")),
            .. Each(
                "--add-host",
                Pairs(build, "extra_hosts").Select(host => string.Concat(host.Replace('=', ':').Split('[', ']')))
            ),
            .. Each("--cache-from", build.Strings("cache_from")),
            .. Each("--cache-to", build.Strings("cache_to")),
            .. Each("--no-cache-filter", build.Strings("no_cache_filter")),
            .. Each("--tag", build.Strings("tags")),
            .. Each("--ulimit", Limits(build)),
            .. Each("--allow", build.Strings("entitlements")),
        ];

    /// <param name="pairs">The additional contexts and the arguments, whose values may name images.</param>
    private static IEnumerable<string> InputsOf(string dockerfile, IEnumerable<string> pairs) =>
        ImageReference()
            .Matches(dockerfile)
            .Select(match => match.Groups["image"].Value)
            .Concat(pairs.Select(pair => pair.Split('=', 2)[^1].Replace(ImagePrefix, "", StringComparison.Ordinal)))
            .Select(ImageName.Normalize);

    private string ImageOf(Service service) => service.Keys.Text("image") ?? $"{project}-{service.Name}";

    private string ExpandHome(string path) =>
        path is "~" or ['~', '/', ..] && environment.Variable("HOME") is { } home ? home + path[1..] : path;

    /// <summary>Reads NAME=LOCATION pairs. A location is a path, a URL, or the image of another service.</summary>
    private IEnumerable<string> Locations(ComposeSection build, string key) =>
        Pairs(build, key)
            .Select(pair => pair.Split('=', 2) is [var name, var location] ? $"{name}={Locate(build, key, location)}" : pair);

    private string Locate(ComposeSection build, string key, string location)
    {
        if (!location.StartsWith(ServicePrefix, StringComparison.Ordinal))
        {
            return ExpandHome(interpolator.PathOf(location, build.PositionOf(key)));
        }

        if (services.FirstOrDefault(service => ServicePrefix + service.Name == location) is { } other)
        {
            return ImagePrefix + ImageOf(other);
        }

        build.AddNote(key, $"'{Model.Clip.To(location, 64)}' is not an active service, so the build will fail");
        return location;
    }

    private static IEnumerable<string> Limits(ComposeSection build)
    {
        var limits = build.Child("ulimits");
        foreach (var name in (build.Peek("ulimits") as YamlMap)?.Entries.Select(entry => entry.Key.Value) ?? [])
        {
            var range = limits.Child(name);
            yield return range.Exists ? $"{name}={range.Number("soft")}:{range.Number("hard")}" : $"{name}={limits.Number(name)}";
        }
    }

    private static IEnumerable<string> Switch(ComposeSection build, string key, string option) =>
        build.IsTrue(key) ? [option] : [];

    private static IEnumerable<string> Each(string option, IEnumerable<string> values) =>
        values.Where(value => value.Length > 0).Select(value => $"{option}={value}");

    /// <summary>
    /// Resolves the Dockerfile path relative to the build context, as compose does. 'docker build' does this itself only if the
    /// context is a URL.
    /// </summary>
    private static string DockerfilePath(string context, string file)
    {
        var isUrl = context.Contains("://", StringComparison.Ordinal) || context.StartsWith("git@", StringComparison.Ordinal);
        return isUrl || file[0] == '/' ? file : $"{context.TrimEnd('/')}/{file}";
    }

    /// <summary>
    /// Returns the build arguments. An argument without a value uses the variable of the same name, and is omitted if that
    /// variable is not set.
    /// </summary>
    private static IEnumerable<string> Arguments(ComposeSection build)
    {
        foreach (var argument in Pairs(build, "args"))
        {
            if (argument.Contains('=', StringComparison.Ordinal))
            {
                yield return argument;
            }
            else if (build.Variable(argument) is { } value)
            {
                yield return $"{argument}={value}";
            }
        }
    }

    /// <summary>Reads a key that is either a list of texts or a map of names to values.</summary>
    private static IEnumerable<string> Pairs(ComposeSection build, string key)
    {
        if (build.Take(key) is not YamlMap map)
        {
            return build.Strings(key);
        }

        return from entry in map.Entries
            from value in entry.Value is YamlList list ? list.Items : [entry.Value]
            select value is YamlText { IsNull: true }
                ? entry.Key.Value
                : $"{entry.Key.Value}={build.Fill(ComposeSection.Scalar(value))}";
    }

    /// <param name="variables">Receives the variable that holds the secret, if it has one.</param>
    private string Secret(ComposeSection build, YamlNode item, Dictionary<string, string> variables)
    {
        var reference = item is YamlMap map ? build.Wrap(map) : null;
        var name = reference is null ? build.Fill(item) : reference.Text("source") ?? "";
        var id = reference?.Text("target") ?? name;
        var definition = document.Child("secrets").Child(name);
        if (definition.Path("file") is { } file)
        {
            return $"id={id},src={ExpandHome(file)}";
        }

        var variable = definition.Text("environment") ?? name;
        if (build.Variable(variable) is { } value)
        {
            variables[variable] = value;
        }
        else
        {
            build.AddNote(
                "secrets",
                $"the build secret {id} is empty, because {variable} is not set in the environment or in .env"
            );
        }

        return $"id={id},env={variable}";
    }

    [GeneratedRegex(
        """(^[ \t]*(FROM[ \t]+(--\S+[ \t]+)*|ARG[ \t]+\w+=)|\bfrom=)"?(?<image>[^\s,"]+)""",
        RegexOptions.CultureInvariant | RegexOptions.IgnoreCase | RegexOptions.Multiline
    )]
    private static partial Regex ImageReference();
}
