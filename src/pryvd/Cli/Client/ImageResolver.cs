using Grpc.Core;
using Pryv.V1;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>
/// Pins the image names in component files to exact images, so that all nodes run the same one. An image is built, or taken from
/// the local container engine, or taken from the connected node, which pulls it if necessary.
/// </summary>
internal sealed class ImageResolver(Call call) : IAsyncDisposable
{
    // Timeout for pulling an image. It is long because a registry may be slow.
    private static readonly TimeSpan _pullTimeout = TimeSpan.FromMinutes(15);

    /// <summary>Environment variables that select a container engine other than the local default.</summary>
    private static readonly string[] _engineVariables = ["DOCKER_HOST", "DOCKER_CONTEXT", "CONTAINER_HOST", LocalEngine.Variable];

    private readonly Dictionary<string, ArtifactContent> _resolved = new(StringComparer.Ordinal);
    private Task<string>? _architecture;
    private LocalBuilds? _built;

    /// <summary>Whether to ask the registry for a newer image of a name.</summary>
    public Func<string, bool> IsPulled { get; init; } = _ => false;

    /// <summary>Whether a missing image may be pulled.</summary>
    public Func<string, bool> MayPull { get; init; } = _ => true;

    /// <summary>Whether a service that is being deployed uses an image. The other images are not resolved.</summary>
    public Func<string, bool> IsNeeded { get; init; } = _ => true;

    /// <summary>The ids that some names must have, such as those that an earlier pull or build found.</summary>
    public IReadOnlyDictionary<string, string> Pinned { get; init; } = new Dictionary<string, string>();

    /// <summary>The images to build, each after those that it depends on.</summary>
    public IReadOnlyList<ServiceBuild> Builds { get; init; } = [];

    /// <summary>The folder of the compose file that describes the builds.</summary>
    public string BuildFolder { get; init; } = "";

    /// <summary>Whether to show the output of every build.</summary>
    public bool IsVerbose { get; init; }

    /// <summary>Whether a change cannot be confirmed. The command then fails as soon as a change is certain.</summary>
    public bool NeedsYes { get; init; }

    /// <summary>Whether the cluster would change whatever the builds produce. Otherwise only a build can tell.</summary>
    public bool IsChange { get; init; }

    /// <summary>Whether this machine may use a different container engine than the node that the CLI is connected to.</summary>
    private bool HasOwnEngine =>
        call.Daemon.Host is not null || _engineVariables.Any(name => !string.IsNullOrEmpty(call.Terminal.Environment(name)));

    /// <param name="components">The components that keep the image which they run under this name.</param>
    public async Task<ArtifactContent> ResolveAsync(string name, IReadOnlyList<string> components)
    {
        if (_built is null && Builds.Count > 0)
        {
            await Question.Confirm(call, yes: !(NeedsYes && IsChange), "The project would be built and deployed.");
            _built = new LocalBuilds(call, RequireEngine(Builds[0].Image), BuildFolder, IsVerbose);
            await _built.RunAsync(Builds, await ArchitectureAsync());
        }

        var request = new TakeImageRequest
        {
            Name = name,
            Pull = IsPulled(name),
            NeverPull = !MayPull(name),
            PulledId = Pinned.GetValueOrDefault(name, ""),
            Components = { components },
        };
        var built = _built?.Find(name);
        var key = built?.Id ?? string.Join(' ', components.Prepend(name));
        if (!_resolved.TryGetValue(key, out var content))
        {
            content = built is null
                ? await FindStagedBuildAsync(name) ?? await FindAsync(request)
                : await new ImageUpload(call, RequireEngine(name)) { NeedsYes = NeedsYes }.SendAsync(built);
            _resolved[key] = content;
        }

        return content;
    }

    public ValueTask DisposeAsync() => _built?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>Returns null unless this machine's engine has the very image that an earlier command built or pulled.</summary>
    private async Task<ArtifactContent?> FindStagedBuildAsync(string name)
    {
        if (IsPulled(name) || !Pinned.TryGetValue(name, out var id) || !HasOwnEngine || LocalEngine.Find(call) is not { } engine)
        {
            return null;
        }

        return await engine.InspectAsync(name) is { } local && local.Id == id
            ? await new ImageUpload(call, engine).SendAsync(local)
            : null;
    }

    private LocalEngine RequireEngine(string image) =>
        LocalEngine.Find(call)
        ?? throw CliException.Failed(
            $"The image {image} must be built, but neither docker nor podman is installed on this machine.",
            "install one of them, or add --no-build to use the image that the node has"
        );

    /// <summary>
    /// Finds a container image by name. An image built on this machine is preferred, because the node that the CLI is connected
    /// to may have an older image with that name. An image that this machine pulled from a registry is used only as a last
    /// resort, so that the deployed version does not depend on who deploys it.
    /// </summary>
    private async Task<ArtifactContent> FindAsync(TakeImageRequest request)
    {
        if (!HasOwnEngine || LocalEngine.Find(call) is not { } engine)
        {
            return await TakeFromNodeAsync(request);
        }

        var local = await engine.InspectAsync(request.Name);
        if (local is null || request.PulledId.Length > 0 || await engine.IsFromRegistryAsync(local))
        {
            try
            {
                return await TakeFromNodeAsync(request);
            }
            catch (RpcException failure) when (failure.StatusCode == StatusCode.ResourceExhausted)
            {
                // This machine may have a login that the node lacks. If it has none, the node's error is the true reason.
                var architecture = await ArchitectureAsync();
                if (!request.NeverPull && (request.Pull || local?.Architecture != architecture))
                {
                    local = await engine.PullAsync(request.Name, architecture);
                }

                if (local is null)
                {
                    throw;
                }

                Report.Note(call.Terminal, $"the node could not get {request.Name}, so the image on this machine is used.");
            }
        }

        var wanted = await ArchitectureAsync();
        if (local.Architecture != wanted)
        {
            local = await engine.InspectAsync(request.Name, wanted) ?? local;
        }

        local.RequireArchitecture(wanted);
        return await new ImageUpload(call, engine).SendAsync(local);
    }

    /// <summary>Returns the architecture of the connected node.</summary>
    private Task<string> ArchitectureAsync() => _architecture ??= ReadArchitectureAsync();

    private async Task<string> ReadArchitectureAsync() =>
        (await call.Read(options => call.Daemon.Artifacts.FindImageAsync(new FindImageRequest(), options))).Architecture;

    private async Task<ArtifactContent> TakeFromNodeAsync(TakeImageRequest request)
    {
        var found = await call.Once(options => call.Daemon.Artifacts.TakeImageAsync(request, options), _pullTimeout);
        if (request.Pull)
        {
            Report.Note(call.Terminal, About(request.Name, found));
        }

        return found;
    }

    private static string About(string image, ArtifactContent found)
    {
        var change = found.PresentId switch
        {
            "" => "is not in the cluster yet",
            var id when id == found.ImageId => "has not changed",
            var id => $"has changed: {Short(id)} -> {Short(found.ImageId)}",
        };
        return found.Kept == "" ? $"{image} {change}." : $"{image} {change}. This node's image is used, because {found.Kept}";
    }

    /// <summary>Shortens an image id as container engines do.</summary>
    private static string Short(string id) =>
        id[(id.IndexOf(':', StringComparison.Ordinal) + 1)..] is { Length: > 12 } text ? text[..12] : id;
}
