using System.Security.Cryptography;
using System.Text.Json;
using Pryv.V1;
using Pryvd.Agent.Images;
using Pryvd.Cli.Folders;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Schema;
using Pryvd.Specs;
using Pryvd.Specs.Compose;
using Pryvd.Specs.Yaml;

namespace Pryvd.Cli.Client;

/// <summary>Local component files, with the artifacts and templates that they refer to.</summary>
/// <param name="Uploads">The path of each artifact, keyed by its SHA-256 hash in hex.</param>
internal sealed record ComponentFiles(IReadOnlyList<ComponentFile> Files, IReadOnlyDictionary<string, string> Uploads)
{
    /// <summary>Secrets to store together with the components. Empty unless a compose file is imported.</summary>
    public ProjectSecrets Secrets { get; init; } = ProjectSecrets.None;

    /// <summary>The uploads that are archives of local files, by their hashes.</summary>
    public IReadOnlyDictionary<string, Func<FileStream>> Bundles { get; init; } = new Dictionary<string, Func<FileStream>>();

    public static readonly ComponentFiles None = new([], new Dictionary<string, string>());

    private const int MaxBytes = 512 * 1024;

    // Placeholder for an image that has not been resolved yet.
    private static readonly ArtifactContent _placeholderImage = new()
    {
        Sha256 = new string('0', 64),
        ImageId = $"sha256:{new string('0', 64)}",
    };

    /// <param name="paths">The files in order; "-" is standard input. All compose files among them form one project, with the
    /// first as its main file.</param>
    /// <param name="isPulled">Whether to check the registries for newer images.</param>
    /// <param name="isBuilt">Whether to build the images of the services that have the key 'build'.</param>
    /// <param name="needsYes">Whether any change will be refused, because it cannot be confirmed.</param>
    /// <param name="isVerbose">Whether to show the output of every build.</param>
    /// <exception cref="CliException">A file cannot be read. Errors in the content are reported by the daemon.</exception>
    public static async Task<ComponentFiles> Read(
        Call call,
        IEnumerable<string> paths,
        bool isPulled,
        bool isBuilt,
        bool needsYes = false,
        bool isVerbose = true,
        ComposeSelection? selection = null,
        ConflictChoice? choice = null,
        bool mayClosePorts = false
    )
    {
        var sources = new List<(string Path, string Yaml)>();
        foreach (var path in paths)
        {
            sources.Add((path, await Text(call, path)));
        }

        if (!sources.Exists(file => ComposeFile.IsComposeFile(file.Yaml)))
        {
            return await FromSources(call, sources.Select(AsSource), new ImageResolver(call) { IsPulled = _ => isPulled });
        }

        // An override file need not have services.
        var composed = sources.FindAll(file => !HasComponent(file.Yaml));
        List<string> names = [.. composed.Select(file => file.Path)];
        selection = selection is null ? SelectNamed(call, names) : selection with { Files = names };
        var secrets = await ProjectFile.ImportAsync(
            call,
            selection,
            composed[0].Yaml,
            choice ?? ConflictChoice.None,
            mayClosePorts
        );
        var project = secrets.Project!.Imported;
        ProjectFile.PrintNotes(call, project);
        await using var images = new ImageResolver(call)
        {
            IsPulled = image => project.Details.Any(service => service.Image == image && service.IsPulled(isPulled)),
            MayPull = project.MayPull,
            Pinned = secrets.Project.Existing.Record.StagedImages ?? new Dictionary<string, string>(),
            Builds = isBuilt ? project.Builds : [],
            NeedsYes = needsYes,
            IsVerbose = isVerbose,
            IsChange = secrets.Values.Count > 0 || secrets.Project is { Existing.Versions: [] },
            BuildFolder = selection.Folder!,
        };
        var loaded = await FromSources(
            call,
            [.. sources.Except(composed).Select(AsSource), ComponentSource.FromProject(selection, project)],
            images,
            secrets.Project.Folders
        );
        return loaded with { Secrets = secrets };

        static ComponentSource AsSource((string Path, string Yaml) file) => ComponentSource.FromText(file.Path, file.Yaml);
    }

    /// <summary>Selects files as 'compose -f' does, and tells the user about an override file that is therefore not read.</summary>
    private static ComposeSelection SelectNamed(Call call, List<string> files)
    {
        var selection = new ComposeSelection { Files = files }.Resolve(
            Directory.GetCurrentDirectory(),
            call.Terminal.Environment
        );
        var unread = Array.Find(ProjectDocument.DefaultOverrideNames, name => File.Exists(Path.Combine(selection.Folder!, name)));
        if (files.Count == 1 && unread is not null)
        {
            Report.Note(
                call.Terminal,
                $"{unread} is not read. To deploy it too, name it after {Visible.Sanitize(selection.MainName)}."
            );
        }

        return selection;
    }

    /// <param name="resolver">
    /// Resolves image names to exact images. If null, existing images are used, and none is built or checked for updates.
    /// </param>
    public static async Task<ComponentFiles> FromSources(
        Call call,
        IEnumerable<ComponentSource> sources,
        ImageResolver? resolver = null,
        FolderSync? folders = null
    )
    {
        var files = new List<ComponentFile>();
        var images = new List<(ComponentSource Source, string Image)>();
        var uploads = new Dictionary<string, string>(StringComparer.Ordinal);
        var bundles = new Dictionary<string, Func<FileStream>>(StringComparer.Ordinal);
        foreach (var source in sources)
        {
            var (path, file, documents) = source;
            foreach (var content in SpecFiles.Contents(documents))
            {
                if (content.BundlePath is { } bundle)
                {
                    // The daemon reports a missing bundle, with its line number.
                    var folder = Path.TrimEndingDirectorySeparator(ResolvePath(path, bundle));
                    var hidden = SpecFiles.HiddenFiles(documents, bundle);
                    var packed = folders?.Folders.FirstOrDefault(item => item.LocalPath == folder)?.Bundle;
                    if (packed is null && Path.Exists(folder))
                    {
                        packed = folders?.Packer is { } packer
                            ? await packer.PackAsync(folder, bundle, hidden)
                            : await LocalBundle.PackAsync(
                                folder,
                                new LocalBundle.Selection(Included: null, [], hidden),
                                call.Stop
                            );
                    }

                    if (packed is not null)
                    {
                        file.Artifacts[content.Name] = new ArtifactContent
                        {
                            Sha256 = packed.Sha256,
                            Size = packed.Size,
                            BaseSha256 = packed.BaseSha256,
                            BaseSize = packed.BaseSize,
                        };
                    }

                    if (packed?.Open is { } open)
                    {
                        (uploads[packed.Sha256], bundles[packed.Sha256]) = (folder, open);
                    }
                }
                else if (content.IsFile)
                {
                    await Add(file, ResolvePath(path, content.Name), content, uploads, call.Stop);
                }
                else if (content.Sha256.Length == 0)
                {
                    images.Add((source, content.Name));
                }
            }

            foreach (
                var template in SpecFiles.TemplatePaths(documents).Where(template => Path.Exists(ResolvePath(path, template)))
            )
            {
                // Normalize line endings, so that the template does not depend on the platform that saved it.
                var text = await BoundedText.FromFile(ResolvePath(path, template), MaxBytes, call.Stop);
                file.Templates[template] = text.ReplaceLineEndings("\n");
            }

            files.Add(file);
        }

        await ResolveImages(call, files, images, resolver ?? new ImageResolver(call));
        return new ComponentFiles(files, uploads) { Bundles = bundles };
    }

    /// <summary>
    /// Resolves each image name to an image id once, so that all nodes run the same image. Resolving can take minutes, so the
    /// files are validated first.
    /// </summary>
    private static async Task ResolveImages(
        Call call,
        List<ComponentFile> files,
        List<(ComponentSource Source, string Image)> images,
        ImageResolver resolver
    )
    {
        if (images.Count == 0)
        {
            return;
        }

        images.ForEach(named => named.Source.File.Artifacts[named.Image] = _placeholderImage);
        var request = new PlanComponentsRequest { Files = { files }, Namespace = call.Namespace ?? "" };
        await call.Read(options => call.Daemon.Components.PlanComponentsAsync(request, options));
        foreach (var (source, image) in images.Where(named => resolver.IsNeeded(named.Image)))
        {
            var components = source.Documents.Select(document => call.Qualify(document.Text("component")));
            source.File.Artifacts[image] = await resolver.ResolveAsync(image, [.. components]);
        }
    }

    private static bool HasComponent(string yaml) =>
        YamlTreeReader
            .Read("", yaml, hasAliases: true)
            .Documents.OfType<YamlMap>()
            .Any(item => item.Text("component").Length > 0);

    public static Task<string> Text(Call call, string path) =>
        path == "-"
            ? BoundedText.FromStream(call.Terminal.In, "standard input", MaxBytes, call.Stop)
            : BoundedText.FromFile(path, MaxBytes, call.Stop);

    private static string ResolvePath(string path, string artifact) =>
        Path.GetFullPath(
            artifact,
            path == "-" ? Directory.GetCurrentDirectory() : Path.GetDirectoryName(Path.GetFullPath(path))!
        );

    /// <summary>
    /// Hashes an artifact and schedules its upload. A missing artifact is skipped, and the daemon reports it with its line
    /// number.
    /// </summary>
    private static async Task Add(
        ComponentFile file,
        string path,
        ContentReference named,
        Dictionary<string, string> uploads,
        CancellationToken stop
    )
    {
        BoundedText.RequireFile(path);
        if (!File.Exists(path))
        {
            return;
        }

        try
        {
            await using var content = File.OpenRead(path);
            var sha256 = Convert.ToHexStringLower(await SHA256.HashDataAsync(content, stop));
            file.Artifacts[named.Name] = new ArtifactContent
            {
                Sha256 = sha256,
                Size = content.Length,
                ImageId = named.IsImage ? ImageArchive.IdOf(path) : "",
                StopSignal = named.IsImage ? ImageArchive.StopSignalOf(path) : "",
                HealthCheck = named.IsImage ? ImageArchive.HealthCheckOf(path) : "",
                Architecture = named.IsImage ? ImageArchive.ArchitectureOf(JsonElement.Parse(ImageArchive.ConfigOf(path))) : "",
            };
            if (named.IsImage && ImageCheck.FindDamage(path) is { } damage)
            {
                throw CliException.Failed($"The image {path} cannot be used, because {damage}.", "save the image again");
            }

            uploads[sha256] = path;
        }
        catch (InvalidDataException e)
        {
            throw CliException.Failed(e.Message);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw CliException.Failed($"The artifact {path} cannot be read: {e.Message}");
        }
    }
}
