using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// A volume or folder of a compose project, and its destination in the data folder of the instance that replaces the project.
/// </summary>
/// <param name="Name">The name used in messages.</param>
/// <param name="Source">The path of the volume or folder on the host.</param>
/// <param name="HomePath">The destination path relative to the instance's data folder, with a leading slash.</param>
internal sealed record ProjectFolder(string Name, string Source, string HomePath)
{
    /// <summary>Whether the source is a single file rather than a folder.</summary>
    public bool IsFile { get; init; }

    /// <summary>Length of the name that the engine generates for an anonymous volume.</summary>
    private const int AnonymousNameLength = 64;

    /// <summary>
    /// Returns the compose project's folders that the new component stores as persistent data, each with its destination path in
    /// the instance's data folder.
    /// </summary>
    /// <param name="isFolder">Tests whether a path is a folder.</param>
    /// <exception cref="WorkException">A volume cannot be copied, or the component would not persist it.</exception>
    public static IReadOnlyList<ProjectFolder> Collect(
        ComponentSpec spec,
        IReadOnlyList<ProjectMount> mounts,
        Func<string, bool> isFolder
    )
    {
        var folders = new List<ProjectFolder>();
        foreach (var mount in mounts.Where(mount => !IsMounted(spec, mount) && !IsCache(spec, mount)))
        {
            var homePath = HomePathOf(spec, mount, mounts);
            var isFile = homePath is not null && IsWritten(spec, mount, homePath);
            if (!isFile && mount.Error.Length == 0 && !isFolder(mount.Source))
            {
                continue;
            }

            if (mount.Error.Length > 0)
            {
                throw new WorkException(mount.Error);
            }

            if (homePath is not null)
            {
                folders.Add(new ProjectFolder(mount.Name, mount.Source, homePath) { IsFile = isFile });
            }
            else if (mount is { Volume.Length: > 0, IsWritable: true })
            {
                throw new WorkException(
                    $"The volume {mount.Name} of {mount.Service} would not be copied, because {spec.Name} has no data "
                        + $"folder at {mount.Target}. List that path under 'data', or remove the volume from the project."
                );
            }
        }

        var all = folders
            .DistinctBy(folder => (folder.Source, folder.HomePath))
            .OrderBy(folder => folder.HomePath, StringComparer.Ordinal)
            .ToList();
        return all.GroupBy(folder => folder.HomePath).FirstOrDefault(same => same.Count() > 1) is { } both
            ? throw new WorkException(
                $"{string.Join(" and ", both.Select(folder => folder.Name))} would both become the folder "
                    + $"{both.Key[1..]} of {spec.Name}. Rename one of them under 'data'."
            )
            : all;
    }

    /// <summary>Returns the paths of other folders nested in this one. They are copied separately.</summary>
    public IEnumerable<string> NestedPaths(IEnumerable<ProjectFolder> all) =>
        all.Where(other => other.HomePath.StartsWith(HomePath + "/", StringComparison.Ordinal))
            .Select(other => other.HomePath[HomePath.Length..]);

    private static ProcessSpec? PartOf(ComponentSpec spec, ProjectMount mount) =>
        spec.ProcessSpecs.FirstOrDefault(part => spec.Parts.Count == 0 || part.Name == mount.Service);

    /// <summary>
    /// Whether the new component mounts the same source as the compose project, so that nothing needs to be copied.
    /// </summary>
    private static bool IsMounted(ComponentSpec spec, ProjectMount mount) =>
        PartOf(spec, mount)
            ?.Container.GetValueOrDefault(ContainerSettings.Shares, [])
            .Any(share => FstabEntry.ParseFields(share)[1] == mount.Target) == true;

    private static bool IsCache(ComponentSpec spec, ProjectMount mount) =>
        PartOf(spec, mount) is { } part && CacheMount.AllIn(part.Container).Any(cache => cache.Target == mount.Target);

    private static bool IsWritten(ComponentSpec spec, ProjectMount mount, string homePath) =>
        PartOf(spec, mount)!.Files.Any(file => file.IsWritten && $"/{file.Path}" == homePath);

    /// <summary>
    /// Returns the mount's path within the instance's data folder, or null if the component does not persist the mount.
    /// </summary>
    private static string? HomePathOf(ComponentSpec spec, ProjectMount mount, IReadOnlyList<ProjectMount> mounts)
    {
        if (PartOf(spec, mount) is not { Image: { } image } part)
        {
            return null;
        }

        // Include anonymous volumes, which an image can declare without the compose file listing them. A nested path is stored
        // inside the folder of its parent path.
        var dataPaths = image.Data.Concat(
            mounts
                .Where(other => other.Service == mount.Service && other.Volume.Length == AnonymousNameLength)
                .Select(other => other.Target)
        );
        var own = spec.Parts.Count == 0 ? "" : $"/{SpecRules.PrivateFolders}/{part.Name}";
        var all = dataPaths.ToList();
        var top = all.Where(path =>
                (path == mount.Target || mount.Target.StartsWith(path + "/", StringComparison.Ordinal))
                && SpecRules.IsMount(path, all, part.Folders)
            )
            .MaxBy(path => path.Length);
        if (top is null)
        {
            return null;
        }

        var folder = part.Folders.TryGetValue(top, out var name) ? $"/{name}" : own + top;
        return folder + mount.Target[top.Length..];
    }
}
