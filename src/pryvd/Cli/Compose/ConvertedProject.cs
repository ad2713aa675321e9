using Grpc.Core;
using Pryvd.Cli.Client;
using Pryvd.Cli.Folders;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Compose;

/// <summary>A project that is converted to a component, from which a command deploys or runs some services.</summary>
internal sealed class ConvertedProject
{
    private readonly LocalProject _local;
    private readonly ProjectSecrets _secrets;

    private ConvertedProject(LocalProject local, ProjectSecrets secrets) => (_local, _secrets) = (local, secrets);

    public AppliedProject Applied => _secrets.Project!;

    public ImportedProject Imported => Applied.Imported;

    private Call Call => _local.Call;

    private IReadOnlyDictionary<string, string> Staged =>
        Applied.Existing.Record.StagedImages ?? new Dictionary<string, string>();

    /// <param name="enabled">The services to include whatever their profiles are.</param>
    public static async Task<ConvertedProject> LoadAsync(
        LocalProject local,
        IEnumerable<string> enabled,
        ConflictChoice? choice = null,
        bool mayClosePorts = false
    )
    {
        var selection = local.Selection with { EnabledServices = local.Model.WithDependencies(enabled) };
        var secrets = await ProjectFile.ImportAsync(local.Call, selection, local.Text, choice, mayClosePorts);
        return new ConvertedProject(local, secrets);
    }

    /// <summary>
    /// Returns the files that change only some services. The images of the others are neither built nor pulled.
    /// </summary>
    /// <param name="retained">The deployed services that stay, changed or not.</param>
    public async Task<ComponentFiles> ToFilesAsync(
        IReadOnlyList<string> changed,
        IReadOnlyList<string> retained,
        ImageOptions options,
        IReadOnlyList<string>? unstarted = null
    )
    {
        var services = Details(changed);
        await using var resolver = await CreateResolverAsync(services, options);
        var files = await LoadFilesAsync(resolver);
        files.Files[0].KeptServices.Add(Imported.Services.Union(retained).Except(changed));
        var unused = Staged.ExceptBy(services.Select(service => service.Image), image => image.Key).ToDictionary();
        var imported = Imported with
        {
            Services = [.. changed.Union(retained)],
            Record = Imported.Record with
            {
                StagedImages = unused.Count > 0 ? unused : null,
                Unstarted = unstarted is [_, ..] ? unstarted : null,
            },
        };
        return files with
        {
            Secrets = _secrets with
            {
                Project = Applied with { Imported = imported, Folders = Applied.Folders.For(Imported, changed) },
            },
        };
    }

    /// <summary>Returns the files that change nothing but the mounted files of some services.</summary>
    public async Task<ComponentFiles> ToRefreshAsync(IReadOnlyList<string> refreshed, IReadOnlyList<string> deployed)
    {
        await using var resolver = new ImageResolver(Call) { IsNeeded = _ => false };
        var files = await LoadFilesAsync(resolver);
        files.Files[0].KeptServices.Add(Imported.Services.Union(deployed));
        files.Files[0].RefreshedServices.Add(refreshed);
        var imported = Imported with { Services = deployed, Record = Applied.Existing.Record };
        return files with
        {
            Secrets = _secrets with
            {
                Project = Applied with { Imported = imported, Folders = Applied.Folders.For(Imported, refreshed) },
            },
        };
    }

    public List<ImportedService> Details(IEnumerable<string> names) =>
        [.. Imported.Details.Where(service => names.Contains(service.Name))];

    /// <summary>Has the next deploy use these images. Without a deploy so far, the newest images are used anyway.</summary>
    public async Task StageAsync(IReadOnlyDictionary<string, string> ids)
    {
        if (Applied.Existing.Version > 0 && ids.Count > 0)
        {
            await SaveAsync(Applied.Existing.Record, ids);
        }
    }

    /// <summary>
    /// Stores the secrets, folder names and image of a one-off container, so that a later deploy uses the same ones.
    /// </summary>
    public async Task StageRunAsync(string image, string? id)
    {
        await _secrets.UploadAsync(Call);
        var secrets = (Applied.Existing.Record.Secrets ?? []).Union(Imported.Secrets.Keys).Order(StringComparer.Ordinal).ToList();
        var ids = id is null || id == DeployedIdOf(image) ? [] : new Dictionary<string, string> { [image] = id };
        await SaveAsync(
            Imported.Record with
            {
                Secrets = secrets.Count > 0 ? secrets : null,
                Unstarted = Applied.Existing.Record.Unstarted,
            },
            ids
        );
    }

    private Task<ComponentFiles> LoadFilesAsync(ImageResolver resolver) =>
        ComponentFiles.FromSources(Call, [ComponentSource.FromProject(_local.Selection, Imported)], resolver, Applied.Folders);

    private async Task SaveAsync(ProjectRecord record, IReadOnlyDictionary<string, string> ids)
    {
        var images = _local.Model.Services.Select(service => service.Image);
        var staged = ids.UnionBy(Staged, image => image.Key).IntersectBy(images, image => image.Key).ToDictionary();
        var next = record with { StagedImages = staged.Count > 0 ? staged : null };
        if (next.ToJson() != Applied.Existing.Record.ToJson())
        {
            await ProjectSecrets.SaveRecordAsync(Call, _local.Name, Applied.Existing, next);
        }
    }

    /// <summary>Returns the id that was deployed last under a name, or null.</summary>
    private string? DeployedIdOf(string image)
    {
        var versions = Applied.Existing.Versions;
        var ids = versions
            .Take(1)
            .SelectMany(version => version.Parts)
            .Where(part => part.Image?.Name == image)
            .Select(part => part.Image!.Id);
        return ids.MinBy(id => versions.TakeWhile(version => version.Parts.Any(part => part.Image?.Id == id)).Count());
    }

    /// <summary>As under docker compose, an image is built only if that is requested or the image is missing.</summary>
    private async Task<ImageResolver> CreateResolverAsync(List<ImportedService> services, ImageOptions options)
    {
        var pinned = Staged.ToDictionary();
        var built = new List<string>();
        foreach (var service in services.Where(service => service.HasBuild && !options.NoBuild))
        {
            var id = pinned.GetValueOrDefault(service.Image) ?? DeployedIdOf(service.Image);
            if (options.Build || service.Pull == PullPolicy.Build || (id is null && !await IsPublishedAsync(service, options)))
            {
                built.Add(service.Image);
            }
            else if (id is not null)
            {
                pinned[service.Image] = id;
            }
        }

        return new ImageResolver(Call)
        {
            IsNeeded = image => services.Exists(service => service.Image == image),
            IsPulled = image =>
                options.Pull is null or "always"
                && services.Exists(service =>
                    service.Image == image && !IsUnnamed(service) && service.IsPulled(options.Pull == "always")
                ),
            MayPull = image => options.Pull != "never" && Imported.MayPull(image),
            Pinned = pinned,
            Builds = [.. Imported.Builds.Where(build => built.Contains(build.Image))],
            BuildFolder = _local.Selection.Folder!,
        };
    }

    /// <summary>Whether the service only has 'build', so that no registry has its image.</summary>
    public bool IsUnnamed(ImportedService service) => service.HasBuild && service.Image == $"{Imported.Name}-{service.Name}";

    private async Task<bool> IsPublishedAsync(ImportedService service, ImageOptions options)
    {
        if (IsUnnamed(service) || options.Pull == "never" || service.Pull == PullPolicy.Never)
        {
            return false;
        }

        try
        {
            await using var resolver = new ImageResolver(Call);
            await resolver.ResolveAsync(service.Image, []);
            return true;
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.ResourceExhausted)
        {
            return false;
        }
    }
}

/// <param name="Pull">always, missing or never; null for the policy of each service.</param>
internal sealed record ImageOptions(bool Build, bool NoBuild, string? Pull);
