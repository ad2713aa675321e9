using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Specs.Compose;

namespace Pryvd.Operations;

/// <summary>
/// Completes a compose project whose file names no standby. Each full deploy decides anew, from the project's data, its needs and
/// what the cluster offers. The state of the cluster never takes protection away, because a node may be missing only for the moment.
/// </summary>
/// <param name="offer">What the cluster can give a project, which only the leader knows. Without it, nothing changes.</param>
internal sealed class DefaultProtection(ClusterState state, List<ComponentFile> files, Func<ComponentSpec, StandbyOffer>? offer)
{
    private const string UnknownVolume = "/unknown";

    private readonly ImageRules _images = new(state, files);
    private readonly DatabaseSpecs _databases = new(state, files);

    /// <summary>Returns the spec of an earlier version with the present standby, because a rollback is about the code.</summary>
    public static ComponentSpec Keep(ClusterState state, ComponentSpec earlier)
    {
        if (FindDeployed(state, earlier) is not { StandbyMs: not (null or 0) } present || !Standbys.AreSupported(earlier))
        {
            return earlier;
        }

        var kept = earlier with
        {
            Home = present.Home,
            StandbyMs = present.StandbyMs,
            StandbyAfterMs = present.StandbyAfterMs,
            StandbyMaxLossMs = present.StandbyMaxLossMs,
        };

        // If nothing else differs, the user wants to take back the standby itself.
        return SpecJson.Write(kept) == SpecJson.Write(present) || SpecRules.Validate(kept).Count > 0 ? earlier : kept;
    }

    /// <summary>
    /// Returns the deployed spec with the protection that a deploy of its unchanged file would add now. A project whose record cannot
    /// tell a default from a choice stays as it is.
    /// </summary>
    public static ComponentSpec Renew(ClusterState state, ComponentSpec deployed, Func<ComponentSpec, StandbyOffer>? offer)
    {
        if (ProjectRecord.Find(state, deployed.Name)?.ImageVolumes is not { } volumes)
        {
            return deployed;
        }

        var file = new ComponentFile { FromCompose = true, NamesHome = false };
        foreach (var image in ImageIdsOf(deployed))
        {
            // The maintenance window may have replaced an image since, and unknown volumes count as data.
            var config = new ImageConfig { Volumes = { volumes.GetValueOrDefault(image) ?? [UnknownVolume] } };
            file.Artifacts[image] = new ArtifactContent { ImageId = image, Config = config };
        }

        var unprotected = Standbys.IsCopy(deployed) ? deployed with { StandbyMs = null } : deployed;
        return new DefaultProtection(state, [file], offer).Apply(unprotected);
    }

    /// <summary>Returns the value of <see cref="ProjectRecord.ImageVolumes"/> after a deploy.</summary>
    public static IReadOnlyDictionary<string, IReadOnlyList<string>>? ImageVolumesOf(
        ClusterState state,
        ComponentSpec spec,
        IReadOnlyList<ComponentFile> files
    )
    {
        if (files.Any(file => file is not { FromCompose: true, HasNamesHome: true, NamesHome: false }))
        {
            return null;
        }

        var earlier = ProjectRecord.Find(state, spec.Name)?.ImageVolumes;
        var contents = files.SelectMany(file => file.Artifacts.Values).Where(content => content.Config is not null).ToList();
        var all = new SortedDictionary<string, IReadOnlyList<string>>(StringComparer.Ordinal);
        foreach (var image in ImageIdsOf(spec))
        {
            if (
                (contents.Find(content => content.ImageId == image)?.Config.Volumes ?? earlier?.GetValueOrDefault(image)) is
                { } own
            )
            {
                all[image] = [.. own];
            }
        }

        return all;
    }

    public ComponentSpec Apply(ComponentSpec spec)
    {
        // The import writes 'home: move' unless the file has something else.
        if (spec is not { StandbyMs: null, Home: HomePolicy.Move } || !Standbys.AreSupported(spec))
        {
            return spec;
        }

        var deployed = FindDeployed(state, spec);
        var kind = deployed is null ? StandbyKind.None : Standbys.KindOf(deployed);
        var namesHome = files.Exists(file => file.NamesHome);
        if (offer is not null && (deployed is null || IsWholeProject))
        {
            kind = Choose(spec, namesHome ? StandbyKind.None : offer(spec).Kind, kind, isNew: deployed is null);
            var mustStay = namesHome || !spec.Exclusive || MachineNeeds.FindTie(spec) is not null;
            if (kind == StandbyKind.Copy || (kind == StandbyKind.Failover && mustStay))
            {
                kind = SupportsCopies ? StandbyKind.Copy : Standbys.KindOf(deployed ?? spec);
            }
        }

        return kind switch
        {
            StandbyKind.Failover => spec with { StandbyMs = Standbys.Continuous, Home = HomePolicy.Standby },
            StandbyKind.Copy => spec with { StandbyMs = Standbys.Continuous },
            _ when !namesHome && MayStartAnywhere(spec, deployed) => spec with { Home = HomePolicy.Anywhere },
            _ => spec,
        };
    }

    private bool SupportsCopies => CommandVersions.FindNodeBehind(state, FeatureVersions.StandbyCopies) is null;

    /// <summary>A change of the protection restarts all services. An older client cannot say whether its file has a choice.</summary>
    private bool IsWholeProject =>
        files.TrueForAll(file => file is { HasNamesHome: true, KeptServices.Count: 0, RefreshedServices.Count: 0 });

    private static IEnumerable<string> ImageIdsOf(ComponentSpec spec) =>
        spec.WithAllParts().Parts.Select(part => part.Image?.Id).OfType<string>().Distinct();

    private static ComponentSpec? FindDeployed(ClusterState state, ComponentSpec spec) =>
        state.Running.Components.GetValueOrDefault(spec.Name) is { Deleting: false } found ? found.Spec : null;

    private StandbyKind Choose(ComponentSpec spec, StandbyKind offered, StandbyKind present, bool isNew)
    {
        var services = spec.Parts.Concat(spec.DatabaseParts().Where(part => !part.IsReplicated));
        return offered > present && services.Any(part => HasData(part, isNew)) ? offered : present;
    }

    /// <summary>A request need not describe an image that the project already has.</summary>
    private bool HasData(PartSpec part, bool isNew) =>
        DataSet.WritesFiles(part.WithoutNodeMounts())
        || (!part.IsCache && !part.HasDisposableVolumes && (_images.HasOwnVolume(part) ?? isNew));

    private bool MayStartAnywhere(ComponentSpec spec, ComponentSpec? deployed) =>
        spec is { Hooks.Count: 0, HasDatabases: false }
        && (deployed is { KeepsData: false } || (IsWholeProject && offer?.Invoke(spec) is { HasSuccessor: true }))
        && MachineNeeds.FindTie(spec) is null
        && _databases.HasNoFiles(spec with { Parts = [.. spec.Parts.Select(MachineNeeds.WithoutNodeMounts)] })
        && SpecRules.Validate(spec with { Home = HomePolicy.Anywhere }).Count == 0;
}
