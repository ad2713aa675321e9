using System.Text.Json;
using Pryv.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Core;
using Pryvd.Guard.Containers;
using Pryvd.Membership;
using Pryvd.Model.Components;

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

    private static readonly string[] _authErrorKeywords = ["denied", "unauthorized", "authentication", "credentials"];

    private readonly RegistryLogins _logins = new(host, leader);
    private readonly NodeImages _images = new(host.Options.ContainerEngine);
    private readonly OwnedImages _owned = new(new AgentPaths(host.Folder.Path));

    /// <summary>Exports an image into the artifact store.</summary>
    /// <param name="name">For example redis:7.</param>
    /// <param name="forcePull">Whether to pull even if the engine already stores the image.</param>
    /// <exception cref="Guard.GuardException">The engine or the registry rejected the request.</exception>
    /// <exception cref="ArtifactException">There is no space.</exception>
    public async Task<ArtifactContent> ExportAsync(string name, bool forcePull, CancellationToken cancel)
    {
        RequireName(name);
        var engine = _images.Engine;
        var login = await _logins.GetAuthAsync(name, cancel);
        var (image, pullError) = await Task.Run(() => Find(engine, name, login, forcePull), cancel);
        var id = image.GetProperty("Id").GetString()!;
        _owned.Renew(id);
        var (sha256, size) = FindExistingArtifact(id)
            ?? await store.ImportAsync(part => Task.Run(() => Write(engine, id, part), cancel));
        return new ArtifactContent
        {
            Sha256 = sha256,
            Size = size,
            ImageId = id,
            StopSignal = ImageArchive.StopSignalOf(image.GetProperty("Config")),
            PresentId = PresentId(name, id),
            Kept = pullError,
        };
    }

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
    private string PresentId(string name, string id) =>
        ProcessSpecs
            .Where(spec => spec.Image?.Name == name)
            .Select(spec => spec.Image!.Id)
            .OrderBy(present => present == id)
            .FirstOrDefault()
        ?? "";

    private IEnumerable<ComponentSpec> ProcessSpecs =>
        host.Session?.Store.Read().State.Running.Components.Values.SelectMany(component => component.Spec.ProcessSpecs) ?? [];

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
        var local = engine.Find($"/images/{name}/json");
        if (local is not null && !forcePull)
        {
            return (local.Value, "");
        }

        var idsBefore = OwnedImages.IdsIn(engine);
        try
        {
            Pull(engine, name, login);
        }
        catch (EngineException failure) when (local is not null)
        {
            // The pull failed, so use the local image, which may have been built locally and never pushed to a registry.
            return (local.Value, failure.Message);
        }

        var pulled = engine.Find($"/images/{name}/json") ?? throw new EngineException("the registry returned a different image.");
        _owned.RecordPull(pulled, idsBefore);
        return (pulled, "");
    }

    private static void Pull(Engine engine, string name, string login)
    {
        var hasTag = name.LastIndexOf(':') > name.LastIndexOf('/');
        try
        {
            using var answer = engine.Send(
                "POST",
                $"/images/create?fromImage={Uri.EscapeDataString(hasTag ? name : $"{name}:latest")}",
                timeoutMs: PullTimeoutMs,
                login: login
            );
            answer.EnsureSuccess();
            EngineProgress.EnsureSuccess(answer.Text());
        }
        catch (EngineException failure)
        {
            throw new EngineException(
                "the engine has no such image, and pulling from the registry failed: "
                    + $"{failure.Message.TrimEnd('.', '\n')}. {AdviceFor(name, failure.Message)}"
            );
        }
    }

    /// <summary>Returns advice for the operator after a failed pull.</summary>
    /// <param name="name">Name of the image.</param>
    /// <param name="reason">The engine's error message.</param>
    internal static string AdviceFor(string name, string reason) =>
        _authErrorKeywords.Any(word => reason.Contains(word, StringComparison.OrdinalIgnoreCase))
            ? $"Check the name. If the registry requires a login: pryvd var set --secret {RegistryLogins.KeyOf(name)}=@FILE, with USER:PASSWORD in the file."
            : "Check the name, and that this node can reach the registry. To work without a registry, run "
                + $"'docker save -o image.tar {name}' on a machine that has the image. Then put the file next to the component file, and "
                + "set 'image: ./image.tar'.";

    /// <summary>
    /// Returns the artifact that was exported earlier for an image, if there is one. Exporting the same image again might produce
    /// different bytes. The artifact's hash would then change, and all instances would restart.
    /// </summary>
    private (string Sha256, long Size)? FindExistingArtifact(string id) =>
        ProcessSpecs
            .Where(spec => spec.Image?.Id == id)
            .Select(spec => ((string, long)?)(spec.Artifact!.Sha256, spec.Artifact.Size))
            .FirstOrDefault();

    private static void Write(Engine engine, string id, string path)
    {
        using var answer = engine.Send("GET", $"/images/{id}/get", timeoutMs: PullTimeoutMs);
        answer.EnsureSuccess();
        using var file = File.Create(path);
        var freeSpace = new ArtifactSpaceCheck(Path.GetDirectoryName(path)!);
        var chunk = new byte[ChunkBytes];
        while (answer.Read(chunk) is var length and > 0)
        {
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
