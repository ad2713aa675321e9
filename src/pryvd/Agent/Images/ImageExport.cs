using System.Text.Json;
using Pryv.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Core;
using Pryvd.Guard.Containers;
using Pryvd.Membership;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Images;

/// <summary>
/// Turns an image that this node's engine knows, or its registry, into an artifact. So the registry is asked once, and all nodes run the same.
/// </summary>
internal sealed class ImageExport(NodeHost host, LeaderCalls leader, ArtifactStore store)
{
    private const int PullPatienceMs = 10 * 60_000;
    private const int PieceBytes = 128 << 10;
    private const int EndBytes = 1_024;

    private static readonly string[] _refusals = ["denied", "unauthorized", "authentication", "credentials"];

    private readonly RegistryLogins _logins = new(host, leader);
    private readonly NodeImages _images = new(host.Options.ContainerEngine);
    private readonly OwnedImages _owned = new(new AgentPaths(host.Folder.Path));

    /// <param name="name">Such as redis:7.</param>
    /// <param name="isPulled">Whether the registry is asked though the engine has the image.</param>
    /// <exception cref="Guard.GuardException">The engine or the registry refused.</exception>
    /// <exception cref="ArtifactException">There is no space.</exception>
    public async Task<ArtifactContent> TakeAsync(string name, bool isPulled, CancellationToken cancel)
    {
        RequireName(name);
        var engine = _images.Engine;
        var login = await _logins.OfAsync(name, cancel).ConfigureAwait(false);
        var (image, kept) = await Task.Run(() => Find(engine, name, login, isPulled), cancel).ConfigureAwait(false);
        var id = image.GetProperty("Id").GetString()!;
        _owned.Renew(id);
        var (sha256, size) = Known(id) ?? await store.TakeAsync(part => Task.Run(() => Write(engine, id, part), cancel)).ConfigureAwait(false);
        return new ArtifactContent { Sha256 = sha256, Size = size, ImageId = id, StopSignal = ImageFacts.StopSignalOf(image.GetProperty("Config")), PresentId = PresentId(name, id), Kept = kept };
    }

    /// <summary>With which the cluster runs the name now; another one than the new where there are several.</summary>
    private string PresentId(string name, string id) => Programs.Where(program => program.Image?.Name == name).Select(program => program.Image!.Id).OrderBy(present => present == id).FirstOrDefault() ?? "";

    private IEnumerable<ComponentSpec> Programs => host.Session?.Store.Read().State.Running.Components.Values.SelectMany(component => component.Spec.Programs) ?? [];

    private static void RequireName(string name)
    {
        if (name.Length is 0 or > 255 || !char.IsAsciiLetterOrDigit(name[0]) || !name.All(c => char.IsAsciiLetterOrDigit(c) || "._-/:@".Contains(c, StringComparison.Ordinal)))
        {
            throw new EngineException("that is no name of an image; it is NAME:TAG, such as redis:7, or a file such as ./core.tar.");
        }
    }

    private (JsonElement Image, string Kept) Find(Engine engine, string name, string login, bool isPulled)
    {
        var known = engine.Find($"/images/{name}/json");
        if (known is not null && !isPulled)
        {
            return (known.Value, "");
        }

        var idsBefore = OwnedImages.IdsIn(engine);
        try
        {
            Pull(engine, name, login);
        }
        catch (EngineException refusal) when (known is not null)
        {
            // One that was built here, for example, is in no registry.
            return (known.Value, refusal.Message);
        }

        var pulled = engine.Find($"/images/{name}/json") ?? throw new EngineException("its registry gave something else.");
        _owned.RecordPull(pulled, idsBefore);
        return (pulled, "");
    }

    private static void Pull(Engine engine, string name, string login)
    {
        var hasTag = name.LastIndexOf(':') > name.LastIndexOf('/');
        try
        {
            using var answer = engine.Ask("POST", $"/images/create?fromImage={Uri.EscapeDataString(hasTag ? name : $"{name}:latest")}", patienceMs: PullPatienceMs, login: login);
            answer.Require();
            EngineProgress.Require(answer.Text());
        }
        catch (EngineException refusal)
        {
            throw new EngineException($"it has no such image, and the registry gave none: {refusal.Message.TrimEnd('.', '\n')}. {AdviceFor(name, refusal.Message)}");
        }
    }

    /// <summary>What a person can do when a registry gave no image.</summary>
    /// <param name="name">Of the image.</param>
    /// <param name="reason">In the engine's words.</param>
    internal static string AdviceFor(string name, string reason) => _refusals.Any(word => reason.Contains(word, StringComparison.OrdinalIgnoreCase))
        ? $"Look whether the name is right. If the registry wants a login: pryvd var set --secret {RegistryLogins.KeyOf(name)}=@FILE, with USER:PASSWORD in the file."
        : $"Look whether the name is right and this node reaches the registry. It also works without one: 'docker save -o image.tar {name}' where the image is, the file beside the component file, and 'image: ./image.tar'.";

    /// <summary>The content under which the cluster has the image already. Another export might differ in a byte, and would restart everything.</summary>
    private (string Sha256, long Size)? Known(string id) => Programs
        .Where(program => program.Image?.Id == id)
        .Select(program => ((string, long)?)(program.Artifact!.Sha256, program.Artifact.Size))
        .FirstOrDefault();

    private static void Write(Engine engine, string id, string path)
    {
        using var answer = engine.Ask("GET", $"/images/{id}/get", patienceMs: PullPatienceMs);
        answer.Require();
        using var file = File.Create(path);
        var room = new SpareRoom(Path.GetDirectoryName(path)!);
        var piece = new byte[PieceBytes];
        while (answer.Read(piece) is var length and > 0)
        {
            room.Take(length);
            file.Write(piece, 0, length);
        }

        // An answer that breaks off looks like one that ends. An archive ends with two empty blocks.
        var end = new byte[EndBytes];
        file.Seek(-Math.Min(EndBytes, file.Length), SeekOrigin.End);
        if (file.Read(end) != EndBytes || end.Any(one => one != 0))
        {
            throw new EngineException("the container engine broke off. Try again.");
        }
    }
}
