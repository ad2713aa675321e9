using System.Runtime.Versioning;
using System.Text.RegularExpressions;

namespace Pryvd.Hosting;

/// <summary>
/// The mount points visible to this process. They are read from the mount table, because comparing device numbers would miss bind
/// mounts.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed partial class MountTable
{
    private const string MountInfo = "/proc/self/mountinfo";
    private const int DeviceField = 2;
    private const int RootField = 3;
    private const int MountPointField = 4;

    /// <summary>The kernel's limit on the number of symbolic links in one path.</summary>
    private const int MaxLinks = 40;

    private readonly string[] _lines;
    private readonly string[] _points;
    private readonly HashSet<string> _mirrors;

    /// <summary>Caches parent folders, because a scan checks thousands of folders that share a few parents.</summary>
    private readonly Dictionary<string, Parent> _parents = new(StringComparer.Ordinal);

    /// <param name="lines">In the format of /proc/self/mountinfo.</param>
    public MountTable(IEnumerable<string> lines)
    {
        var mounts = lines.Select(line => (Line: line, Point: Unescape(line.Split(' ')[MountPointField]))).ToList();
        _lines = [.. mounts.Select(mount => mount.Line)];
        _points = [.. mounts.Select(mount => mount.Point)];
        _mirrors =
        [
            .. mounts
                .Where(mount => mount.Line.Split(" - ")[^1].Split(' ')[0] is "fuse.pryvd" or "fuseblk.pryvd")
                .Select(mount => mount.Point),
        ];
    }

    public IReadOnlyList<string> Points => _points;

    /// <summary>The mount points without those of mirrors, which show the disk below them.</summary>
    public IEnumerable<string> ForeignPoints => _points.Except(_mirrors);

    /// <exception cref="IOException">The table cannot be read.</exception>
    public static MountTable Read() => new(File.ReadLines(MountInfo));

    /// <exception cref="IOException">A file system is mounted at or below the path.</exception>
    public static void RequireNoMount(string path)
    {
        if (Read().FindIn(path) is { } point)
        {
            throw new IOException(
                $"{path} cannot be renamed or deleted while a file system is mounted at {point}. Unmount it first."
            );
        }
    }

    /// <summary>A mount point at or below the path, or null. If the path itself is a link, the link is not followed.</summary>
    public string? FindIn(string path) => PointsIn(path).FirstOrDefault();

    /// <summary>Like <see cref="FindIn"/>, but ignores a mirror, which pryvd unmounts by itself.</summary>
    public string? FindForeignIn(string path) => PointsIn(path).FirstOrDefault(point => !_mirrors.Contains(point));

    /// <summary>Whether a mirror is mounted over a data folder. This does not touch the mount, whose process may hang.</summary>
    public bool IsMirror(string home) =>
        PointsIn(home).Any(point => _mirrors.Contains(point) && Path.GetFileName(point) == Path.GetFileName(home));

    /// <summary>Returns the type and the source of the file system that contains a folder. Both are empty if it is not listed.</summary>
    public (string Type, string Source) FileSystemOf(string folder)
    {
        var line = LineOf($"{RealPath(folder)}/");
        return line?.Split(" - ")[^1].Split(' ') is [var type, var source, ..] ? (type, Unescape(source)) : ("", "");
    }

    /// <summary>Returns the paths at which bind mounts show a folder, and its own. Each ends with a slash.</summary>
    public IEnumerable<string> AliasesOf(string folder)
    {
        var real = $"{RealPath(folder).TrimEnd('/')}/";
        if (LineOf(real)?.Split(' ') is not { } own)
        {
            return [real];
        }

        var onDisk = FolderIn(own[RootField]) + real[FolderIn(own[MountPointField]).Length..];
        return from line in _lines
            let fields = line.Split(' ')
            let root = FolderIn(fields[RootField])
            where fields[DeviceField] == own[DeviceField] && onDisk.StartsWith(root, StringComparison.Ordinal)
            select FolderIn(fields[MountPointField]) + onDisk[root.Length..];
    }

    /// <summary>Returns the absolute path without symbolic links.</summary>
    public static string RealPath(string path)
    {
        var linksLeft = MaxLinks;
        return Resolve(Path.GetFullPath(path), ref linksLeft);
    }

    private static string FolderIn(string field) => $"{Unescape(field).TrimEnd('/')}/";

    /// <param name="real">A path without links that ends with a slash.</param>
    private string? LineOf(string real) =>
        _lines
            .Zip(_points, (text, point) => (Text: text, Folder: $"{point.TrimEnd('/')}/"))
            .Where(mount => real.StartsWith(mount.Folder, StringComparison.Ordinal))
            .OrderBy(mount => mount.Folder.Length)
            .LastOrDefault()
            .Text;

    private IEnumerable<string> PointsIn(string path)
    {
        var full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        var parent = ParentOf(full);
        var real = Path.Join(parent.RealPath, Path.GetFileName(full));
        return parent.Points.Where(point => point == real || point.StartsWith($"{real}/", StringComparison.Ordinal));
    }

    private Parent ParentOf(string path)
    {
        var folder = Path.GetDirectoryName(path) ?? "/";
        if (!_parents.TryGetValue(folder, out var parent))
        {
            var linksLeft = MaxLinks;
            var real = Resolve(folder, ref linksLeft);
            parent = new Parent(real, Array.FindAll(_points, point => point.StartsWith(real, StringComparison.Ordinal)));
            _parents.Add(folder, parent);
        }

        return parent;
    }

    /// <summary>Resolves symbolic links in a path, because the mount table contains only resolved paths.</summary>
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

    private sealed record Parent(string RealPath, string[] Points);
}
