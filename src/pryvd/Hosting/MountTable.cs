using System.Runtime.Versioning;
using System.Text.RegularExpressions;

namespace Pryvd.Hosting;

/// <summary>The mount points that this process sees. Unlike a comparison of devices, this also finds bind mounts.</summary>
[SupportedOSPlatform("linux")]
internal sealed partial class MountTable
{
    private const string MountInfo = "/proc/self/mountinfo";
    private const int MountPointField = 4;

    /// <summary>The kernel's own limit for the links in one path.</summary>
    private const int MaxLinks = 40;

    private readonly string[] _points;

    /// <param name="lines">In the format of /proc/self/mountinfo.</param>
    public MountTable(IEnumerable<string> lines) => _points = [.. lines.Select(line => Unescape(line.Split(' ')[MountPointField]))];

    /// <exception cref="IOException">The table cannot be read.</exception>
    public static MountTable Read() => new(File.ReadLines(MountInfo));

    /// <exception cref="IOException">A file system is mounted at or below the path.</exception>
    public static void RequireNoMount(string path)
    {
        if (Read().FindIn(path) is { } point)
        {
            throw new IOException($"{path} cannot be renamed or deleted while a file system is mounted at {point}. Unmount it first.");
        }
    }

    /// <summary>A mount point at or below the path, or null. If the path itself is a link, the link is not followed.</summary>
    public string? FindIn(string path)
    {
        var full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        var linksLeft = MaxLinks;
        var real = Path.Join(Resolve(Path.GetDirectoryName(full) ?? "/", ref linksLeft), Path.GetFileName(full));
        var prefix = $"{real}/";
        return Array.Find(_points, point => point == real || point.StartsWith(prefix, StringComparison.Ordinal));
    }

    /// <summary>The table has paths without links, but the data folder may be reached through one.</summary>
    private static string Resolve(string path, ref int linksLeft)
    {
        var resolved = "/";
        foreach (var name in path.Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            var next = Path.GetFullPath(name, resolved);
            if (new FileInfo(next).LinkTarget is not { } target)
            {
                resolved = next;
                continue;
            }

            linksLeft--;
            if (linksLeft < 0)
            {
                throw new IOException($"{path} has too many levels of symbolic links.");
            }

            resolved = Resolve(Path.Combine(resolved, target), ref linksLeft);
        }

        return resolved;
    }

    private static string Unescape(string field) =>
        OctalEscape().Replace(field, match => $"{(char)Convert.ToInt32(match.Groups[1].Value, 8)}");

    [GeneratedRegex(@"\\([0-7]{3})")]
    private static partial Regex OctalEscape();
}
