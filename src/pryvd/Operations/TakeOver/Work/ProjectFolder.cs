using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// A volume or folder of a compose project, and its destination in the home of the instance that replaces the project.
/// </summary>
/// <param name="Name">The name used in messages.</param>
/// <param name="Source">Its path on the machine.</param>
/// <param name="Place">Its path relative to the home, with a leading slash.</param>
internal sealed record ProjectFolder(string Name, string Source, string Place)
{
    /// <summary>Whether it is a single file.</summary>
    public bool IsFile { get; init; }

    /// <summary>Length of the name that the engine generates for an anonymous volume.</summary>
    private const int UnnamedLength = 64;

    /// <summary>
    /// Returns the project's folders to copy: everything that the component persists, at the paths where its node will mount it.
    /// </summary>
    /// <param name="isFolder">Tests whether a path is a folder.</param>
    /// <exception cref="WorkException">The component persists no data, or not everything that is in volumes.</exception>
    public static IReadOnlyList<ProjectFolder> Of(ComponentSpec spec, IReadOnlyList<ProjectMount> mounts, Func<string, bool> isFolder)
    {
        var folders = new List<ProjectFolder>();
        foreach (var mount in mounts.Where(mount => !IsMounted(spec, mount)))
        {
            var place = PlaceOf(spec, mount, mounts);
            var isFile = place is not null && IsWritten(spec, mount, place);
            if (!isFile && mount.Obstacle.Length == 0 && !isFolder(mount.Source))
            {
                continue;
            }

            if (mount.Obstacle.Length > 0)
            {
                throw new WorkException(mount.Obstacle);
            }

            if (place is not null)
            {
                folders.Add(new ProjectFolder(mount.Name, mount.Source, place) { IsFile = isFile });
            }
            else if (mount is { Volume.Length: > 0, IsWritable: true })
            {
                throw new WorkException($"The volume {mount.Name} of {mount.Service} would be left behind: {spec.Name} keeps nothing at {mount.Target}. Name that path under 'data', or take the volume out of the project.");
            }
        }

        var all = folders.DistinctBy(folder => (folder.Source, folder.Place)).OrderBy(folder => folder.Place, StringComparer.Ordinal).ToList();
        return all.GroupBy(folder => folder.Place).FirstOrDefault(same => same.Count() > 1) is { } both
            ? throw new WorkException($"{string.Join(" and ", both.Select(folder => folder.Name))} would both become the folder {both.Key[1..]} of {spec.Name}. Give one of them another name under 'data'.")
            : all;
    }

    /// <summary>Returns the paths of other folders nested in this one. They are copied separately.</summary>
    public IEnumerable<string> Within(IEnumerable<ProjectFolder> all) =>
        all.Where(other => other.Place.StartsWith(Place + "/", StringComparison.Ordinal)).Select(other => other.Place[Place.Length..]);

    private static ComponentSpec? PartOf(ComponentSpec spec, ProjectMount mount) => spec.Programs.FirstOrDefault(program => spec.Parts.Count == 0 || program.Name == mount.Service);

    /// <summary>Whether the component has the same mount, so that nothing needs copying.</summary>
    private static bool IsMounted(ComponentSpec spec, ProjectMount mount) =>
        PartOf(spec, mount)?.Container.GetValueOrDefault(ContainerSettings.Shares, []).Any(share => share.Split(' ')[1] == mount.Target) == true;

    private static bool IsWritten(ComponentSpec spec, ProjectMount mount, string place) => PartOf(spec, mount)!.Files.Any(file => file.IsWritten && $"/{file.Path}" == place);

    /// <summary>Returns null for a mount that the component does not persist.</summary>
    private static string? PlaceOf(ComponentSpec spec, ProjectMount mount, IReadOnlyList<ProjectMount> mounts)
    {
        if (PartOf(spec, mount) is not { Image: { } image } part)
        {
            return null;
        }

        // An image can declare volumes that no file mentions. A path below another one is stored in that one's folder.
        var kept = image.Data.Concat(mounts.Where(other => other.Service == mount.Service && other.Volume.Length == UnnamedLength).Select(other => other.Target));
        var own = spec.Parts.Count == 0 ? "" : $"/{SpecRules.OwnFolders}/{part.Name}";
        var all = kept.ToList();
        return all.Where(path => (path == mount.Target || mount.Target.StartsWith(path + "/", StringComparison.Ordinal)) && SpecRules.IsMount(path, all, part.Folders)).MaxBy(path => path.Length) is { } top
            ? (part.Folders.TryGetValue(top, out var name) ? $"/{name}" : own + top) + mount.Target[top.Length..]
            : null;
    }
}
