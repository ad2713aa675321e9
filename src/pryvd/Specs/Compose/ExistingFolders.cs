using System.Text.RegularExpressions;
using Pryvd.Model.Components;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Looks up the existing names of a project's data folders in the cluster. A new import must reuse these names, because the data
/// is stored under them.
/// </summary>
/// <param name="versions">See <see cref="ComposeEnvironment.Versions"/>.</param>
internal sealed partial class ExistingFolders(IReadOnlyList<ComponentSpec> versions)
{
    /// <summary>
    /// Returns the name of the existing data folder for a volume. Returns null for a new volume, even if another volume was
    /// previously mounted at the same path.
    /// </summary>
    /// <param name="path">The path from which a new name would be derived.</param>
    public string? NameOf(Service service, ServiceVolume volume, string path)
    {
        var names = versions
            .SelectMany(version => version.Parts)
            .Where(part => part.Name == service.Name && part.Folders.ContainsKey(volume.Target))
            .Select(part => (Name: part.Folders[volume.Target], IsWithin: IsWithin(part, volume.Target)))
            .ToList();
        return names
            .Find(known =>
                known.IsWithin
                || known.Name == ProjectFolders.NameOf(path)
                || $"/{known.Name}".EndsWith($"/{path}", StringComparison.Ordinal)
            )
            .Name
            ?? names.Find(known => MatchesName(known.Name, path)).Name
            ?? UnmountedFolders(service).FirstOrDefault(name => MatchesName(name, path));
    }

    /// <summary>
    /// Returns the existing folders whose mount path is no longer used by the service. These folders may now be mounted at
    /// another path.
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
        && (name == ProjectFolders.NameOf(path) || name == path[(path.LastIndexOf('/') + 1)..]);

    /// <summary>
    /// Whether the data folder already exists in the current version and is not filled from the compose project. In that case the
    /// program owns the files and may have changed them.
    /// </summary>
    /// <param name="name">The folder name.</param>
    public bool IsPopulated(Service service, ServiceVolume volume, string name) =>
        versions is [var current, ..]
        && current.Parts.FirstOrDefault(part => part.Name == service.Name) is { } part
        && part.Folders.GetValueOrDefault(volume.Target) == name
        && !part.Files.Any(file =>
            file.IsWritten ? file.Path == name && file.Template.Length > 0 : ProjectPath.IsBelow(file.Mount, volume.Target)
        );

    /// <summary>Whether the folder is a subfolder of another folder that is mounted in the same container.</summary>
    private static bool IsWithin(ComponentSpec part, string target) =>
        ProjectPath
            .Ancestors(target)
            .Any(above =>
                part.Folders.TryGetValue(above, out var outer)
                && part.Folders[target] == outer + target[above.TrimEnd('/').Length..]
            );

    // The suffix that distinguishes folders with the same name. Until 0.4, the name was the last segment of the path.
    [GeneratedRegex("-[0-9]+$", RegexOptions.CultureInvariant)]
    private static partial Regex NumericSuffix();
}
