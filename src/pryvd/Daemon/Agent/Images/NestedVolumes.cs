using Pryvd.Agent.Drivers;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;

namespace Pryvd.Agent.Images;

/// <summary>
/// Keeps the volumes of an untrusted container out of each other's folders. A container that has the outer folder could replace
/// the inner one with a link just before the engine mounts it, and so get any folder of the node.
/// </summary>
internal static class NestedVolumes
{
    /// <summary>
    /// Moves each private folder that lies inside another volume to the top of the home. The other container may run any earlier
    /// version, so all folders that were ever mounted count. Named folders are checked with the spec.
    /// </summary>
    /// <param name="folders">The path in the home for each path in the container, which this method updates.</param>
    /// <exception cref="IOException">A volume has its data inside a named folder, where other services may need it.</exception>
    public static void Separate(ContainerRequest container, Dictionary<string, string> folders)
    {
        var recordPath = HomeState.PathOf(container.Home, "mounted", "");
        var mounted = HomeState.Read(recordPath) ?? [];
        var added = folders.Count(item => mounted.TryAdd(item.Value, item.Key));

        // Inner folders move first, because they would otherwise move along with the outer ones.
        foreach (var (target, folder) in folders.OrderByDescending(item => item.Value.Length).ToList())
        {
            if (mounted.Keys.FirstOrDefault(other => folder.StartsWith($"{other}/", StringComparison.Ordinal)) is not { } outer)
            {
                continue;
            }

            if (folder.StartsWith($"/{SpecRules.PrivateFolders}/", StringComparison.Ordinal))
            {
                folders[target] = MoveToTop(container.Home, folder);
            }
            else if (!container.Folders.ContainsKey(target) || folder != container.HomePathOf(target))
            {
                throw new IOException($"The volume {target} lies inside {mounted[outer]}. Mount a named volume at {target}.");
            }
        }

        if (added > 0)
        {
            HomeState.Write(recordPath, mounted);
        }
    }

    /// <summary>The new name follows from the old one, so a start after a crash finds the folder again.</summary>
    private static string MoveToTop(string home, string folder)
    {
        var separate = $"/{NamespaceSpecs.SeparateFolder(folder[1..])}";
        using var pinned = PinnedPath.Open(home, folder);
        if (!Path.Exists(home + separate) && pinned is not null && FileStat.FromPath(pinned.Path) is { IsFolder: true })
        {
            ContainerFolders.Rename(pinned.Path, home + separate);
        }

        return separate;
    }
}
