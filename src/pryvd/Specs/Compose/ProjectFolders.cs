using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Model.Components;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Decides which volumes of a project are stored in the home, and names their folders. Services that mount the same folder share
/// it, and nested folders stay nested, so each service finds what the others write at the expected path.
/// </summary>
/// <param name="project">The project name, which engines use as the prefix of volume names.</param>
/// <param name="volumes">The compose file's top-level 'volumes' section.</param>
internal sealed partial class ProjectFolders(string project, Section volumes, IReadOnlyList<Service> services, ComposeSurroundings around)
{
    private static readonly string[] Changing = [".json", ".db", ".sqlite", ".sqlite3", ".log", ".lock", ".state", ".pid", ".dat"];

    /// <summary>Leaves space for a numeric suffix.</summary>
    private const int LongestName = Model.Names.MaxName - 4;

    private readonly KnownFolders _known = new(around.Versions);
    private readonly List<ImportedFolder> _all = [];
    private readonly IReadOnlyList<(Service Service, ServiceVolume Volume)> _mounts =
        [.. services.SelectMany(service => service.Volumes.Where(volume => !volume.IsTemporary && volume.Share.Length == 0).Select(volume => (service, volume)))];

    public IReadOnlyList<ImportedFolder> All => _all;

    /// <summary>The host folders and files that a service writes.</summary>
    private Tree Written => field ??= new Tree(_mounts.Where(mount => mount.Volume.IsPath && (!mount.Volume.IsConfiguration || IsWrittenFile(mount.Volume))).Select(mount => mount.Volume.Source));

    /// <summary>
    /// Host paths with mount propagation. Later mounts on the host are visible only through the host's own folder.
    /// </summary>
    private Tree Live => field ??= new Tree(_mounts.Where(mount => mount.Volume is { IsPath: true, Propagation.Length: > 0 }).Select(mount => mount.Volume.Source));

    private IReadOnlyList<Kept> Folders => field ??= [.. _mounts.Where(mount => !IsOfMachine(mount.Volume) && !IsConfiguration(mount.Volume)).Select(mount => new Kept(IdOf(mount.Service, mount.Volume), mount.Service, mount.Volume))];

    private ILookup<string, Kept> KeptById => field ??= Folders.ToLookup(kept => kept.Id, StringComparer.Ordinal);

    private Dictionary<(Service Service, string Target), Kept> KeptByPlace => field ??= Folders.DistinctBy(kept => (kept.Service, kept.Volume.Target)).ToDictionary(kept => (kept.Service, kept.Volume.Target));

    /// <summary>
    /// Folder names by volume id. Names that already exist in the cluster are added first, so that no other volume gets them.
    /// </summary>
    private Dictionary<string, string> NamesById => field ??= _mounts.Where(mount => !IsOfMachine(mount.Volume)).Select(mount => (Id: IdOf(mount.Service, mount.Volume), Name: _known.NameOf(mount.Service, mount.Volume, PathOf(mount.Service, mount.Volume))))
        .Where(known => known.Name is not null).DistinctBy(known => known.Id).DistinctBy(known => known.Name).ToDictionary(known => known.Id, known => known.Name!, StringComparer.Ordinal);

    /// <summary>Adds a volume and returns the name of its folder.</summary>
    public string Add(Service service, ServiceVolume volume)
    {
        var name = NameOf(IdOf(service, volume), service, volume, []);
        _all.Add(new ImportedFolder(service.Name, volume.Target, volume.IsPath || volume.Source.Length == 0 ? volume.Source : InEngine(volume.Source), volume.IsPath, name) { IsFile = volume.IsFile });
        return name;
    }

    /// <summary>
    /// Whether the volume is configuration shipped with the compose file, rather than data that another service writes. A
    /// writable mount of the project folder itself is ignored, because it contains everything next to the compose file.
    /// </summary>
    public bool IsConfiguration(ServiceVolume volume) => volume.IsConfiguration
        && !Written.Has(volume.Source, above => above != "." && !ProjectPath.IsBelow(around.Folder, above));

    /// <summary>Whether the volume stays a host mount: system paths, and read-only folders outside the project.</summary>
    public bool IsOfMachine(ServiceVolume volume) => volume.IsPath
        && (Live.Has(volume.Source, _ => true)
            || (volume.Source.StartsWith('/') && (OfSystem().IsMatch(volume.Source) || (!volume.IsFile && IsConfiguration(volume)))));

    /// <summary>Whether the caller copies the project's data.</summary>
    public bool IsTakenOver => around.IsTakenOver;

    /// <summary>Whether the folder already has its data or the caller copies it, so that no files need to be imported.</summary>
    /// <param name="name">The folder name.</param>
    public bool IsFilled(Service service, ServiceVolume volume, string name) => around.IsTakenOver || _known.IsFilled(service, volume, name);

    /// <summary>Whether the volume is mounted at a path where programs only read provided files, such as /etc.</summary>
    public static bool IsOfProgram(ServiceVolume volume) => OfPrograms().IsMatch(volume.Target + "/");

    /// <summary>Derives a folder name from a path.</summary>
    public static string NameOf(string path) => path.Replace('/', '-') is { Length: > LongestName } name ? name[^LongestName..].TrimStart('.', '-') : path.Replace('/', '-');

    /// <summary>Adds a note that the folder's data must be copied, unless the caller copies it.</summary>
    public void NoteContent(Service service, ServiceVolume volume)
    {
        if (!around.IsTakenOver)
        {
            service.Keys.Note(volume.At, "volumes", $"the data in {volume.Source} is not copied automatically; docs/import.md explains how to copy it");
        }
    }

    /// <summary>
    /// Guesses from its type, permissions and location whether a file is written. Most single files that are mounted writable are
    /// only read.
    /// </summary>
    private bool IsWrittenFile(ServiceVolume volume) => volume is { IsFile: true, IsReadOnly: false } && !OfSystem().IsMatch(volume.Source)
        && (!IsOfProgram(volume) || Array.Exists(Changing, ending => volume.Source.EndsWith(ending, StringComparison.OrdinalIgnoreCase)) || around.Configuration(volume.Source) is "");

    private static string IdOf(Service service, ServiceVolume volume)
    {
        if (volume.Source.Length == 0)
        {
            return $"{service.Name}:{volume.Target}";
        }

        return volume.Subpath.Length > 0 && !volume.IsPath ? $"{volume.Source}/{volume.Subpath}" : volume.Source;
    }

    /// <summary>Returns or assigns the folder name of a volume.</summary>
    /// <param name="seen">The ids being resolved, to detect cycles.</param>
    private string NameOf(string id, Service service, ServiceVolume volume, IReadOnlyList<string> seen) =>
        NamesById.TryGetValue(id, out var known) ? known : NamesById[id] = Within(id, seen) ?? NewName(PathOf(service, volume));

    /// <summary>
    /// Returns the volume's path within another folder that contains it, on the host or in a container. Returns null if the
    /// volume needs its own folder.
    /// </summary>
    private string? Within(string id, IReadOnlyList<string> seen)
    {
        if (!seen.Contains(id, StringComparer.Ordinal))
        {
            if (ProjectPath.Above(id).SelectMany(above => KeptById[above]).FirstOrDefault() is { } outer)
            {
                return NameOf(outer.Id, outer.Service, outer.Volume, [.. seen, id]) + id[outer.Id.TrimEnd('/').Length..];
            }

            if (id.IndexOf('/', StringComparison.Ordinal) is > 0 and var end && !id.Contains(':', StringComparison.Ordinal) && id[0] != '.')
            {
                // A subpath of a volume that no service mounts in full.
                return (NamesById.TryGetValue(id[..end], out var volume) ? volume : NamesById[id[..end]] = NewName(Cleaned(id[..end]))) + id[end..];
            }

            foreach (var (_, service, mount) in KeptById[id])
            {
                if (ProjectPath.Above(mount.Target).Select(place => KeptByPlace.GetValueOrDefault((service, place))).FirstOrDefault(other => other is not null && !seen.Contains(other.Id)) is { } above)
                {
                    return NameOf(above.Id, above.Service, above.Volume, [.. seen, id]) + mount.Target[above.Volume.Target.TrimEnd('/').Length..];
                }
            }
        }

        return null;
    }

    /// <summary>Returns the engine's name for a volume.</summary>
    private string InEngine(string volume)
    {
        var described = volumes.Sub(volume);
        return described.Text("name") ?? described.Sub("external").Text("name") ?? (described.IsTrue("external") ? volume : $"{project}_{volume}");
    }

    /// <summary>
    /// Returns the path from which a folder name is derived. The full path is used so that the name depends on nothing else in
    /// the project, and one service's leftover data is never mistaken for another's.
    /// </summary>
    private static string PathOf(Service service, ServiceVolume volume) =>
        Cleaned(volume.Source.Length == 0 || volume.Source.Contains(':', StringComparison.Ordinal) ? $"{service.Name}-{volume.Target.Split('/')[^1]}" : IdOf(service, volume));

    private static string Cleaned(string path)
    {
        var clean = string.Join('/', path.Split('/', '\\').Select(part => Foreign().Replace(part, "-").TrimStart('.', '-')).Where(part => part.Length > 0));
        if (clean.Length == 0)
        {
            return "data";
        }

        return clean == SpecRules.OwnFolders ? $"data-{clean}" : clean;
    }

    private string NewName(string path) => Enumerable.Range(1, NamesById.Count + 1).Select(i => i == 1 ? NameOf(path) : string.Create(CultureInfo.InvariantCulture, $"{NameOf(path)}-{i}"))
        .First(candidate => !NamesById.ContainsValue(candidate));

    [GeneratedRegex("[^A-Za-z0-9._-]+", RegexOptions.CultureInvariant)]
    private static partial Regex Foreign();

    // Paths where programs read files that are provided to them.
    [GeneratedRegex(@"^/(etc|usr|docker-entrypoint[^/]*)/", RegexOptions.CultureInvariant)]
    private static partial Regex OfPrograms();

    // Paths that belong to the machine rather than to an application.
    [GeneratedRegex(@"^/((etc|dev|proc|sys|run|boot|lib|usr|var/(run|log|lib/(docker|containers)))(/.*)?)?\z|\.sock\z", RegexOptions.CultureInvariant)]
    private static partial Regex OfSystem();

    private sealed record Kept(string Id, Service Service, ServiceVolume Volume);

    /// <summary>A set of paths that supports ancestor and descendant queries.</summary>
    private sealed class Tree
    {
        private readonly HashSet<string> _paths;
        private readonly HashSet<string> _above;

        public Tree(IEnumerable<string> paths)
        {
            _paths = paths.ToHashSet(StringComparer.Ordinal);
            _above = _paths.SelectMany(ProjectPath.Above).ToHashSet(StringComparer.Ordinal);
        }

        /// <summary>Whether a path is in the set, or is an ancestor or descendant of a path in the set.</summary>
        /// <param name="counts">Decides whether a folder in the set also matches its descendants.</param>
        public bool Has(string path, Func<string, bool> counts) => _paths.Contains(path) || _above.Contains(path) || ProjectPath.Above(path).Any(above => _paths.Contains(above) && counts(above));
    }
}
