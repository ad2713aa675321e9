using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Model.Components;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Maps each volume or host folder to a subfolder of the instance's data folder. As in compose, a volume is identified by its
/// engine name and a host folder by its absolute path. The mapping is permanent, and subfolders are never reused.
/// </summary>
internal sealed partial class FolderNames
{
    public const string VolumePrefix = "volume:";

    /// <summary>Maximum length of a folder name, leaving room for a numeric suffix.</summary>
    private const int MaxNameLength = Model.Names.MaxName - 4;

    private readonly ComposeEnvironment _environment;
    private readonly Dictionary<string, RecordedFolder> _folders = new(StringComparer.Ordinal);
    private readonly HashSet<string> _names = new(StringComparer.Ordinal);
    private readonly HashSet<string> _topNames = new(StringComparer.Ordinal);

    /// <summary>Loads the saved mapping from volumes to data folders.</summary>
    /// <param name="mounted">The volumes and host folders that the project currently mounts.</param>
    public FolderNames(ComposeEnvironment environment, IReadOnlySet<string> mounted)
    {
        _environment = environment;
        var earlier = environment with { Folder = environment.Record.Folder };
        foreach (var (recorded, folder) in environment.Record.Sources)
        {
            // The project folder may have moved. Resolve a relative path against the new folder, unless the project still mounts
            // only the old location.
            var source = recorded.StartsWith('.') ? environment.Absolute(recorded) : recorded;
            var old = recorded.StartsWith('.') ? earlier.Absolute(recorded) : recorded;
            Set(mounted.Contains(old) && !mounted.Contains(source) ? old : source, folder);
        }
    }

    public IReadOnlyDictionary<string, RecordedFolder> All => _folders;

    public bool IsTaken(string name) => _names.Contains(name);

    public void Set(string source, RecordedFolder folder)
    {
        _folders[source] = folder;
        _names.Add(folder.Name);
        _topNames.Add(folder.Name.Split('/')[0]);
    }

    /// <summary>
    /// Chooses the data folder for a new volume or host path. Nested host paths get data folders that are nested in the same way.
    /// </summary>
    /// <param name="path">The path from which the folder name is derived.</param>
    public void Add(string source, string path)
    {
        if (_folders.ContainsKey(source))
        {
            return;
        }

        if (OuterOf(source) is { } outer)
        {
            Set(source, new RecordedFolder(NameWithin(outer, source)) { IsDetached = _folders[outer].IsDetached });
            return;
        }

        var name = NameOf(Sanitize(path));
        Set(
            source,
            new RecordedFolder(
                Enumerable
                    .Range(1, _topNames.Count + 1)
                    .Select(i => i == 1 ? name : string.Create(CultureInfo.InvariantCulture, $"{name}-{i}"))
                    .First(candidate => !_topNames.Contains(candidate))
            )
        );
    }

    /// <summary>
    /// Handles host paths that lie inside another mounted host path and have no data of their own. Each is mapped into the outer
    /// path's data folder, because services write to it through the outer mount.
    /// </summary>
    public void NestUnwritten()
    {
        foreach (var (source, folder) in _folders.OrderBy(entry => entry.Key.Length).ToList())
        {
            if (folder is { IsWritten: false, IsDetached: false } && OuterOf(source) is { } outer)
            {
                Set(source, folder with { Name = NameWithin(outer, source) });
            }
        }
    }

    /// <summary>
    /// Returns the writable host paths that lie inside another mounted host path but have their own data folder. This happens if
    /// the outer path was added to the project later.
    /// </summary>
    public IReadOnlyList<string> Displaced() =>
        [
            .. _folders
                .Where(entry =>
                    entry.Value.IsWritten && OuterOf(entry.Key) is { } outer && NameWithin(outer, entry.Key) != entry.Value.Name
                )
                .Select(entry => entry.Key)
                .Order(StringComparer.Ordinal),
        ];

    /// <summary>
    /// Formats a volume name or host path for storage in the cluster and for messages. A path inside the project folder is made
    /// relative to that folder.
    /// </summary>
    public string Display(string source)
    {
        var folder = _environment.Folder;
        if (folder.Length <= 1 || !(source == folder || ProjectPath.IsBelow(source, folder)))
        {
            return source;
        }

        return $".{source[folder.Length..]}";
    }

    public ProjectRecord ToRecord() =>
        new(
            _environment.Machine,
            _environment.Folder,
            new SortedDictionary<string, RecordedFolder>(
                _folders.ToDictionary(entry => Display(entry.Key), entry => entry.Value),
                StringComparer.Ordinal
            )
        );

    /// <summary>Derives a folder name from a path.</summary>
    public static string NameOf(string path) =>
        path.Replace('/', '-') is { Length: > MaxNameLength } name
            ? name[^MaxNameLength..].TrimStart('.', '-')
            : path.Replace('/', '-');

    public static string Sanitize(string path)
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

    private string? OuterOf(string source) => ProjectPath.Ancestors(source).FirstOrDefault(_folders.ContainsKey);

    private string NameWithin(string outer, string source) => _folders[outer].Name + source[outer.TrimEnd('/').Length..];

    [GeneratedRegex("[^A-Za-z0-9._-]+", RegexOptions.CultureInvariant)]
    private static partial Regex InvalidCharacters();
}
