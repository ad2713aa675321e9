using System.IO.Enumeration;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// Keeps the containers of an isolated clone away from the node. The node decides this, because only it knows what a path is.
/// </summary>
internal static class CloneContainers
{
    /// <summary>Bounds the search in a large folder. It goes level by level, and sockets and devices are rarely deep.</summary>
    private const int MaxEntries = 20_000;

    public static IReadOnlyDictionary<string, IReadOnlyList<string>> Confine(
        IReadOnlyDictionary<string, IReadOnlyList<string>> settings
    )
    {
        var confined = NodeAccess.Remove(settings).ToDictionary(StringComparer.Ordinal);
        confined.Remove(ContainerSettings.Shares);
        if (confined.TryGetValue(ContainerSettings.Machine, out var mounts))
        {
            // A path that seems to be missing may be a device, which the daemon's sandbox hides.
            confined[ContainerSettings.Machine] =
            [
                .. mounts
                    .Select(HostMount.Parse)
                    .Where(mount => Path.Exists(mount.Source) && !HasSpecialFile(mount.Source))
                    .Select(mount => $"{mount with { Options = HostMount.ReadOnly }}"),
            ];
        }

        return confined;
    }

    /// <summary>Whether the path is or contains a socket, a pipe or a device. A read-only mount does not protect those.</summary>
    private static bool HasSpecialFile(string path)
    {
        try
        {
            var target = File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? path;
            return FileStat.FromPath(target) is { IsFolder: true }
                ? EntriesOf(target).Take(MaxEntries).Any(IsSpecial)
                : IsSpecial(target);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // What cannot be examined is not mounted.
            return true;
        }
    }

    /// <summary>A link inside a mount is resolved in the container, so it leads nowhere on the node.</summary>
    private static FileSystemEnumerable<string> EntriesOf(string folder) =>
        new(
            folder,
            (ref FileSystemEntry entry) => entry.ToFullPath(),
            new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint }
        );

    private static bool IsSpecial(string path) => FileStat.FromPath(path) is { IsFile: false, IsFolder: false };
}
