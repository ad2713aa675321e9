using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Rpc;

namespace Pryvd.Operations;

/// <summary>Applies what only the request knows about images: their architecture and their volumes.</summary>
internal sealed class ImageRules(ClusterState state, IEnumerable<ComponentFile> files)
{
    /// <exception cref="Grpc.Core.RpcException">The images cannot run as the spec asks.</exception>
    public ComponentSpec Apply(ComponentSpec spec)
    {
        var current = state.Running.Components.GetValueOrDefault(spec.Name)?.Spec;
        foreach (var part in spec.Parts.Where(part => part is { Nodes: > 1, HasDisposableVolumes: false }))
        {
            var isDeployedSo = current?.Parts.Any(other => other.Name == part.Name && other.Nodes > 1) == true;
            if (!isDeployedSo && FindUnmountedVolume(part) is { } volume)
            {
                throw Errors.Invalid(
                    $"{part.Name} cannot run on several nodes: its image declares the volume {volume}, so each node would have "
                        + "different files there and lose them when it fails. Remove 'nodes'. If those files are not needed, "
                        + "add 'disposable_volumes: true' beside 'nodes'."
                );
            }
        }

        return WithArchitecture(spec, current);
    }

    /// <summary>Whether the image declares a volume that is stored in the data folder. Null if the request does not say.</summary>
    public bool? HasOwnVolume(PartSpec part) => ContentOf(part)?.Config is null ? null : FindUnmountedVolume(part) is not null;

    private string? FindUnmountedVolume(PartSpec part)
    {
        var mounts = part
            .Container.GetValueOrDefault("tmpfs", [])
            .Select(mount => mount.Split(':')[0])
            .Concat(HostMount.AllIn(part.Container).Select(mount => mount.Target))
            .Concat(
                part.Container.GetValueOrDefault(ContainerSettings.Shares, []).Select(share => FstabEntry.ParseFields(share)[1])
            )
            .Concat(CacheMount.AllIn(part.Container).Select(cache => cache.Target))
            .Concat(part.Bundles.Select(bundle => bundle.Mount));
        return ContentOf(part)
            ?.Config?.Volumes.Select(volume => volume.TrimEnd('/'))
            .Except(mounts)
            .FirstOrDefault(ImageSpec.HoldsData);
    }

    private ComponentSpec WithArchitecture(ComponentSpec spec, ComponentSpec? current)
    {
        var images = spec.ProcessSpecs.Where(process => process.Image is not null).ToList();
        if (images.Count == 0 || Architectures.FindConstraint(spec) is not null || !Architectures.AreMixed(state.Nodes.Active))
        {
            return spec;
        }

        var known = images
            .Select(process => (process.Image!.Name, Architecture: ArchitectureOf(process, current)))
            .Where(image => image.Architecture.Length > 0)
            .DistinctBy(image => image.Architecture)
            .ToList();
        return known switch
        {
            [] => spec,
            [var only] => spec with
            {
                Constraints = [.. spec.Constraints, new TagConstraint(Architectures.Tag, [only.Architecture], Not: false)],
            },
            [var first, var second, ..] => throw Errors.Invalid(
                $"No node can run {spec.Name}: {first.Name} is for {first.Architecture} processors, and {second.Name} for "
                    + $"{second.Architecture}. Deploy through a node with the wanted architecture, with --pull and --build."
            ),
        };
    }

    /// <summary>The request says nothing about the image of a service that stays as it is.</summary>
    private string ArchitectureOf(ProcessSpec process, ComponentSpec? current)
    {
        if (ContentOf(process) is { Architecture.Length: > 0 } content)
        {
            return content.Architecture;
        }

        var isDeployed = current?.WithAllParts().ProcessSpecs.Any(other => other.Image?.Id == process.Image!.Id) == true;
        return isDeployed && Architectures.FindConstraint(current) is { Not: false, Values: [var stored] } ? stored : "";
    }

    private ArtifactContent? ContentOf(ProcessSpec process) =>
        files.SelectMany(file => file.Artifacts.Values).FirstOrDefault(content => content.ImageId == process.Image?.Id);
}
