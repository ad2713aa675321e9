using System.Globalization;
using Pryvd.Hosting;

namespace Pryvd.Agent.Storage;

/// <summary>Finds the processes that use a folder, without the help of the daemon or the guard process.</summary>
internal static class FolderUsers
{
    private const int RootField = 3;
    private const int MountPointField = 4;

    /// <summary>
    /// Returns the pid and name of each process that runs in the folder or was started for it or for a subfolder.
    /// </summary>
    /// <param name="exceptArgument">Processes that have this command-line argument are left out.</param>
    public static IEnumerable<string> Find(string folder, string? exceptArgument = null)
    {
        var resolved = Resolve(folder);
        return Directory
            .GetDirectories("/proc")
            .Where(process =>
                int.TryParse(Path.GetFileName(process), CultureInfo.InvariantCulture, out var pid) && pid != Environment.ProcessId
            )
            .Select(process => Describe(process, resolved, exceptArgument))
            .OfType<string>();
    }

    /// <summary>Returns the path without symbolic links, which is how the kernel reports open files.</summary>
    private static string Resolve(string folder)
    {
        using var handle = Libc.Open(folder, Libc.CloseOnExec);
        return (handle.IsInvalid ? null : TargetOf($"/proc/self/fd/{handle.DangerousGetHandle()}")) ?? folder;
    }

    private static string? Describe(string process, string folder, string? exceptArgument)
    {
        try
        {
            if (exceptArgument is not null && File.ReadAllText($"{process}/cmdline").Split('\0').Contains(exceptArgument))
            {
                return null;
            }

            var links = Directory.GetFileSystemEntries($"{process}/fd").Append($"{process}/cwd").Select(TargetOf);
            var isUser =
                links.Any(target => IsAtOrBelow(target, folder))
                || File.ReadAllText($"{process}/environ").Split('\0').Any(entry => IsAtOrBelow(entry, $"PRYVD_DATA={folder}"))
                || File.ReadLines($"{process}/mountinfo").Any(line => IsMountOf(line.Split(' '), process, folder));
            return isUser ? $"{Path.GetFileName(process)} ({File.ReadAllText($"{process}/comm").Trim()})" : null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The process has exited, or is a kernel thread.
            return null;
        }
    }

    private static bool IsAtOrBelow(string? path, string folder) => $"{path}/".StartsWith($"{folder}/", StringComparison.Ordinal);

    private static string? TargetOf(string link) => new FileInfo(link).LinkTarget;

    /// <summary>Whether a mountinfo line describes a bind mount of the folder or of a path in it, as containers have.</summary>
    private static bool IsMountOf(string[] fields, string process, string folder)
    {
        var names = fields[RootField].Split('/');
        return Enumerable
            .Range(0, names.Length)
            .Where(index => names[index] == Path.GetFileName(folder))
            .Select(index => FileStat.FromPath(string.Join('/', [folder, .. names[(index + 1)..]])))
            .Any(original => original?.IsSameFile(FileStat.FromPath($"{process}/root{fields[MountPointField]}")) == true);
    }
}
