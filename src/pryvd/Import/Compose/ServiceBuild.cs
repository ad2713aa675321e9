using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>Describes how to build the image of a service with 'docker build'. Paths are relative to the compose file.</summary>
/// <param name="Image">The name under which the component refers to the image.</param>
/// <param name="Context">The Docker build context: a folder or a URL.</param>
/// <param name="Options">The options of 'docker build', except for the platform and the image name.</param>
public sealed record ServiceBuild(string Image, string Context, IReadOnlyList<string> Options)
{
    /// <summary>The text of the Dockerfile, if the compose file contains it.</summary>
    public string? InlineDockerfile { get; init; }

    /// <summary>The service's target platform, such as linux/arm64. Null to use the nodes' platform.</summary>
    public string? Platform { get; init; }

    /// <summary>A key that identifies the build. Builds with equal keys produce the same image.</summary>
    public string Recipe => string.Join('\0', [Context, InlineDockerfile ?? "", Platform ?? "", .. Options]);

    /// <summary>Reads the 'build' key of a service. Returns null if the service has none.</summary>
    /// <param name="document">The compose file, which defines the secrets.</param>
    internal static ServiceBuild? Read(string project, Service service, ComposeSection document, ComposeInterpolator interpolator)
    {
        if (service.Keys.Take("build") is not { } node)
        {
            return null;
        }

        var build = service.Keys.Child("build");
        var context = (node is YamlMap ? build.Path("context") : service.Keys.Path("build")) ?? interpolator.PathOf(".", node.At);
        List<string> options =
        [
            .. Each("--file", build.Text("dockerfile") is { } file ? [DockerfilePath(context, file)] : []),
            .. Each("--build-arg", Arguments(build)),
            .. Each("--target", build.Strings("target")),
            .. Each("--network", build.Strings("network")),
            .. Each("--shm-size", build.Strings("shm_size")),
            .. Each("--label", Pairs(build, "labels")),
            .. Each("--add-host", Pairs(build, "extra_hosts", ':')),
            .. Each("--cache-from", build.Strings("cache_from")),
            .. Each("--cache-to", build.Strings("cache_to")),
            .. Each("--tag", build.Strings("tags")),
            .. Each("--ssh", Pairs(build, "ssh")),
            .. Each("--build-context", Pairs(build, "additional_contexts")),
            .. Each("--secret", build.Items("secrets").Select(item => Secret(build, item, document))),
        ];
        if (build.IsTrue("no_cache"))
        {
            options.Add("--no-cache");
        }

        if (build.IsTrue("pull"))
        {
            options.Add("--pull");
        }

        var result = new ServiceBuild(service.Keys.Text("image") ?? $"{project}-{service.Name}", context, options)
        {
            InlineDockerfile = build.Text("dockerfile_inline"),
            Platform = service.Keys.Text("platform"),
        };

        // As with 'docker compose up', only the platform on which the service runs is built.
        build.Take("platforms");
        build.NoteUnusedKeys("build.");
        return result;
    }

    private static IEnumerable<string> Each(string option, IEnumerable<string> values) =>
        values.Select(value => $"{option}={value}");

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
    private static IEnumerable<string> Pairs(ComposeSection build, string key, char separator = '=')
    {
        if (build.Take(key) is not YamlMap map)
        {
            return build.Strings(key);
        }

        return map.Entries.Select(entry =>
            entry.Value is YamlText { IsNull: true }
                ? entry.Key.Value
                : $"{entry.Key.Value}{separator}{build.Fill(ComposeSection.Scalar(entry.Value))}"
        );
    }

    private static string Secret(ComposeSection build, YamlNode item, ComposeSection document)
    {
        var reference = item is YamlMap map ? build.Wrap(map) : null;
        var name = reference is null ? build.Fill(item) : reference.Text("source") ?? "";
        var id = reference?.Text("target") ?? name;
        var definition = document.Child("secrets").Child(name);
        return definition.Path("file") is { } file
            ? $"id={id},src={file}"
            : $"id={id},env={definition.Text("environment") ?? name}";
    }
}
