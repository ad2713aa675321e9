using System.Globalization;
using Pryvd.Hosting;

namespace Pryvd.Agent.Storage;

/// <summary>Finds the processes that use a folder, without the help of the daemon or the guard process.</summary>
internal static class FolderUsers
{
    private const int RootField = 3;
    private const int MountPointField = 4;

    /// <summary>
    /// Returns the pid and name of each process that runs in the folder or was started for one of its subfolders.
    /// </summary>
    /// <param name="folder">A path without symbolic links.</param>
    public static IEnumerable<string> Find(string folder) =>
        Directory
            .GetDirectories("/proc")
            .Where(process =>
                int.TryParse(Path.GetFileName(process), CultureInfo.InvariantCulture, out var pid) && pid != Environment.ProcessId
            )
            .Select(process => Describe(process, folder))
            .OfType<string>();

    private static string? Describe(string process, string folder)
    {
        try
        {
            var links = Directory.GetFileSystemEntries($"{process}/fd").Append($"{process}/cwd").Select(TargetOf);
            var isUser =
                links.Any(target => $"{target}/".StartsWith($"{folder}/", StringComparison.Ordinal))
                || File.ReadAllText($"{process}/environ").Contains($"PRYVD_DATA={folder}/", StringComparison.Ordinal)
                || File.ReadLines($"{process}/mountinfo").Any(line => IsMountOf(line.Split(' '), process, folder));
            return isUser ? $"{Path.GetFileName(process)} ({File.ReadAllText($"{process}/comm").Trim()})" : null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The process has exited, or is a kernel thread.
            return null;
        }
    }

    private static string? TargetOf(string link) => new FileInfo(link).LinkTarget;

    /// <summary>Whether a mountinfo line describes a bind mount of a path in the folder, such as a container's mount.</summary>
    private static bool IsMountOf(string[] fields, string process, string folder)
    {
        var name = $"/{Path.GetFileName(folder)}/";
        var index = fields[RootField].LastIndexOf(name, StringComparison.Ordinal);
        return index >= 0
            && FileStat.FromPath($"{folder}/{fields[RootField][(index + name.Length)..]}") is { } original
            && original.IsSameFile(FileStat.FromPath($"{process}/root{fields[MountPointField]}"));
    }
}
