using System.Text.Json;
using System.Text.Json.Nodes;
using Pryvd.Guard;
using Pryvd.Guard.Containers;

namespace Pryvd.Operations.Work;

/// <summary>Queries and controls a compose project through its container engine. Every request is idempotent.</summary>
internal sealed class ProjectEngine(Engine engine)
{
    /// <summary>
    /// Timeout for a stop request. The value is large because a compose file can give each container a long stop timeout.
    /// </summary>
    private const int StopTimeoutMs = 60 * 60_000;

    private const string NoRestart = "no";

    private const int NotFoundStatus = 404;

    /// <summary>How long containers wait for their dependencies to become healthy.</summary>
    private static readonly TimeSpan HealthTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    public string Path => engine.Path;

    /// <summary>Returns the containers of a project and their mounts.</summary>
    /// <exception cref="WorkException">
    /// The compose project is not running, or cannot be migrated into the cluster in its current state.
    /// </exception>
    public (IReadOnlyList<ProjectContainer> Containers, IReadOnlyList<ProjectMount> Mounts) Find(string project)
    {
        var all = List();
        var own = all.Where(item => ProjectOf(item) == project).Select(Inspect).ToList();
        var containers = ProjectContainer.From(own);
        if (!containers.Any(container => container.WasRunning))
        {
            if (own.Count > 0)
            {
                throw new WorkException(
                    $"The containers of the compose project '{project}' are stopped, and only a running project can be taken over. Start them first."
                );
            }

            var others = all.Select(ProjectOf).OfType<string>().Distinct().Order(StringComparer.Ordinal).ToList();
            var hint =
                others.Count == 0
                    ? "No other project was found"
                    : $"Other projects: {string.Join(", ", others)}; select one with --project";
            throw new WorkException($"No container of the compose project '{project}' is running at {engine.Path}. {hint}.");
        }

        var mounts = own.SelectMany(ProjectMount.FromContainer)
            .Select(mount => mount.Volume.Length == 0 ? mount : ResolveVolume(mount))
            .ToList();
        RequireRestartable(own);
        return (containers, mounts);
    }

    /// <summary>
    /// Returns the settings that the containers of each service were created with; see <see cref="ProjectContainer.SettingsOf"/>.
    /// </summary>
    public IReadOnlyDictionary<string, ILookup<string, string>> SettingsOf(string project) =>
        List()
            .Where(item => ProjectOf(item) == project)
            .Select(Inspect)
            .Where(container => ProjectContainer.LabelOf(container, ProjectContainer.OneOffLabel) != "True")
            .GroupBy(ProjectContainer.ServiceOf)
            .ToDictionary(
                service => service.Key,
                service =>
                    service
                        .SelectMany(ProjectContainer.SettingsOf)
                        .ToLookup(setting => setting.Key, setting => setting.Text, StringComparer.Ordinal),
                StringComparer.Ordinal
            );

    /// <summary>Whether any container of the project is running.</summary>
    /// <exception cref="GuardException">The engine returned an error or did not answer.</exception>
    public bool Runs(string project) =>
        List().Any(item => ProjectOf(item) == project && item.GetProperty("State").GetString() == "running");

    /// <summary>Checks that no container outside the project writes to the folders that are copied.</summary>
    /// <exception cref="WorkException">
    /// A container outside the project writes to one of the folders. The message names that container.
    /// </exception>
    public void RequireNoOtherWriters(string project, IReadOnlyList<ProjectFolder> folders)
    {
        foreach (
            var other in List()
                .Where(item => ProjectOf(item) != project && item.GetProperty("State").GetString() == "running")
                .Select(Inspect)
        )
        {
            if (
                ProjectMount
                    .FromContainer(other)
                    .FirstOrDefault(theirs => theirs.IsWritable && folders.Any(folder => folder.Source == theirs.Source)) is
                { } shared
            )
            {
                throw new WorkException(
                    $"{other.GetProperty("Name").GetString()!.TrimStart('/')} also writes to {shared.Name}, but is not "
                        + "part of the project. Stop that container first."
                );
            }
        }
    }

    /// <summary>Stops the running containers, dependents first, and disables their restart policy.</summary>
    /// <returns>The containers whose restart policy the engine cannot change.</returns>
    /// <exception cref="Guard.GuardException">The engine returned an error or did not answer.</exception>
    public async Task<IReadOnlyList<string>> StopAsync(IEnumerable<ProjectContainer> containers)
    {
        var unchanged = new List<string>();
        foreach (
            var wave in containers
                .Where(container => container.WasRunning)
                .GroupBy(container => container.Wave)
                .OrderByDescending(wave => wave.Key)
        )
        {
            unchanged.AddRange(
                wave.Where(container => container.Restart != NoRestart && !SetRestart(container, NoRestart, 0))
                    .Select(container => container.Name)
            );
            await Task.WhenAll(wave.Select(container => Task.Run(() => SendAction(container, "stop", StopTimeoutMs))));
        }

        return unchanged;
    }

    /// <summary>Starts the containers that were running before, with their original restart policy.</summary>
    /// <returns>An error for each container that could not be started. All other containers are running.</returns>
    /// <exception cref="EngineUnresponsiveException">The engine did not answer.</exception>
    /// <exception cref="EngineMissingException">The engine is not running.</exception>
    public async Task<IReadOnlyList<string>> StartAsync(IReadOnlyList<ProjectContainer> containers)
    {
        var errors = new List<string>();
        foreach (
            var wave in containers
                .Where(container => container.WasRunning)
                .GroupBy(container => container.Wave)
                .OrderBy(wave => wave.Key)
        )
        {
            foreach (var container in wave)
            {
                try
                {
                    if (container.Restart != NoRestart && !SetRestart(container, container.Restart, container.Retries))
                    {
                        errors.Add(
                            $"{container.Name} no longer restarts automatically; fix it with: docker update --restart={container.Restart} {container.Name}"
                        );
                    }

                    SendAction(container, "start");
                }
                catch (EngineException rejection) when (rejection is not EngineMissingException)
                {
                    errors.Add($"{container.Name} was not started: {rejection.Message}");
                }
            }

            if (containers.Any(container => container.Wave > wave.Key))
            {
                await UntilHealthyAsync(wave);
            }
        }

        return errors;
    }

    private async Task UntilHealthyAsync(IEnumerable<ProjectContainer> dependencies)
    {
        var deadline = Hosting.Deadline.In(HealthTimeout);
        while (!deadline.IsExpired && dependencies.Any(IsStarting))
        {
            await Task.Delay(PollInterval, TimeProvider.System);
        }
    }

    private bool IsStarting(ProjectContainer container) =>
        engine.Find($"/containers/{container.Id}/json") is { } found
        && found.GetProperty("State").TryGetProperty("Health", out var health)
        && health.ValueKind == JsonValueKind.Object
        && health.GetProperty("Status").GetString() == "starting";

    private void SendAction(ProjectContainer container, string action, int? timeoutMs = null)
    {
        using var answer = timeoutMs is { } timeout
            ? engine.Send("POST", $"/containers/{container.Id}/{action}", timeoutMs: timeout)
            : engine.Send("POST", $"/containers/{container.Id}/{action}");
        if (action != "stop" || answer.Status != NotFoundStatus)
        {
            answer.EnsureSuccess();
        }
    }

    /// <summary>
    /// Sets a container's restart policy. Podman before 5.1 does not support the request and drops the connection instead of
    /// returning an error.
    /// </summary>
    /// <returns>Whether the policy is now set.</returns>
    private bool SetRestart(ProjectContainer container, string policy, int retries)
    {
        var update = new JsonObject
        {
            ["RestartPolicy"] = new JsonObject { ["Name"] = policy, ["MaximumRetryCount"] = retries },
        };
        try
        {
            engine.Post($"/containers/{container.Id}/update", System.Text.Encoding.UTF8.GetBytes(update.ToJsonString()));
        }
        catch (GuardException)
        {
            // Ignore the error. The container is inspected below to see whether its restart policy changed.
        }

        return engine.Find($"/containers/{container.Id}/json") is not { } found
            || ProjectContainer.PolicyOf(found).Name == policy;
    }

    private List<JsonElement> List() => [.. engine.Find("/containers/json?all=1")!.Value.EnumerateArray()];

    private JsonElement Inspect(JsonElement listed) =>
        engine.Find($"/containers/{listed.GetProperty("Id").GetString()}/json")
        ?? throw new WorkException("A container disappeared while it was being inspected; try again.");

    private static string? ProjectOf(JsonElement listed) =>
        listed.GetProperty("Labels") is { ValueKind: JsonValueKind.Object } labels
        && labels.TryGetProperty(ProjectContainer.ProjectLabel, out var project)
            ? project.GetString()
            : null;

    /// <summary>
    /// Resolves a volume to its folder on the host. Some volumes are mounted only while a container uses them. These are marked
    /// with an error, because their folder is empty once the containers stop.
    /// </summary>
    private ProjectMount ResolveVolume(ProjectMount mount)
    {
        var volume = engine.Find($"/volumes/{Uri.EscapeDataString(mount.Volume)}")
            ?? throw new WorkException($"The volume {mount.Volume} no longer exists.");
        var options =
            volume.TryGetProperty("Options", out var set) && set.ValueKind == JsonValueKind.Object
                ? set.EnumerateObject().ToDictionary(option => option.Name, option => option.Value.GetString() ?? "")
                : [];
        var isFolder = options.GetValueOrDefault("o", "").Split(',').Contains("bind");
        if (volume.GetProperty("Driver").GetString() == "local" && (isFolder || !options.ContainsKey("type")))
        {
            return isFolder ? mount with { Source = options["device"] } : mount;
        }

        return mount with
        {
            Error =
                $"The container engine mounts the volume {mount.Volume} only while a container uses it, so the volume "
                + "cannot be copied after the project stops. Copy its data into a plain volume first.",
        };
    }

    private static void RequireRestartable(List<JsonElement> containers)
    {
        foreach (var container in containers)
        {
            var (name, state) = (
                container.GetProperty("Name").GetString()!.TrimStart('/'),
                container.GetProperty("State").GetProperty("Status").GetString()
            );
            if (
                state == "paused"
                || (state == "running" && container.GetProperty("HostConfig").GetProperty("AutoRemove").GetBoolean())
            )
            {
                throw new WorkException(
                    state == "paused"
                        ? $"{name} is paused. Resume it first: docker unpause {name}"
                        : $"{name} is removed when it stops ('--rm'), so it could not be restarted after a failure. Stop it first."
                );
            }
        }
    }
}
