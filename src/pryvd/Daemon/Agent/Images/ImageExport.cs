using System.Collections.Concurrent;
using System.Text.Json;
using Pryv.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Core;
using Pryvd.Guard.Containers;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;
using Pryvd.Rpc;
using Pryvd.Specs.Compose;

namespace Pryvd.Agent.Images;

/// <summary>
/// Turns an image from this node's container engine or from a registry into an artifact. Other nodes fetch the artifact, so the
/// registry is contacted only once and all nodes run the same image.
/// </summary>
internal sealed class ImageExport(NodeHost host, LeaderCalls leader, ArtifactStore store)
{
    private const int PullTimeoutMs = 10 * 60_000;
    private const int ChunkBytes = 128 << 10;
    private const int TrailerBytes = 1_024;
    private const int MaxRemembered = 1_000;

    private static readonly string[] _rateLimitKeywords = ["toomanyrequests", "too many requests", "rate limit"];
    private static readonly string[] _authErrorKeywords = ["denied", "unauthorized", "authentication", "credentials"];

    private readonly DeployedImages _deployed = new(host, store);
    private readonly RegistryLogins _logins = new(host, leader);
    private readonly NodeImages _images = new(host.Options.ContainerEngine);
    private readonly OwnedImages _owned = new(new AgentPaths(host.Folder.Path));
    private readonly ConcurrentQueue<(string Id, string Sha256)> _exported = new();

    /// <summary>
    /// Returns the image that a request means, and puts it into the artifact store. A deployed image is replaced only by a pull
    /// or by a later build on this node, because each engine may have pulled another release under the same tag.
    /// </summary>
    /// <exception cref="Guard.GuardException">The engine or the registry rejected the request.</exception>
    /// <exception cref="ArtifactException">There is no space.</exception>
    public async Task<ArtifactContent> ResolveAsync(TakeImageRequest request, Grant? caller, CancellationToken cancel)
    {
        var name = request.Name;
        RequireName(name);
        var visible = request.Components.Where(component => IsVisible(component, caller));
        var deployed = request.Pull ? null : _deployed.Find(visible, name);
        if (deployed is not null && (request.PulledId.Length == 0 || request.PulledId == deployed.Image!.Id))
        {
            return await KeepAsync(name, deployed, acceptsBuild: request.PulledId.Length == 0, caller, cancel);
        }

        var local = request.NeverPull || request.PulledId.Length > 0 ? await Task.Run(() => FindLocal(name), cancel) : null;
        if (request.NeverPull && local is null)
        {
            throw new EngineException(
                "the engine has no such image, and its pull policy is 'never'. Build or load the image first."
            );
        }

        var isOutdated = request.PulledId.Length > 0 && local is not null && IdOf(local.Value) != request.PulledId;
        return await ExportAsync(name, request.Pull || isOutdated, caller, cancel);
    }

    private async Task<ArtifactContent> KeepAsync(
        string name,
        ProcessSpec process,
        bool acceptsBuild,
        Grant? caller,
        CancellationToken cancel
    )
    {
        var local = await Task.Run(() => FindLocal(name), cancel);
        if (local is not null && IdOf(local.Value) == process.Image!.Id)
        {
            return await ExportAsync(name, forcePull: false, caller, cancel);
        }

        var stored = await _deployed.ReadAsync(process, cancel);
        var isOlder = local is not null && DeployedImages.CreationTimeOf(local.Value) < stored?.Created;
        if (acceptsBuild && local is not null && !isOlder && await IsBuiltHereAsync(name, local.Value, caller, cancel))
        {
            return await ExportAsync(name, forcePull: false, caller, cancel);
        }

        var content = stored?.Content ?? await ExportAsync(name, forcePull: false, caller, cancel);
        return content.ImageId == process.Image!.Id
            ? content
            : throw Errors.Conflict(
                $"Nothing was changed, because no reachable node stores the deployed image {name}, and that name now means "
                    + "another image. Wait for the node that has the image, or add --pull to deploy the newest one."
            );
    }

    private JsonElement? FindLocal(string name)
    {
        try
        {
            return FindNamed(_images.Engine, name);
        }
        catch (Guard.GuardException)
        {
            // A node needs no engine to keep a deployed image. An export reports the failure.
            return null;
        }
    }

    private static JsonElement? FindNamed(Engine engine, string name)
    {
        var image = engine.Find($"/images/{name}/json");
        return image is null || ImageName.Means(name, image.Value)
            ? image
            : engine.Find($"/images/{ImageName.Qualify(name)}/json");
    }

    /// <summary>Some engines give a digest to every image, and then only the registry can tell a build from a pull.</summary>
    private async Task<bool> IsBuiltHereAsync(string name, JsonElement image, Grant? caller, CancellationToken cancel)
    {
        if (_owned.WasPulled(IdOf(image)))
        {
            return false;
        }

        var login = await _logins.GetAuthAsync(name, caller, cancel);
        return !await Task.Run(() => IsInRegistry(_images.Engine, name, image, login), cancel);
    }

    private static bool IsInRegistry(Engine engine, string name, JsonElement image, string login) =>
        DigestsOf(image)
            .Any(source => RegistryLogins.KeyOf(source) == RegistryLogins.KeyOf(name) && CanPull(engine, source, login));

    /// <summary>Leaves out the registry 'localhost', under which podman lists its own builds.</summary>
    private static IEnumerable<string> DigestsOf(JsonElement image) =>
        image.TryGetProperty("RepoDigests", out var digests) && digests.ValueKind == JsonValueKind.Array
            ? digests
                .EnumerateArray()
                .Select(digest => digest.GetString()!)
                .Where(digest => !digest.StartsWith("localhost/", StringComparison.Ordinal))
            : [];

    private static string IdOf(JsonElement image) => image.GetProperty("Id").GetString()!;

    private async Task<ArtifactContent> ExportAsync(string name, bool forcePull, Grant? caller, CancellationToken cancel)
    {
        var engine = _images.Engine;
        var login = await _logins.GetAuthAsync(name, caller, cancel);
        if (caller is { IsClusterWide: false })
        {
            await Task.Run(() => RequireAccess(engine, name, login, caller), cancel);
        }

        var (image, pullError) = await Task.Run(() => Find(engine, name, login, forcePull), cancel);
        var id = IdOf(image);
        _owned.Renew(id);
        var (sha256, size) = FindExistingArtifact(id)
            ?? await store.ImportAsync(part => Task.Run(() => SaveAsync(engine, name, id, part, cancel), cancel));
        _exported.Enqueue((id, sha256));
        if (_exported.Count > MaxRemembered)
        {
            _exported.TryDequeue(out _);
        }

        // The engine shows no configuration for an image that lacks layers, and those may just have been fetched.
        image = engine.Find($"/images/{id}/json") ?? image;
        return new ArtifactContent
        {
            Sha256 = sha256,
            Size = size,
            ImageId = id,
            StopSignal = ImageArchive.StopSignalOf(image.GetProperty("Config")),
            // Podman's Docker API omits the check.
            HealthCheck = store.Find(sha256) is { } archive
                ? ImageArchive.HealthCheckOf(archive)
                : ImageArchive.HealthCheckOf(image),
            Architecture = ImageArchive.ArchitectureOf(image),
            Config = ImageConfigs.Parse(image.GetProperty("Config")),
            PresentId = PresentId(name, id, caller),
            Kept = pullError,
        };
    }

    /// <summary>Some engines have their own image ids, which cannot be computed from the archive.</summary>
    public bool WasExported(string id, string sha256) => _exported.Contains((id, sha256));

    public bool WasApplied(string id, string sha256) => UsesOf(id).Any(use => use.Process.Artifact?.Sha256 == sha256);

    /// <summary>
    /// Returns the artifact that contains the given image, if a component uses that image. Otherwise returns null.
    /// </summary>
    public ArtifactContent? FindInUse(string id) =>
        FindExistingArtifact(id) is var (sha256, size)
            ? new ArtifactContent
            {
                Sha256 = sha256,
                Size = size,
                ImageId = id,
            }
            : null;

    /// <summary>
    /// Returns the id of the image with this name that the cluster currently runs. If there are several, prefers one other than
    /// the given id.
    /// </summary>
    private string PresentId(string name, string id, Grant? caller) =>
        Components
            .Where(component => IsVisible(component.Name, caller))
            .SelectMany(component => component.ProcessSpecs)
            .Where(spec => spec.Image?.Name == name)
            .Select(spec => spec.Image!.Id)
            .OrderBy(present => present == id)
            .FirstOrDefault()
        ?? "";

    private IEnumerable<ProcessSpec> ProcessSpecs => Components.SelectMany(component => component.ProcessSpecs);

    private IEnumerable<ComponentSpec> Components =>
        host.Session?.Store.Read().State.Running.Components.Values.Select(component => component.Spec) ?? [];

    private IEnumerable<(string Component, ProcessSpec Process)> UsesOf(string id) =>
        from spec in host.RequireStore().Read().State.Running.Versions.All.Select(version => version.Spec).Concat(Components)
        from process in spec.WithAllParts().ProcessSpecs
        where process.Image?.Id == id
        select (spec.Name, process);

    private bool IsVisible(string component, Grant? caller) =>
        caller?.CoversComponent(host.RequireStore().Read().State.Running, component) != false;

    /// <summary>
    /// All namespaces share the engine. An image in it that is new to the caller's projects must also be available to the caller
    /// from a registry. Pulling by digest shows that without moving the image's tag.
    /// </summary>
    private void RequireAccess(Engine engine, string name, string login, Grant caller)
    {
        if (FindNamed(engine, name) is not { } local || UsesOf(IdOf(local)).Any(use => IsVisible(use.Component, caller)))
        {
            return;
        }

        if (!IsInRegistry(engine, name, local, login))
        {
            throw new EngineException(
                "no registry provides it to this namespace. Build or pull it on your own machine, or set the secret "
                    + $"{RegistryLogins.KeyOf(name)} in the scope of the namespace."
            );
        }
    }

    private static bool CanPull(Engine engine, string name, string login)
    {
        try
        {
            Pull(engine, name, login);
            return true;
        }
        catch (EngineException)
        {
            // The engine's message would reveal the digest.
            return false;
        }
    }

    private static void RequireName(string name)
    {
        if (
            name.Length is 0 or > 255
            || !char.IsAsciiLetterOrDigit(name[0])
            || !name.All(c => char.IsAsciiLetterOrDigit(c) || "._-/:@".Contains(c, StringComparison.Ordinal))
        )
        {
            throw new EngineException(
                "that is not a valid image name; use NAME:TAG, such as redis:7, or a file such as ./core.tar."
            );
        }
    }

    private (JsonElement Image, string Kept) Find(Engine engine, string name, string login, bool forcePull)
    {
        var local = FindNamed(engine, name);
        if (local is not null && !forcePull)
        {
            return (local.Value, "");
        }

        var idsBefore = OwnedImages.IdsIn(engine);
        try
        {
            Pull(engine, name, login);
        }
        catch (EngineException failure) when (local is not null && !DigestsOf(local.Value).Any())
        {
            // The image was built here and never pushed, so no registry has a newer one.
            return (local.Value, failure.Message);
        }

        var pulled = engine.Find($"/images/{ImageName.Qualify(name)}/json")
            ?? throw new EngineException("the registry returned a different image.");
        _owned.RecordPull(pulled, idsBefore);
        return (pulled, "");
    }

    private static void Pull(Engine engine, string name, string login)
    {
        try
        {
            ImagePull.Run(engine, name, login, PullTimeoutMs);
        }
        catch (EngineException failure) when (failure is not ImageTooLargeException)
        {
            throw new EngineException(
                "pulling from the registry failed: " + $"{failure.Message.TrimEnd('.', '\n')}. {AdviceFor(name, failure.Message)}"
            );
        }
    }

    /// <summary>Returns advice for the operator after a failed pull.</summary>
    /// <param name="name">Name of the image.</param>
    /// <param name="reason">The engine's error message.</param>
    internal static string AdviceFor(string name, string reason)
    {
        bool Mentions(string[] words) => words.Any(word => reason.Contains(word, StringComparison.OrdinalIgnoreCase));
        var login = $"pryvd var set --secret {RegistryLogins.KeyOf(name)}=@FILE, with USER:PASSWORD in the file.";
        if (Mentions(_rateLimitKeywords))
        {
            return $"The registry limits the number of pulls. Try again later, or raise the limit with a login: {login}";
        }

        return Mentions(_authErrorKeywords)
            ? $"Check the name. If the registry requires a login: {login}"
            : "Check the name, and that this node can reach the registry. To work without a registry, run "
                + $"'docker save -o image.tar {name}' on a machine that has the image. Then put the file next to the component file, and "
                + "set 'image: ./image.tar'.";
    }

    /// <summary>
    /// Returns the artifact that was exported earlier for an image, if there is one. Exporting the same image again might produce
    /// different bytes. The artifact's hash would then change, and all instances would restart. An incomplete artifact is
    /// replaced.
    /// </summary>
    private (string Sha256, long Size)? FindExistingArtifact(string id) =>
        ProcessSpecs
            .Where(spec => spec.Image?.Id == id)
            .Where(spec => IsUsable(spec.Artifact!.Sha256, id))
            .Select(spec => ((string, long)?)(spec.Artifact!.Sha256, spec.Artifact.Size))
            .FirstOrDefault();

    /// <summary>A client states the id of an archive that it uploads, so a statement from another namespace is verified.</summary>
    private bool IsUsable(string sha256, string id)
    {
        var trusted = host.Session?.Store.Read()
            .State.Running.Components.Values.Where(item => !NamespaceName.IsQualified(item.Name))
            ?? [];
        var isTrusted = trusted
            .SelectMany(item => item.Spec.ProcessSpecs)
            .Any(spec => spec.Image?.Id == id && spec.Artifact!.Sha256 == sha256);
        return store.Find(sha256) is { } path
            ? ImageCheck.IsComplete(path) && (isTrusted || ImageArchive.IdOf(path) == id)
            : isTrusted;
    }

    private static async Task SaveAsync(Engine engine, string name, string id, string path, CancellationToken cancel)
    {
        Write(engine, id, path);
        var fetchError = "";
        if (!ImageCheck.IsComplete(path))
        {
            try
            {
                MissingLayers.Fetch(engine, name, id, PullTimeoutMs);
                Write(engine, id, path);
            }
            catch (EngineException failure)
            {
                fetchError = $" ({failure.Message.Trim()})";
            }
        }

        if (ImageCheck.FindDamage(path) is { } damage)
        {
            throw new EngineException($"no other node could run it, because {damage}{fetchError}. {MissingLayers.Advice(name)}");
        }

        var saved = SavedImage.Read(path);
        if (saved.Layers.Values.Any(layer => ImageLayer.CompressionOf(layer) == LayerCompression.Zstd))
        {
            var converted = $"{path}.converted";
            try
            {
                await ImageAssembler.WriteAsync(converted, saved.Config, saved.Layers, cancel);
                File.Move(converted, path, overwrite: true);
            }
            finally
            {
                File.Delete(converted);
            }
        }
    }

    private static void Write(Engine engine, string id, string path)
    {
        using var answer = engine.Send("GET", $"/images/{id}/get", timeoutMs: PullTimeoutMs);
        answer.EnsureSuccess();
        using var file = File.Create(path);
        var freeSpace = new ArtifactSpaceCheck(Path.GetDirectoryName(path)!);
        var chunk = new byte[ChunkBytes];
        while (answer.Read(chunk) is var length and > 0)
        {
            if (file.Position + length > SpecLimits.MaxArtifactBytes)
            {
                throw new ImageTooLargeException();
            }

            freeSpace.BeforeWrite(length);
            file.Write(chunk, 0, length);
        }

        // A truncated download from the container engine produces no error. To detect truncation, check for the two empty blocks
        // that end every tar archive.
        var end = new byte[TrailerBytes];
        file.Seek(-Math.Min(TrailerBytes, file.Length), SeekOrigin.End);
        if (file.Read(end) != TrailerBytes || end.Any(one => one != 0))
        {
            throw new EngineException("the container engine's response was cut short. Try again.");
        }
    }
}
