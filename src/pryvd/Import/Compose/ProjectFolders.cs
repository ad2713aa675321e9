using System.Text.RegularExpressions;
using Pryvd.Model.Components;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Maps compose volumes to subfolders of the instance's data folder. Mounts share files exactly when they would in compose, even
/// after the compose file is edited.
/// </summary>
internal sealed partial class ProjectFolders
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

    private readonly string _project;
    private readonly ComposeSection _volumes;
    private readonly IReadOnlyList<string> _nodeFolders;
    private readonly ComposeEnvironment _environment;
    private readonly List<ImportedFolder> _all = [];
    private readonly HashSet<string> _usedNames = new(StringComparer.Ordinal);

    /// <summary>The volumes and host paths that already had a data folder before this import.</summary>
    private readonly HashSet<string> _known;

    /// <summary>The host folders and files that a service writes to now or wrote to in an earlier version.</summary>
    private readonly PathSet _written;

    /// <summary>
    /// Host paths that use mount propagation. They must remain host mounts, because a container would otherwise not see file
    /// systems mounted later on the host.
    /// </summary>
    private readonly PathSet _propagated;

    private readonly List<Mount> _mounts;
    private readonly List<Mount> _dataMounts;
    private readonly IReadOnlyList<string> _displaced;

    /// <param name="project">The project name, which container engines use as the prefix of volume names.</param>
    /// <param name="document">The compose file.</param>
    public ProjectFolders(
        string project,
        ComposeSection document,
        IReadOnlyList<Service> services,
        ComposeEnvironment environment
    )
    {
        _project = project;
        _volumes = document.Child("volumes");
        _nodeFolders = ExtensionKeys.NodeFoldersOf(document);
        _environment = environment;
        Existing = new ExistingFolders(environment.Versions);
        var mounts = services
            .SelectMany(service => service.Volumes.Select(volume => (Service: service, Volume: volume)))
            .Where(mount => mount.Volume is { IsTmpfs: false, Share.Length: 0 } && !IsAnonymous(mount.Volume))
            .Select(mount => new Mount(SourceOf(mount.Volume), mount.Service, mount.Volume))
            .ToList();
        _mounts = mounts;
        var paths = mounts.Select(mount => mount.Volume).Where(volume => volume.IsPath).ToList();
        _propagated = new PathSet(paths.Where(volume => volume.Propagation.Length > 0).Select(volume => volume.Source));
        Names = new FolderNames(environment, mounts.Select(mount => mount.Source).ToHashSet(StringComparer.Ordinal));
        InferUnrecorded(mounts);
        _known = Names.All.Keys.ToHashSet(StringComparer.Ordinal);
        _written = new PathSet(
            paths
                .Where(volume => !volume.IsConfiguration || IsWrittenFile(volume))
                .Select(volume => volume.Source)
                .Concat(Names.All.Where(entry => entry.Value.IsWritten).Select(entry => Names.Display(entry.Key)))
        );
        _dataMounts = mounts.FindAll(mount =>
            !IsHostMount(mount.Volume) && (!IsConfiguration(mount.Volume) || HasNothingToSend(mount.Volume))
        );
        AssignNames();
        _displaced = Names.Displaced();
    }

    public IReadOnlyList<ImportedFolder> All => _all;

    /// <summary>The volumes and paths that another project could have too.</summary>
    public IReadOnlyList<string> Sources =>
        [.. _mounts.Where(mount => !BelongsToMachine(mount.Volume)).SelectMany(SharedNamesOf).Distinct()];

    public FolderNames Names { get; }

    public ExistingFolders Existing { get; }

    /// <summary>Adds a volume and returns the name of its folder.</summary>
    public string Add(Service service, ServiceVolume volume)
    {
        var name = IsAnonymous(volume) ? AnonymousName(service, volume) : Assign(volume).Name;
        var source = volume.IsPath || IsAnonymous(volume) ? volume.Source : EngineVolumeName(volume.Source);
        _all.Add(
            new ImportedFolder(service.Name, volume.Target, source, volume.IsPath, name)
            {
                IsFile = volume.IsFile,
                IsUnsent = !volume.IsFile && PartVolumes.ListsBundles(service),
            }
        );
        _usedNames.Add(name);
        return name;
    }

    /// <summary>Adds a cache volume, and returns the name of its folder. It has the name that it had or would have as data.</summary>
    public string AddCache(ServiceVolume volume)
    {
        var name = Assign(volume).Name;
        _usedNames.Add(name);
        return name;
    }

    /// <summary>
    /// Returns the subfolders of this volume that pryvd stores separately, and that therefore need their own mount. A subfolder
    /// is omitted if another volume of the service is mounted over it.
    /// </summary>
    public IEnumerable<(RecordedFolder Folder, string Target)> DisplacedIn(Service service, ServiceVolume volume)
    {
        if (IsAnonymous(volume))
        {
            yield break;
        }

        var outer = SourceOf(volume);
        foreach (var source in _displaced.Where(source => ProjectPath.IsBelow(source, outer)))
        {
            var target = volume.Target + source[outer.TrimEnd('/').Length..];
            var covering = service.Volumes.Where(other => other.Target == target || ProjectPath.IsBelow(target, other.Target));
            if (covering.MaxBy(other => other.Target.Length) == volume)
            {
                _usedNames.Add(Names.All[source].Name);
                yield return (Names.All[source], target);
            }
        }
    }

    /// <summary>
    /// Returns the recorded data folder of a volume. The volume must already be added and must not be anonymous.
    /// </summary>
    public RecordedFolder RecordOf(ServiceVolume volume) => Names.All[SourceOf(volume)];

    public bool IsNodeFolder(ServiceVolume volume) =>
        _nodeFolders.Any(folder => SourceOf(volume) == folder || ProjectPath.IsBelow(SourceOf(volume), folder));

    public void SetRecord(ServiceVolume volume, RecordedFolder folder) => Names.Set(SourceOf(volume), folder);

    /// <summary>
    /// Whether the cluster already stores the volume's data, either directly or inside an enclosing volume or host folder.
    /// </summary>
    public bool IsKnown(ServiceVolume volume) =>
        _known.Contains(SourceOf(volume)) || ProjectPath.Ancestors(SourceOf(volume)).Any(_known.Contains);

    /// <summary>
    /// Whether the volume contains configuration that no service writes to. A writable mount of the whole project folder does not
    /// count as writing, because it would cover every file.
    /// </summary>
    public bool IsConfiguration(ServiceVolume volume) =>
        volume.IsConfiguration
        && !_written.Overlaps(volume.Source, above => above != "." && !ProjectPath.IsBelow(_environment.Folder, above));

    /// <summary>
    /// Whether the volume stays a direct mount of a host path. This applies to system paths and to read-only folders outside the
    /// project.
    /// </summary>
    public bool IsHostMount(ServiceVolume volume) =>
        BelongsToMachine(volume) || (volume is { IsPath: true, IsFile: false, Source: ['/', ..] } && IsConfiguration(volume));

    /// <summary>
    /// Whether a mounted host folder contains the place where compose stored the project's data. Those files will go stale,
    /// because pryvd stores the data elsewhere.
    /// </summary>
    public bool ShowsOldData(ServiceVolume volume) =>
        EngineVolumes().IsMatch(volume.Source)
        || _dataMounts.Exists(mount => ProjectPath.IsBelow(mount.Source, SourceOf(volume)));

    /// <summary>
    /// Whether the volume is mounted at a container path that usually holds read-only configuration, such as /etc.
    /// </summary>
    public static bool IsConfigLocation(ServiceVolume volume) => ConfigLocations().IsMatch(volume.Target + "/");

    /// <summary>
    /// Tells the user about data folders that the component writes to now, but that the edited compose file no longer mounts.
    /// Warns of missing data if a new, empty folder may have replaced one of them. Call this after adding all volumes.
    /// </summary>
    public void NoteUnmounted(ComposeSection document)
    {
        var unmounted = Existing
            .Parts.SelectMany(part => part.Folders.Select(folder => (Part: part.Name, Target: folder.Key, Name: folder.Value)))
            .Where(folder => !ExistingFolders.IsPrivate(folder.Name) && Existing.Describe(folder.Name)!.IsWritten)
            .Where(folder => !ProjectPath.Ancestors(folder.Name).Append(folder.Name).Any(_usedNames.Contains));
        var added = _dataMounts.FindAll(mount =>
            !IsKnown(mount.Volume) && !_environment.Versions.Any(version => Has(version, mount))
        );
        added.ForEach(mount => NoteEmptySuccessor(document, mount));
        foreach (var (part, target, name) in unmounted)
        {
            var source = Names.All.FirstOrDefault(entry => entry.Value.Name == name).Key;
            var successor = added.Find(mount => mount.Service.Name == part && mount.Volume.Target == target);
            if (source is null && added.Count > 0)
            {
                var mount = successor ?? added[0];
                document.AddMissingData(
                    mount.Volume.At,
                    $"{mount.Volume.Source} would start empty, and the folder {name} would no longer be mounted. pryvd "
                        + "has no record of where that folder came from. To keep its data, apply the previous compose file "
                        + "once, and then this file"
                );
            }
            else if (successor is not null && MayHaveBeenMoved(source!, successor.Volume))
            {
                document.AddMissingData(
                    successor.Volume.At,
                    $"{successor.Volume.Source} would start empty, because the cluster stores the data under the old "
                        + $"name {Names.Display(source!)}. To keep the data, keep {Names.Display(source!)} in the file"
                );
            }
            else
            {
                document.AddNote(
                    "services",
                    $"the folder {name} is no longer mounted; its data stays in the instance's data folder"
                );
            }
        }

        bool Has(ComponentSpec version, Mount mount) =>
            version.Parts.Any(part => part.Folders.Values.Contains(Names.All[mount.Source].Name));
    }

    /// <summary>Each project has its own data, which moves with it, so a second project would get an empty or outdated folder.</summary>
    public void NoteShared(ComposeSection document)
    {
        foreach (var mount in _mounts.Where(mount => !BelongsToMachine(mount.Volume)))
        {
            var (_, service, volume) = mount;
            OtherProject? Find(bool orBelow) =>
                _environment.OtherProjects.FirstOrDefault(other =>
                    SharedNamesOf(mount).Any(source => other.Writes(source, _environment.Machine, orBelow))
                );
            if (Find(orBelow: true) is not { } owner)
            {
                continue;
            }

            var advice =
                $"the project {owner.Name} keeps the live data of {volume.Source}, and projects cannot share data, so {service.Name} "
                + $"does not see it at {volume.Target}. Make {service.Name} a service of {owner.Name}, or copy the data with 'pryvd data pull' there";
            if (Find(orBelow: false) is null || _known.Contains(mount.Source) || Existing.Mounts(service.Name, volume.Target))
            {
                document.AddNote(volume.At, "volumes", advice);
            }
            else
            {
                document.AddMissingData(volume.At, advice);
            }
        }
    }

    /// <summary>A volume that the file does not declare, as in 'run -v', may be given by its full name.</summary>
    private IEnumerable<string> SharedNamesOf(Mount mount) =>
        mount.Volume.IsPath || _volumes.Peek(mount.Volume.Source) is not null
            ? [mount.Source]
            : [mount.Source, FolderNames.VolumePrefix + mount.Volume.Source];

    /// <summary>Warns if a new volume takes the place of one with data, even if other services still mount the old one.</summary>
    private void NoteEmptySuccessor(ComposeSection document, Mount mount)
    {
        var (_, service, volume) = mount;
        var old = Existing.FolderAt(service.Name, volume.Target);
        if (old is null || !Existing.Describe(old)!.IsWritten || (volume.IsPath && !HasNothingToSend(volume)))
        {
            return;
        }

        if (!volume.IsPath && _volumes.Exists && _volumes.Peek(volume.Source) is null)
        {
            document.Refuse(volume.At, $"the volume {volume.Source} is not listed under 'volumes'; check its spelling");
        }

        document.AddNote(
            volume.At,
            "volumes",
            $"{service.Name} will start with an empty {volume.Target}, because {volume.Source} is new. Its present data "
                + $"stays in the folder {old}. To keep using that data, restore the previous name"
        );
    }

    private bool HasNothingToSend(ServiceVolume volume) =>
        !volume.IsFile && _environment.ContentOf(volume.Source) is not { Files: > 0, Obstacle: "" };

    private bool MayHaveBeenMoved(string source, ServiceVolume successor) =>
        successor.IsPath
        && !source.Contains(FolderNames.VolumePrefix, StringComparison.Ordinal)
        && _environment.IsFile(Names.Display(source)) is null;

    private bool BelongsToMachine(ServiceVolume volume) =>
        volume.IsPath
        && (
            _propagated.Overlaps(volume.Source, _ => true)
            || IsNodeFolder(volume)
            || (volume.Source.StartsWith('/') && SystemPaths().IsMatch(volume.Source))
        );

    private void InferUnrecorded(List<Mount> mounts)
    {
        foreach (var (source, service, volume) in _environment.Versions.Count == 0 ? [] : mounts)
        {
            if (
                !Names.All.ContainsKey(source)
                && !BelongsToMachine(volume)
                && Existing.NameOf(service, volume, FolderNames.Sanitize(PathOf(volume)), Names.IsTaken) is { } name
            )
            {
                Names.Set(source, Existing.Describe(name)!);
            }
        }
    }

    /// <summary>Names all data folders in the order of the compose file, parents before subfolders.</summary>
    private void AssignNames()
    {
        var bySource = _dataMounts.ToLookup(mount => mount.Source, StringComparer.Ordinal);
        foreach (var (source, _, volume) in _dataMounts)
        {
            if (ProjectPath.Ancestors(source).LastOrDefault(bySource.Contains) is { } outermost)
            {
                Assign(bySource[outermost].First().Volume);
            }

            Assign(volume);
        }

        Names.NestUnwritten();
        foreach (var (source, _, volume) in _dataMounts.Where(mount => !mount.Volume.IsCache))
        {
            var folder = Names.All[source];
            Names.Set(source, folder with { IsWritten = folder.IsWritten || !volume.IsReadOnly, IsFile = volume.IsFile });
        }
    }

    private RecordedFolder Assign(ServiceVolume volume)
    {
        var source = SourceOf(volume);
        if (Names.All.TryGetValue(source, out var known))
        {
            return known;
        }

        if (!volume.IsPath && volume.Subpath.Length > 0)
        {
            Assign(volume with { Subpath = "" });
        }

        Names.Add(source, PathOf(volume));

        // With no saved mapping of volumes to folders, reuse an existing data folder of the same name. It is assumed to be the
        // same volume, from a service that was renamed.
        if (_environment.Record.Sources.Count == 0 && Existing.Describe(Names.All[source].Name) is { } existing)
        {
            Names.Set(source, existing);
        }

        return Names.All[source];
    }

    private static bool IsAnonymous(ServiceVolume volume) =>
        !volume.IsPath && (volume.Source.Length == 0 || volume.Source.Contains(':', StringComparison.Ordinal));

    /// <summary>
    /// Returns the folder name for an anonymous volume. As in compose, data that the service had at the same path is reused.
    /// Otherwise the volume goes into the service's private folder, next to the volumes that the image declares.
    /// </summary>
    private string AnonymousName(Service service, ServiceVolume volume)
    {
        var owner = volume.Source.Length == 0 ? service.Name : volume.Source.Split(':')[0];
        return Existing.FolderAt(owner, volume.Target) ?? $"{SpecRules.PrivateFolders}/{owner}{volume.Target}";
    }

    private string SourceOf(ServiceVolume volume) =>
        volume.IsPath
            ? _environment.Absolute(volume.Source)
            : $"{FolderNames.VolumePrefix}{EngineVolumeName(volume.Source)}/{volume.Subpath}".TrimEnd('/');

    /// <summary>Returns the path on which the name of the volume's data folder is based.</summary>
    private static string PathOf(ServiceVolume volume) =>
        volume.IsPath || volume.Subpath.Length == 0 ? volume.Source : $"{volume.Source}/{volume.Subpath}";

    /// <summary>
    /// Guesses whether the service writes to a mounted file, based on the file's extension, content and location. A writable
    /// mount is not enough evidence, because most files that are mounted writable are only read.
    /// </summary>
    private bool IsWrittenFile(ServiceVolume volume)
    {
        if (volume is not { IsFile: true, IsReadOnly: false } || SystemPaths().IsMatch(volume.Source))
        {
            return false;
        }

        var text = _environment.ReadConfigFile(volume.Source);
        var isBinary = text is null && _environment.IsFile(volume.Source) == true;
        return text is ""
            || (!IsConfigLocation(volume) && !isBinary)
            || Array.Exists(WritableExtensions, ending => volume.Source.EndsWith(ending, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Returns the name that the container engine uses for a volume.</summary>
    private string EngineVolumeName(string volume)
    {
        if (_volumes.Peek(volume) is null && _volumes.Names.Any(key => EngineVolumeName(key) == volume))
        {
            return volume;
        }

        var definition = _volumes.Child(volume);
        return definition.Text("name")
            ?? definition.Child("external").Text("name")
            ?? (definition.IsTrue("external") ? volume : $"{_project}_{volume}");
    }

    // Matches container paths that usually hold read-only configuration, such as /etc.
    [GeneratedRegex(@"^/(etc|usr|docker-entrypoint[^/]*)/", RegexOptions.CultureInvariant)]
    private static partial Regex ConfigLocations();

    // Paths that belong to the machine rather than to an application.
    [GeneratedRegex(
        @"^/((etc|dev|proc|sys|run|boot|lib|usr|var/(run|log|lib/(docker|containers)))(/.*)?)?\z|\.sock\z",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex SystemPaths();

    // Matches the folders in which container engines store volumes, and their parent folders.
    [GeneratedRegex(
        @"^/var(/lib)?\z|/(docker|containers/storage)/volumes(/|\z)|^/var/lib/(docker|containers(/storage)?)\z",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex EngineVolumes();

    private sealed record Mount(string Source, Service Service, ServiceVolume Volume);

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
        /// <param name="counts">Decides, for a folder in the set, whether paths inside that folder count as an overlap.</param>
        public bool Overlaps(string path, Func<string, bool> counts) =>
            _paths.Contains(path)
            || _above.Contains(path)
            || ProjectPath.Ancestors(path).Any(above => _paths.Contains(above) && counts(above));
    }
}
