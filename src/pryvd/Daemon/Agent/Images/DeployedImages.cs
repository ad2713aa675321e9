using System.Text.Json;
using Pryv.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Runner;
using Pryvd.Membership;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Specs.Compose;

namespace Pryvd.Agent.Images;

/// <summary>Reads the images that components run from the cluster, whatever their names mean in this node's engine.</summary>
internal sealed class DeployedImages(NodeHost host, ArtifactStore store)
{
    /// <summary>
    /// Returns a process that runs an image under this name, or null. If only some services were updated, the image that was
    /// deployed last counts.
    /// </summary>
    public ProcessSpec? Find(IEnumerable<string> components, string name)
    {
        var running = host.RequireStore().Read().State.Running;
        var users =
            from component in components
            from process in Project.Find(running, component)?.Spec.ProcessSpecs ?? []
            where process.Image is { } image && ImageName.Normalize(image.Name) == ImageName.Normalize(name)
            let first = running.Versions.ForComponent(component).FirstOrDefault(version => Uses(version.Spec, process.Image!))
            orderby first?.Version descending
            select process;
        return users.FirstOrDefault();
    }

    /// <summary>Returns null if no reachable node has a complete archive of the image.</summary>
    public async Task<(ArtifactContent Content, DateTimeOffset? Created)?> ReadAsync(
        ProcessSpec process,
        CancellationToken cancel
    )
    {
        var session = host.RequireSession();
        using var fetcher = new ArtifactFetcher(store, sha256 => AgentContext.PeersFor(session, sha256));
        try
        {
            var archive = await fetcher.FetchAsync(process.Artifact!, () => { }, cancel);
            if (!ImageCheck.IsComplete(archive))
            {
                return null;
            }

            var image = JsonElement.Parse(ImageArchive.ConfigOf(archive));
            var config = image.TryGetProperty("config", out var found) ? found : default;
            var content = new ArtifactContent
            {
                Sha256 = process.Artifact!.Sha256,
                Size = process.Artifact.Size,
                ImageId = process.Image!.Id,
                PresentId = process.Image.Id,
                StopSignal = ImageArchive.StopSignalOf(config),
                HealthCheck = ImageArchive.HealthCheckOf(image),
                Architecture = ImageArchive.ArchitectureOf(image),
                Config = ImageConfigs.Parse(config),
            };
            return (content, CreationTimeOf(image));
        }
        catch (Exception failure) when (failure is ArtifactException or InvalidDataException or JsonException)
        {
            return null;
        }
    }

    /// <param name="image">An image's configuration, or an engine's description of it.</param>
    public static DateTimeOffset? CreationTimeOf(JsonElement image)
    {
        var hasTime = image.TryGetProperty("created", out var time) || image.TryGetProperty("Created", out time);
        return hasTime && time.ValueKind == JsonValueKind.String && time.TryGetDateTimeOffset(out var created) ? created : null;
    }

    private static bool Uses(ComponentSpec spec, ImageSpec image) =>
        spec.WithAllParts().ProcessSpecs.Any(process => process.Image?.Id == image.Id);
}
