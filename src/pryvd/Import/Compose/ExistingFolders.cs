using System.Text.RegularExpressions;
using Pryvd.Model.Components;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Works out a compose project's data folders from the component already in the cluster. This is needed when the saved volume
/// mapping lacks a folder: the project may have been applied as a converted component file.
/// </summary>
/// <param name="versions">See <see cref="ComposeEnvironment.Versions"/>.</param>
internal sealed partial class ExistingFolders(IReadOnlyList<ComponentSpec> versions)
{
    /// <summary>The services in the component's current version.</summary>
    public IReadOnlyList<PartSpec> Parts { get; } = versions is [var current, ..] ? current.Parts : [];

    /// <summary>Returns the name of the data folder that a service mounts at the given container path, or null.</summary>
    public string? FolderAt(string part, string target) =>
        Parts.FirstOrDefault(known => known.Name == part)?.Folders.GetValueOrDefault(target);

    /// <summary>
    /// Returns the name of the existing data folder for a volume. Returns null for a new volume, even if another volume was
    /// previously mounted at the same path.
    /// </summary>
    /// <param name="path">The path that a new volume's folder would be named after.</param>
    /// <param name="isTaken">Returns whether a data folder already belongs to another volume or host path.</param>
    public string? NameOf(Service service, ServiceVolume volume, string path, Func<string, bool> isTaken)
    {
        var names = versions
            .SelectMany(version => version.Parts)
            .Where(part => part.Name == service.Name && part.Folders.ContainsKey(volume.Target))
            .Select(part => (Name: part.Folders[volume.Target], IsWithin: IsWithin(part, volume.Target)))
            .Where(known => IsFree(known.Name))
            .ToList();
        return names
            .Find(known =>
                known.IsWithin
                || known.Name == FolderNames.NameOf(path)
                || $"/{known.Name}".EndsWith($"/{path}", StringComparison.Ordinal)
            )
            .Name
            ?? names.Find(known => MatchesName(known.Name, path)).Name
            ?? UnmountedFolders(service).FirstOrDefault(name => IsFree(name) && MatchesName(name, path));

        bool IsFree(string name) => !isTaken(name) && !IsPrivate(name);
    }

    public bool MountsFile(string service, string target) =>
        Parts.Any(part =>
            part.Name == service
            && (part.Files.Any(file => file.Mount == target) || part.Bundles.Any(bundle => bundle.Mount == target))
        );

    /// <summary>Whether the deployed service has anything but a data folder at a path.</summary>
    public bool Mounts(string service, string target) =>
        MountsFile(service, target)
        || Parts.Any(part =>
            part.Name == service
            && (HasFilesBelow(part, target) || HostMount.AllIn(part.Container).Any(mount => mount.Target == target))
        );

    /// <summary>Returns the initial content that a deployed service has for a written file, or null.</summary>
    public FileSpec? SeedOf(string service, string name) =>
        Parts.FirstOrDefault(part => part.Name == service)?.Files.FirstOrDefault(file => file.IsWritten && file.Path == name);

    public static bool IsPrivate(string name) => ProjectPath.IsBelow(name, SpecRules.PrivateFolders);

    /// <summary>
    /// Describes how the component's current and earlier versions use a data folder. Returns null if none of them uses it.
    /// </summary>
    public RecordedFolder? Describe(string name)
    {
        var mounts = MountsByName[name].ToList();
        if (mounts.Count == 0)
        {
            return null;
        }

        return new RecordedFolder(name)
        {
            IsWritten = mounts.Exists(mount =>
                !mount.Part.Container.GetValueOrDefault(ContainerSettings.ReadOnlyData, []).Contains(mount.Target)
            ),
            IsDetached = !mounts.Exists(mount =>
                mount.Part.Bundles.Any(bundle => bundle.Mount == mount.Target) || HasFilesBelow(mount.Part, mount.Target)
            ),
        };
    }

    /// <summary>Whether the component's current version embeds this volume's files for this service.</summary>
    public bool IsEmbedded(Service service, ServiceVolume volume) =>
        Parts.Any(part => part.Name == service.Name && HasFilesBelow(part, volume.Target));

    private static bool HasFilesBelow(PartSpec part, string target) =>
        part.Files.Any(file => ProjectPath.IsBelow(file.Mount, target));

    private ILookup<string, (PartSpec Part, string Target)> MountsByName =>
        field ??= versions
            .SelectMany(version => version.Parts)
            .SelectMany(part => part.Folders.Select(folder => (Name: folder.Value, Mount: (part, folder.Key))))
            .ToLookup(folder => folder.Name, folder => folder.Mount, StringComparer.Ordinal);

    /// <summary>
    /// Returns the service's existing data folders whose container path is no longer mounted in the compose file. Their volumes
    /// may now be mounted at other paths.
    /// </summary>
    private IEnumerable<string> UnmountedFolders(Service service) =>
        versions
            .Take(1)
            .SelectMany(version => version.Parts)
            .Where(part => part.Name == service.Name)
            .SelectMany(part => part.Folders)
            .Where(folder => !service.Volumes.Any(volume => volume.Target == folder.Key))
            .Select(folder => folder.Value);

    private static bool MatchesName(string known, string path) =>
        NumericSuffix().Replace(known, "") is var name
        && (name == FolderNames.NameOf(path) || name == path[(path.LastIndexOf('/') + 1)..]);

    /// <summary>
    /// Whether the component mounts this writable file without defining its initial content. This happens after a running compose
    /// project was migrated to pryvd.
    /// </summary>
    /// <param name="name">The file's path in the instance's data folder.</param>
    public bool IsPopulated(string name) =>
        Parts.Any(part => part.Folders.Values.Contains(name))
        && !Parts.Any(part => part.Files.Any(file => file.IsWritten && file.Path == name && file.Template.Length > 0));

    /// <summary>
    /// Whether the data folder mounted at the target path lies inside another data folder that the same container mounts.
    /// </summary>
    private static bool IsWithin(PartSpec part, string target) =>
        ProjectPath
            .Ancestors(target)
            .Any(above =>
                part.Folders.TryGetValue(above, out var outer)
                && part.Folders[target] == outer + target[above.TrimEnd('/').Length..]
            );

    // Matches the number that tells apart data folders with the same name. In old deployments, folders are named after the last
    // segment of their path, so names can repeat.
    [GeneratedRegex("-[0-9]+$", RegexOptions.CultureInvariant)]
    private static partial Regex NumericSuffix();
}
