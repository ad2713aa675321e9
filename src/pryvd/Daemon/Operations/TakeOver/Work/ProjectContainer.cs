using System.Text.Json;

namespace Pryvd.Operations.Work;

/// <summary>The original state of a compose project's container, recorded so that it can be restored.</summary>
/// <param name="Service">The service name in the compose file.</param>
/// <param name="Wave">
/// The container's position in the start order. Containers with a lower number start earlier and stop later.
/// </param>
/// <param name="WasRunning">
/// Whether the container was running. Containers that were not running are neither stopped nor restarted.
/// </param>
/// <param name="Restart">The restart policy, as the engine names it.</param>
/// <param name="Retries">The retry count of the policy <c>on-failure</c>.</param>
internal sealed record ProjectContainer(
    string Id,
    string Name,
    string Service,
    int Wave,
    bool WasRunning,
    string Restart,
    int Retries
)
{
    public const string ProjectLabel = "com.docker.compose.project";
    public const string ServiceLabel = "com.docker.compose.service";

    /// <summary>
    /// The label in which docker compose records <c>depends_on</c>, as a comma-separated list of NAME:CONDITION:RESTART.
    /// </summary>
    private const string DependsOnLabel = "com.docker.compose.depends_on";

    /// <summary>The label that docker compose sets on one-off containers.</summary>
    public const string OneOffLabel = "com.docker.compose.oneoff";

    private const string FolderLabel = "com.docker.compose.project.working_dir";

    /// <summary>The folder in which compose was started, or empty if unknown.</summary>
    public string Folder { get; init; } = "";

    /// <summary>Returns the containers of a project in the order in which compose starts them.</summary>
    /// <param name="inspected">The engine's inspect result for each container.</param>
    public static IReadOnlyList<ProjectContainer> From(IEnumerable<JsonElement> inspected)
    {
        var all = inspected.OrderBy(item => item.GetProperty("Created").GetString(), StringComparer.Ordinal).ToList();
        var dependencies = new Dictionary<string, IReadOnlyList<string>>(StringComparer.Ordinal);
        foreach (var item in all)
        {
            // Infer dependencies from the order in which the containers were created. podman-compose does not record
            // dependencies, but it creates a container's dependencies before the container itself.
            dependencies.TryAdd(
                ServiceOf(item),
                LabelOf(item, DependsOnLabel) is { } dependsOn
                    ? [.. dependsOn.Split(',').Select(dependency => dependency.Split(':')[0])]
                    : [.. dependencies.Keys]
            );
        }

        return
        [
            .. all.Select(item => From(item, WaveOf(ServiceOf(item), dependencies, dependencies.Count)))
                .OrderBy(item => item.Wave),
        ];
    }

    public static string? LabelOf(JsonElement inspected, string name) =>
        inspected.GetProperty("Config").GetProperty("Labels") is { ValueKind: JsonValueKind.Object } labels
        && labels.TryGetProperty(name, out var value)
            ? value.GetString()
            : null;

    public static string ServiceOf(JsonElement inspected) => LabelOf(inspected, ServiceLabel) ?? "";

    /// <param name="maxDepth">Limits the recursion in case of a dependency cycle.</param>
    private static int WaveOf(string service, Dictionary<string, IReadOnlyList<string>> dependencies, int maxDepth) =>
        maxDepth == 0
            ? 0
            : dependencies[service]
                .Where(dependencies.ContainsKey)
                .Select(dependency => WaveOf(dependency, dependencies, maxDepth - 1) + 1)
                .DefaultIfEmpty(0)
                .Max();

    /// <summary>Returns the container's restart policy.</summary>
    public static (string Name, int Retries) PolicyOf(JsonElement inspected)
    {
        var policy = inspected.GetProperty("HostConfig").GetProperty("RestartPolicy");
        return (
            policy.GetProperty("Name").GetString() is { Length: > 0 } name ? name : "no",
            policy.GetProperty("MaximumRetryCount").GetInt32()
        );
    }

    /// <summary>
    /// Returns the settings that a container was created with, each under its compose file key. A setting that has its own name,
    /// such as an environment variable, has the form NAME=VALUE.
    /// </summary>
    public static IEnumerable<(string Key, string Text)> SettingsOf(JsonElement inspected)
    {
        var (config, host) = (inspected.GetProperty("Config"), inspected.GetProperty("HostConfig"));
        var volumes = inspected
            .GetProperty("Mounts")
            .EnumerateArray()
            .Select(mount =>
                $"{(TextOf(mount, "Type") == "volume" ? TextOf(mount, "Name") : TextOf(mount, "Source"))}:{TextOf(mount, "Destination")}"
            );
        return
        [
            ("container_name", inspected.GetProperty("Name").GetString()!.TrimStart('/')),
            ("image", TextOf(config, "Image")),
            ("command", string.Join(' ', ItemsOf(config, "Cmd").Select(word => word.GetString()))),
            .. ItemsOf(config, "Env").Select(variable => ("environment", variable.GetString()!)),
            .. EntriesOf(config, "Labels").Select(label => ("labels", $"{label.Name}={label.Value.GetString()}")),
            .. volumes.SelectMany(volume =>
                ((string, string)[])[("volumes", volume), ("volumes", $"{volume}:ro"), ("volumes", $"{volume}:rw")]
            ),
            .. EntriesOf(host, "PortBindings")
                .SelectMany(port =>
                    ItemsOf(host.GetProperty("PortBindings"), port.Name).Select(binding => ("ports", PortOf(port.Name, binding)))
                ),
        ];
    }

    /// <summary>Formats a port binding as in a compose file: 127.0.0.1:8080:80.</summary>
    private static string PortOf(string inside, JsonElement binding)
    {
        var host = TextOf(binding, "HostIp") is { Length: > 0 } address and not ("0.0.0.0" or "::") ? $"{address}:" : "";
        return $"{host}{TextOf(binding, "HostPort")}:{inside.Replace("/tcp", "", StringComparison.Ordinal)}";
    }

    private static string TextOf(JsonElement item, string name) =>
        item.TryGetProperty(name, out var text) ? text.GetString() ?? "" : "";

    private static IEnumerable<JsonElement> ItemsOf(JsonElement item, string name) =>
        item.TryGetProperty(name, out var list) && list.ValueKind == JsonValueKind.Array ? list.EnumerateArray() : [];

    private static IEnumerable<JsonProperty> EntriesOf(JsonElement item, string name) =>
        item.TryGetProperty(name, out var map) && map.ValueKind == JsonValueKind.Object ? map.EnumerateObject() : [];

    private static ProjectContainer From(JsonElement item, int wave)
    {
        var (policy, retries) = PolicyOf(item);
        return new ProjectContainer(
            item.GetProperty("Id").GetString()!,
            item.GetProperty("Name").GetString()!.TrimStart('/'),
            ServiceOf(item),
            wave,
            item.GetProperty("State").GetProperty("Status").GetString() is "running" or "restarting",
            policy,
            retries
        )
        {
            Folder = LabelOf(item, FolderLabel) ?? "",
        };
    }
}
