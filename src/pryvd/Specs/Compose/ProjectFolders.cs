using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Model.Components;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Decides which volumes are stored in the instance's data folder, and names their subfolders. Shared volumes stay shared and
/// nested volumes stay nested, so that services can still exchange files.
/// </summary>
/// <param name="project">The project name, which container engines use as the prefix of volume names.</param>
/// <param name="volumes">The compose file's top-level 'volumes' section.</param>
internal sealed partial class ProjectFolders(
    string project,
    ComposeSection volumes,
    IReadOnlyList<Service> services,
    ComposeEnvironment environment
)
{
    private static readonly string[] WritableExtensions =
    [
        ".json",
        ".db",
        ".sqlite",
        ".sqlite3",
        ".log",
        ".lock",
        ".state",
        ".pid",
        ".dat",
    ];

    /// <summary>Maximum length of a folder name, leaving room for a numeric suffix.</summary>
    private const int MaxNameLength = Model.Names.MaxName - 4;

    private readonly ExistingFolders _existing = new(environment.Versions);
    private readonly List<ImportedFolder> _all = [];
    private readonly IReadOnlyList<(Service Service, ServiceVolume Volume)> _mounts =
    [
        .. services.SelectMany(service =>
            service.Volumes.Where(volume => !volume.IsTmpfs && volume.Share.Length == 0).Select(volume => (service, volume))
        ),
    ];

    public IReadOnlyList<ImportedFolder> All => _all;

    /// <summary>The host folders and files that a service writes.</summary>
    private PathSet Written =>
        field ??= new PathSet(
            _mounts
                .Where(mount => mount.Volume.IsPath && (!mount.Volume.IsConfiguration || IsWrittenFile(mount.Volume)))
                .Select(mount => mount.Volume.Source)
        );

    /// <summary>
    /// Host paths that use mount propagation. They must remain host mounts, because a container would otherwise not see file
    /// systems mounted later on the host.
    /// </summary>
    private PathSet Propagated =>
        field ??= new PathSet(
            _mounts.Where(mount => mount.Volume is { IsPath: true, Propagation.Length: > 0 }).Select(mount => mount.Volume.Source)
        );

    private IReadOnlyList<DataMount> Folders =>
        field ??= [
            .. _mounts
                .Where(mount => !IsHostMount(mount.Volume) && !IsConfiguration(mount.Volume))
                .Select(mount => new DataMount(IdOf(mount.Service, mount.Volume), mount.Service, mount.Volume)),
        ];

    private ILookup<string, DataMount> MountsById =>
        field ??= Folders.ToLookup(dataMount => dataMount.Id, StringComparer.Ordinal);

    private Dictionary<(Service Service, string Target), DataMount> MountsByTarget =>
        field ??= Folders
            .DistinctBy(dataMount => (dataMount.Service, dataMount.Volume.Target))
            .ToDictionary(dataMount => (dataMount.Service, dataMount.Volume.Target));

    /// <summary>
    /// Folder names by volume id. Names that already exist in the cluster are reserved first, so that they are not assigned to
    /// other volumes.
    /// </summary>
    private Dictionary<string, string> NamesById =>
        field ??= _mounts
            .Where(mount => !IsHostMount(mount.Volume))
            .Select(mount =>
                (
                    Id: IdOf(mount.Service, mount.Volume),
                    Name: _existing.NameOf(mount.Service, mount.Volume, PathOf(mount.Service, mount.Volume))
                )
            )
            .Where(known => known.Name is not null)
            .DistinctBy(known => known.Id)
            .DistinctBy(known => known.Name)
            .ToDictionary(known => known.Id, known => known.Name!, StringComparer.Ordinal);

    /// <summary>Adds a volume and returns the name of its folder.</summary>
    public string Add(Service service, ServiceVolume volume)
    {
        var name = NameOf(IdOf(service, volume), service, volume, []);
        _all.Add(
            new ImportedFolder(
                service.Name,
                volume.Target,
                volume.IsPath || volume.Source.Length == 0 ? volume.Source : EngineVolumeName(volume.Source),
                volume.IsPath,
                name
            )
            {
                IsFile = volume.IsFile,
            }
        );
        return name;
    }

    /// <summary>
    /// Whether the volume contains static configuration that no service writes to. A writable mount of the whole project folder
    /// does not count as writing, because it would cover every file in the project.
    /// </summary>
    public bool IsConfiguration(ServiceVolume volume) =>
        volume.IsConfiguration
        && !Written.Overlaps(volume.Source, above => above != "." && !ProjectPath.IsBelow(environment.Folder, above));

    /// <summary>Whether the volume stays a host mount: system paths, and read-only folders outside the project.</summary>
    public bool IsHostMount(ServiceVolume volume) =>
        volume.IsPath
        && (
            Propagated.Overlaps(volume.Source, _ => true)
            || (
                volume.Source.StartsWith('/')
                && (SystemPaths().IsMatch(volume.Source) || (!volume.IsFile && IsConfiguration(volume)))
            )
        );

    /// <summary>Whether the caller copies the project's data.</summary>
    public bool IsTakenOver => environment.IsTakenOver;

    /// <summary>
    /// Whether the folder already contains its data, or the caller copies the data. If so, no files need to be imported.
    /// </summary>
    /// <param name="name">The folder name.</param>
    public bool IsPopulated(Service service, ServiceVolume volume, string name) =>
        environment.IsTakenOver || _existing.IsPopulated(service, volume, name);

    /// <summary>Whether the volume is mounted at a path where programs only read provided files, such as /etc.</summary>
    public static bool IsConfigLocation(ServiceVolume volume) => ConfigLocations().IsMatch(volume.Target + "/");

    /// <summary>Derives a folder name from a path.</summary>
    public static string NameOf(string path) =>
        path.Replace('/', '-') is { Length: > MaxNameLength } name
            ? name[^MaxNameLength..].TrimStart('.', '-')
            : path.Replace('/', '-');

    /// <summary>Adds a note that the folder's data must be copied, unless the caller copies it.</summary>
    public void NoteDataNotCopied(Service service, ServiceVolume volume)
    {
        if (!environment.IsTakenOver)
        {
            service.Keys.AddNote(
                volume.At,
                "volumes",
                $"the data in {volume.Source} is not copied automatically; docs/import.md explains how to copy it"
            );
        }
    }

    /// <summary>
    /// Guesses whether the program writes to a mounted file, based on the file's extension, permissions and location. A writable
    /// mount alone is not evidence, because most such files are only read.
    /// </summary>
    private bool IsWrittenFile(ServiceVolume volume) =>
        volume is { IsFile: true, IsReadOnly: false }
        && !SystemPaths().IsMatch(volume.Source)
        && (
            !IsConfigLocation(volume)
            || Array.Exists(WritableExtensions, ending => volume.Source.EndsWith(ending, StringComparison.OrdinalIgnoreCase))
            || environment.ReadConfigFile(volume.Source) is ""
        );

    private static string IdOf(Service service, ServiceVolume volume)
    {
        if (volume.Source.Length == 0)
        {
            return $"{service.Name}:{volume.Target}";
        }

        return volume.Subpath.Length > 0 && !volume.IsPath ? $"{volume.Source}/{volume.Subpath}" : volume.Source;
    }

    /// <summary>Returns or assigns the folder name of a volume.</summary>
    /// <param name="chain">The ids being resolved, to detect cycles.</param>
    private string NameOf(string id, Service service, ServiceVolume volume, IReadOnlyList<string> chain) =>
        NamesById.TryGetValue(id, out var known)
            ? known
            : NamesById[id] = NestedName(id, chain) ?? NewName(PathOf(service, volume));

    /// <summary>
    /// Returns the volume's path within another folder that contains it, on the host or in a container. Returns null if the
    /// volume needs its own folder.
    /// </summary>
    private string? NestedName(string id, IReadOnlyList<string> chain)
    {
        if (!chain.Contains(id, StringComparer.Ordinal))
        {
            if (ProjectPath.Ancestors(id).SelectMany(above => MountsById[above]).FirstOrDefault() is { } outer)
            {
                return NameOf(outer.Id, outer.Service, outer.Volume, [.. chain, id]) + id[outer.Id.TrimEnd('/').Length..];
            }

            if (
                id.IndexOf('/', StringComparison.Ordinal) is > 0 and var end
                && !id.Contains(':', StringComparison.Ordinal)
                && id[0] != '.'
            )
            {
                // A subpath of a volume that no service mounts in full.
                return (
                        NamesById.TryGetValue(id[..end], out var volume)
                            ? volume
                            : NamesById[id[..end]] = NewName(Sanitize(id[..end]))
                    ) + id[end..];
            }

            foreach (var (_, service, mount) in MountsById[id])
            {
                if (
                    ProjectPath
                        .Ancestors(mount.Target)
                        .Select(target => MountsByTarget.GetValueOrDefault((service, target)))
                        .FirstOrDefault(other => other is not null && !chain.Contains(other.Id)) is
                    { } above
                )
                {
                    return NameOf(above.Id, above.Service, above.Volume, [.. chain, id])
                        + mount.Target[above.Volume.Target.TrimEnd('/').Length..];
                }
            }
        }

        return null;
    }

    /// <summary>Returns the engine's name for a volume.</summary>
    private string EngineVolumeName(string volume)
    {
        var definition = volumes.Child(volume);
        return definition.Text("name")
            ?? definition.Child("external").Text("name")
            ?? (definition.IsTrue("external") ? volume : $"{project}_{volume}");
    }

    /// <summary>
    /// Returns the path from which a folder name is derived. Using the full path keeps the name stable when the project changes,
    /// and prevents a service from inheriting another service's old data.
    /// </summary>
    private static string PathOf(Service service, ServiceVolume volume) =>
        Sanitize(
            volume.Source.Length == 0 || volume.Source.Contains(':', StringComparison.Ordinal)
                ? $"{service.Name}-{volume.Target.Split('/')[^1]}"
                : IdOf(service, volume)
        );

    private static string Sanitize(string path)
    {
        var clean = string.Join(
            '/',
            path.Split('/', '\\')
                .Select(part => InvalidCharacters().Replace(part, "-").TrimStart('.', '-'))
                .Where(part => part.Length > 0)
        );
        if (clean.Length == 0)
        {
            return "data";
        }

        return clean == SpecRules.PrivateFolders ? $"data-{clean}" : clean;
    }

    private string NewName(string path) =>
        Enumerable
            .Range(1, NamesById.Count + 1)
            .Select(i => i == 1 ? NameOf(path) : string.Create(CultureInfo.InvariantCulture, $"{NameOf(path)}-{i}"))
            .First(candidate => !NamesById.ContainsValue(candidate));

    [GeneratedRegex("[^A-Za-z0-9._-]+", RegexOptions.CultureInvariant)]
    private static partial Regex InvalidCharacters();

    // Paths where programs read files that are provided to them.
    [GeneratedRegex(@"^/(etc|usr|docker-entrypoint[^/]*)/", RegexOptions.CultureInvariant)]
    private static partial Regex ConfigLocations();

    // Paths that belong to the machine rather than to an application.
    [GeneratedRegex(
        @"^/((etc|dev|proc|sys|run|boot|lib|usr|var/(run|log|lib/(docker|containers)))(/.*)?)?\z|\.sock\z",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex SystemPaths();

    private sealed record DataMount(string Id, Service Service, ServiceVolume Volume);

    /// <summary>A set of paths that supports ancestor and descendant queries.</summary>
    private sealed class PathSet
    {
        private readonly HashSet<string> _paths;
        private readonly HashSet<string> _above;

        public PathSet(IEnumerable<string> paths)
        {
            _paths = paths.ToHashSet(StringComparer.Ordinal);
            _above = _paths.SelectMany(ProjectPath.Ancestors).ToHashSet(StringComparer.Ordinal);
        }

        /// <summary>Whether a path is in the set, or is an ancestor or descendant of a path in the set.</summary>
        /// <param name="counts">Decides whether a folder in the set also matches its descendants.</param>
        public bool Overlaps(string path, Func<string, bool> counts) =>
            _paths.Contains(path)
            || _above.Contains(path)
            || ProjectPath.Ancestors(path).Any(above => _paths.Contains(above) && counts(above));
    }
}
